/**
 * Formats the gateway's responses as JSON. A stream has one line per message, and a last line if it fails.
 *
 * ```
 *   unary    {"header":{...},"kvs":[...]}
 *   stream   {"result":{...}}
 *            {"result":{...}}
 *            {"error":{"code":5,"message":"..."}}
 * ```
 */
import { utf8 } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { JsonObject, MessageCodec } from "../../../base/proto/message-codec.ts";
import type { ArrivingMessage } from "./arriving-message.ts";
import type { GatewayFailure } from "./gateway-call.ts";
import { jsonChunks } from "./json-chunks.ts";

/** The HTTP status that grpc-gateway uses for each gRPC code. */
const HTTP_STATUS: Readonly<Record<GrpcCode, number>> = {
  [GrpcCode.OK]: 200,
  [GrpcCode.Canceled]: 499,
  [GrpcCode.Unknown]: 500,
  [GrpcCode.InvalidArgument]: 400,
  [GrpcCode.DeadlineExceeded]: 504,
  [GrpcCode.NotFound]: 404,
  [GrpcCode.AlreadyExists]: 409,
  [GrpcCode.PermissionDenied]: 403,
  [GrpcCode.ResourceExhausted]: 429,
  [GrpcCode.FailedPrecondition]: 400,
  [GrpcCode.Aborted]: 409,
  [GrpcCode.OutOfRange]: 400,
  [GrpcCode.Unimplemented]: 501,
  [GrpcCode.Internal]: 500,
  [GrpcCode.Unavailable]: 503,
  [GrpcCode.DataLoss]: 500,
  [GrpcCode.Unauthenticated]: 401,
};

export function httpStatusOf(code: GrpcCode): number {
  return HTTP_STATUS[code] ?? 500;
}

/**
 * Formats an error as a google.rpc.Status. The always empty `details`, a zero code and an empty message are omitted.
 */
export function failureJson(failure: GatewayFailure): string {
  const json: JsonObject = {};
  if (failure.code !== GrpcCode.OK) json["code"] = failure.code;
  if (failure.message !== "") json["message"] = failure.message;
  return JSON.stringify(json);
}

/** Formats one line of a streaming response. */
export function streamLine(name: "result" | "error", json: string): Uint8Array {
  return utf8(`{"${name}":${escaped(json)}}\n`);
}

/** Yields the line for a large stream result in chunks, like {@link jsonChunks}. */
export async function* resultLineChunks(
  codec: MessageCodec<object>,
  message: ArrivingMessage,
  clock: Clock,
): AsyncGenerator<Uint8Array, void, void> {
  yield utf8('{"result":');
  for await (const text of jsonChunks(codec, message, clock)) yield utf8(escaped(text));
  yield utf8("}\n");
}

/** Escapes `<`, `>`, `&`, U+2028 and U+2029, as Go's HTML-safe JSON encoder does for streaming responses. */
function escaped(json: string): string {
  return json.replace(/[<>&\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
