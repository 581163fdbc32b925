// `tally pay` pays the pain.001 files that the sepa library writes.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { after, test } from "node:test";
import SEPA from "sepa";
import { binary, call, startDevnet } from "./devnet.mjs";

const devnet = await startDevnet(Number(process.env.TALLY_E2E_PORT ?? 18545) + 8000, "--validators", "1");
after(() => devnet.stop());
const [url] = devnet.info.rpc;

function tally(...args) {
  const env = { ...process.env, HOME: devnet.dir, TALLY_PASSPHRASE: "x", TALLY_RPC: url };
  return spawnSync(binary, args, { cwd: devnet.dir, encoding: "utf8", env });
}

function write(name, text) {
  writeFileSync(path.join(devnet.dir, name), text);
  return name;
}

const payee = "0x0000000000000000000000000000000000005678";
const iban = "DE89370400440532013000";
const book = write("book.csv", `address,name,iban\n${payee},Example supplier,${iban}\n`);
assert.equal(tally("key", "import", "--light", write("words.txt", `${"test ".repeat(11)}junk`)).status, 0);

function creditTransfers(version, amounts) {
  const file = new SEPA.Document(version);
  Object.assign(file.grpHdr, { id: `RUN-${version.slice(-2)}`, created: new Date(), initiatorName: "Example payer" });
  const batch = file.createPaymentInfo();
  Object.assign(batch, { requestedExecutionDate: new Date(2020, 0, 15), debtorIBAN: "DE87123456781234567890", debtorBIC: "XMPLDEM0XXX", debtorName: "Example payer" });
  file.addPaymentInfo(batch);
  amounts.forEach((amount, i) => {
    const payment = batch.createTransaction();
    Object.assign(payment, { creditorName: "Example supplier", creditorIBAN: iban, creditorBIC: "COBADEFFXXX", currency: "USD", amount });
    Object.assign(payment, { end2endId: `${version.slice(-2)}-INV-${i}`, remittanceInfo: "Private remark" });
    batch.addTransaction(payment);
  });
  return write(`${version}.xml`, file.toString());
}

for (const version of ["pain.001.001.03", "pain.001.001.09"]) {
  test(`${version} is paid once, and only its references reach the ledger`, async () => {
    const pay = (...flags) => tally("pay", file, "--address-book", book, "--yes", "--json", ...flags);
    const file = creditTransfers(version, [1200, 0.07]);
    const first = pay();
    assert.equal(first.status, 0, first.stderr + first.stdout);
    const paid = [];
    for (const row of JSON.parse(first.stdout).rows) {
      const { tx, raw } = await call(url, "ledger_getTransaction", row.hash);
      assert.doesNotMatch(Buffer.from(raw.slice(2), "hex").toString("latin1"), /Example|Private|DE8/);
      const { events } = await call(url, "ledger_getReceipt", row.hash);
      paid.push(...events.filter((e) => e.type === "transfer").map((e) => [e.to, e.amount, e.reference]));
      assert.ok(!tx.memo);
    }
    const prefix = version.slice(-2);
    assert.deepEqual(paid, [[payee, "120000", `${prefix}-INV-0`], [payee, "7", `${prefix}-INV-1`]]);
    assert.equal(pay().status, 11);

    // Another invoice at the start of the same message moves the references.
    creditTransfers(version, [3, 1200, 0.07]);
    assert.equal(pay().status, 11);
    const again = pay("--skip-duplicates", "--recurring");
    assert.equal(again.status, 11);
    assert.deepEqual(JSON.parse(again.stdout).rows.map((row) => row.status), ["unsent", "duplicate", "duplicate"]);
    creditTransfers(version, [3]);
    assert.equal(pay().status, 11); // the exporter has reused the first reference
    assert.equal(pay("--recurring").status, 0);
  });
}
