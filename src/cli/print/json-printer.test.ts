import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { stringifyBigJson } from "../../base/text/big-json.ts";
import { goStruct } from "./json-printer.ts";

test("a huge quota is printed with all its digits, and as an int64", () => {
  for (const quota of [2n ** 62n, 2n ** 63n - 1n]) {
    const status = StatusResponse.create({ dbSizeQuota: Number(quota) });
    assert.equal(stringifyBigJson(goStruct(StatusResponse, status)), `{"dbSizeQuota":${quota}}`);
  }
});
