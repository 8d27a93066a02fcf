/** The kinds of statuses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcCode } from "../base/errors/grpc-code.ts";
import { errorOfStatus } from "./errors.ts";

test("the timeout of a call has one kind, whether the client's timer or the server's was first", () => {
  const status = { code: GrpcCode.DeadlineExceeded, message: "context deadline exceeded", unprocessed: false };
  for (const trailers of [[], ["grpc-status", "4"]])
    assert.equal(errorOfStatus({ ...status, trailers }).kind, "CallTimeout");
});
