/** Tests the mapping from gRPC statuses to error kinds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcCode } from "../base/errors/grpc-code.ts";
import { errorOfStatus } from "./errors.ts";

test("a timeout has the same kind whether the client or the server detects it first", () => {
  const status = { code: GrpcCode.DeadlineExceeded, message: "context deadline exceeded", unprocessed: false };
  for (const trailers of [[], ["grpc-status", "4"]])
    assert.equal(errorOfStatus({ ...status, trailers }).kind, "CallTimeout");
});
