/** Tests whether a snapshot is downloaded over gRPC or the JSON gateway, and when a warning is logged. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { GrpcError } from "./grpc-error.ts";
import { SnapshotRoute } from "./snapshot-route.ts";

const LINE = `{"result":{"blob":"${btoa("gateway")}"}}\n`;
const failure = (code: GrpcCode, message: string): GrpcError =>
  new GrpcError({ code, message, trailers: [], unprocessed: false });
const NOT_FOUND = failure(GrpcCode.Unimplemented, "unexpected HTTP status code received from server: 404");

class Downloads {
  readonly warnings: string[] = [];
  readonly #route = new SnapshotRoute((warning) => this.warnings.push(warning));

  async take(response: readonly (string | Error)[], grpcError?: Error): Promise<string> {
    const blobs = this.#route.blobs({
      endpoint: "https://source:2379",
      async *gateway() {
        for (const part of response) yield typeof part === "string" ? Buffer.from(part) : Promise.reject(part);
      },
      async *grpc() {
        yield grpcError === undefined ? Buffer.from("grpc") : Promise.reject(grpcError);
      },
    });
    let text = "";
    for await (const arrived of blobs) text += Buffer.from(arrived).toString();
    return text;
  }
}

test("without the gateway, a snapshot uses gRPC and warns once, but does not warn if gRPC fails too", async () => {
  const downloads = new Downloads();
  assert.equal(await downloads.take([LINE.slice(0, 9), LINE.slice(9)]), "gateway");
  await assert.rejects(downloads.take([NOT_FOUND], new Error("denied")), /denied/);
  assert.equal(downloads.warnings.length, 0);
  for (let i = 0; i < 2; i++) assert.equal(await downloads.take([NOT_FOUND]), "grpc");
  assert.equal(downloads.warnings.length, 1);
  assert.match(downloads.warnings[0]!, /--listen-client-http-urls/);
});

test("a broken gateway response switches the next snapshot to gRPC, but a deadline or a lost connection does not", async () => {
  for (const [end, next] of [
    ["<html>\n", "grpc"],
    ['{"error":{"code":4}}\n', "gateway"],
    ['{"error":{"grpc_code":14}}\n', "gateway"],
    [failure(GrpcCode.Unavailable, "connection reset"), "gateway"],
  ] as const) {
    const downloads = new Downloads();
    await assert.rejects(downloads.take([LINE, end]));
    assert.equal(await downloads.take([LINE]), next);
    assert.equal(downloads.warnings.length, next === "grpc" ? 1 : 0);
    assert.equal(await downloads.take([LINE]), "gateway");
  }
});
