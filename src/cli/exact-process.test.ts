import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { rawBytes } from "../base/text/raw-text.ts";
import { exactArguments } from "./exact-process.ts";

describe("exactArguments()", () => {
  it("recovers bytes that are not UTF-8 from the raw command line", () => {
    const bytes = [...Buffer.from("node\0etcdctl\0put\0k\u00e9"), 0xff, 0xe2, 0x82, 0, 0x80, 0];
    const args = exactArguments(["put", "k\u00e9\ufffd\ufffd", "\ufffd"], () => Uint8Array.from(bytes));
    assert.deepEqual(args, ["put", "k\u00e9\udcff\udce2\udc82", "\udc80"]);
    assert.deepEqual([...rawBytes(args[1]!)], [0x6b, 0xc3, 0xa9, 0xff, 0xe2, 0x82]);
    assert.deepEqual(
      exactArguments(["\ufffd"], () => new Uint8Array(0)),
      ["\ufffd"],
    );
  });
});
