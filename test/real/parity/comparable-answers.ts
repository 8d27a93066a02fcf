/**
 * Which parts of a response are compared, and which are masked: random tokens, clocks, file sizes, and Raft numbers
 * that etcd does not guarantee.
 */
import type { JsonObject, MethodInfo } from "../../../src/base/proto/message-codec.ts";
import type { Answer } from "../../support/http-client.ts";
import type { GrpcAnswer } from "./grpc-wire.ts";
import { dropListedLeases, withoutListedLeases } from "./listed-leases.ts";

/** Fields of responses whose values differ between any two servers. */
const MASKED: Readonly<Record<string, readonly string[]>> = {
  Authenticate: ["token"],
  // The real etcd may be of a later patch release.
  Status: ["version", "dbSize", "dbSizeInUse", "raftIndex", "raftAppliedIndex"],
  Hash: ["hash"],
  LeaseTimeToLive: ["TTL"],
};

/**
 * Lists that real etcd returns in any order. Depending on the build, Go's protobuf also adds a second space to the
 * texts of alarms.
 */
const UNORDERED: Readonly<Record<string, readonly string[]>> = {
  LeaseLeases: ["leases"],
  LeaseTimeToLive: ["keys"],
  Alarm: ["alarms"],
  Status: ["errors"],
};

function masked(method: MethodInfo, response: JsonObject): JsonObject {
  const names = MASKED[method.name] ?? [];
  const out = Object.fromEntries(Object.entries(response).map(([k, v]) => [k, names.includes(k) ? "*" : v]));
  for (const name of UNORDERED[method.name] ?? []) {
    const list = out[name];
    if (Array.isArray(list)) out[name] = list.map((each) => JSON.stringify(each).replace(/ {2,}/g, " ")).sort();
  }
  return out;
}

/** Depending on the build, Go's protobuf puts a non-breaking space into its texts. */
const plain = (text: string): string => text.replaceAll("\u00a0", " ").replaceAll("%C2%A0", " ");

function comparableMessage({ response }: MethodInfo, message: Uint8Array): unknown {
  const bytes = withoutListedLeases(response, message);
  return { hex: Buffer.from(bytes).toString("hex"), json: response.toJson(response.decode(bytes)) };
}

const DEADLINE_EXCEEDED = "4";
const CANCEL = 8;

export function comparableGrpc(method: MethodInfo, answer: GrpcAnswer): unknown {
  // grpc-go ends a call at its deadline by a reset or by its status, whichever is first.
  const status = answer.headers["grpc-status"] ?? answer.trailers["grpc-status"];
  if (answer.reset === CANCEL || status === DEADLINE_EXCEEDED) return { ends: "at its deadline" };
  const isMasked = method.name in MASKED || method.name in UNORDERED;
  return {
    ...answer,
    trailers: Object.fromEntries(Object.entries(answer.trailers).map(([k, v]) => [k, plain(v)])),
    headers: Object.fromEntries(Object.entries(answer.headers).map(([k, v]) => [k, plain(v)])),
    messages: answer.messages.map((message) => {
      return isMasked
        ? masked(method, method.response.toJson(method.response.decode(message)))
        : comparableMessage(method, message);
    }),
  };
}

/** Set by each server's own network stack. */
const IGNORED_HEADERS = ["date", "connection", "keep-alive", "content-length", "transfer-encoding"];

export function comparableHttp(method: MethodInfo | undefined, { status, headers, body }: Answer): unknown {
  // Our 404 adds its cause, or the closest path.
  const bare = body.replace(/^(404 page not found): .*/, "$1").replace(/(Not Found)\. Did you mean \S+\?/, "$1");
  const lines = bare.split("\n").map((line) => {
    try {
      const json = JSON.parse(plain(line).replace(/"etcdserver":"3\.7\.\d+"/, '"etcdserver":"3.7"')) as JsonObject;
      dropListedLeases(json);
      return method === undefined || json === null || typeof json !== "object" ? json : masked(method, json);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return plain(line);
    }
  });
  const kept = Object.entries(headers).filter(([name]) => !IGNORED_HEADERS.includes(name));
  // Checks of /readyz come in any order.
  if (lines.some((line) => typeof line === "string" && line.startsWith("[")))
    lines.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  return { status, headers: Object.fromEntries(kept.map(([name, value]) => [name, plain(value)])), lines };
}
