import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Semaphore } from "../dist/waiting.js";

test("a semaphore keeps its limit and order, also after a failure and an abort", async () => {
  const [semaphore, controller, started, finish] = [new Semaphore(2), new AbortController(), [], {}];
  const run = (name, signal) =>
    semaphore.run(signal, () => {
      started.push(name);
      return new Promise((resolve, reject) => {
        finish[name] = { resolve, reject };
      });
    });
  const results = Promise.allSettled([run("a"), run("b"), run("c"), run("aborted", controller.signal), run("d")]);
  for (const [action, expected] of [
    [() => {}, "a b"],
    [() => controller.abort(), "a b aborted"],
    [() => finish.aborted.resolve(), "a b aborted"],
    [() => finish.a.reject(new Error("failed")), "a b aborted c"],
    [() => finish.b.resolve(), "a b aborted c d"],
  ]) {
    action();
    await turn();
    assert.equal(started.join(" "), expected);
  }
  finish.c.resolve();
  finish.d.resolve();
  await results;
});
