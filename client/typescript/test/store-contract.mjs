import assert from "node:assert/strict";

// checkStore tests the contract of IdempotencyStore, with two handles to one empty store.
export async function checkStore(one, other) {
  assert.equal(await one.load("key"), undefined);
  for (let version = 1; version <= 11; version++) {
    const created = await Promise.all([one, other, one, other].map((store, i) => store.create("key", version, `writer ${i}`)));
    assert.deepEqual(created.toSorted(), [false, false, false, true]);
    assert.deepEqual(await other.load("key"), { version, record: `writer ${created.indexOf(true)}` });
  }
  assert.equal(await one.create("key", 1, "late"), false);
  for (const key of ["Key", "key ", "../key", "ключ", "'; --", "k".repeat(255)]) {
    assert.equal(await one.load(key), undefined);
    assert.equal(await one.create(key, 1, key), true);
    assert.deepEqual(await other.load(key), { version: 1, record: key });
  }
}
