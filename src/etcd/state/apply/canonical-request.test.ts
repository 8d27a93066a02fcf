import assert from "node:assert/strict";
import { test } from "node:test";
import { Dice, RandomRequests } from "../../../../test/support/kv-requests.ts";
import { randomWrite } from "../../../../test/support/noncanonical.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { canonicalRequest } from "./canonical-request.ts";
import { RequestField } from "./raft-request.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const seed = freshSeed();

test("canonicalRequest() drops an explicitly empty range_end", () => {
  assert.equal(hex(canonicalRequest(RequestField.DeleteRange, Buffer.from("0a01621200", "hex"))), "0a0162");
});

test("canonicalRequest() does not copy a compare with mod_revision 0, in either order of fields", () => {
  for (const text of ["0a0b10021a0161300082040162", "0a0b10021a0161820401623000"]) {
    const txn = Buffer.from(text, "hex");
    assert.equal(canonicalRequest(RequestField.Txn, txn), txn);
  }
});

test(`canonicalRequest() maps every encoding to the canonical one, which it does not copy (SEED=${seed})`, () => {
  const requests = new RandomRequests(new Dice(seed), { revision: 300, compactRevision: 0, inRange: () => [] }, 20);
  let variants = 0;
  for (let round = 0; round < 3000; round++) {
    const { field, canonical, variant } = randomWrite(requests);
    assert.equal(canonicalRequest(field, canonical), canonical);
    assert.equal(hex(canonicalRequest(field, variant)), hex(canonical), hex(variant));
    if (variant.length !== canonical.length) variants++;
  }
  assert.ok(variants > 1000, `${variants} variants`);
});
