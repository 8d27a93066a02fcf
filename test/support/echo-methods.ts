/**
 * Small gRPC test methods, unary and streaming. A request holds its parameters as text: numbers separated by spaces.
 */
import { etcdError } from "../../src/base/errors/etcd-error.ts";
import type { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import { ENVELOPE_BYTES, writeEnvelope } from "../../src/wire/grpc/format/envelope.ts";
import type { GrpcMethod, GrpcRouter, ServerCall } from "../../src/wire/grpc/server-call.ts";
import { GrpcServerReply } from "../../src/wire/server/grpc-server-reply.ts";

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const numbers = (message: Uint8Array): number[] => text(message).split(" ").map(Number);

/** Tracks the calls of the methods that wait for their client. */
export interface WaitingCalls {
  readonly open: Set<ServerCall>;
  /** The calls that were cancelled, in order. */
  readonly cancelled: string[];
}

export function echoMethods({ open, cancelled }: WaitingCalls): GrpcRouter {
  const unary = (handle: (call: ServerCall, message: Uint8Array) => void): GrpcMethod => ({ kind: "unary", handle });
  const waiting = (call: ServerCall): void => {
    open.add(call);
    call.onCancel = () => {
      open.delete(call);
      cancelled.push(call.method);
    };
  };
  /** `answer` calls `done` before it ends the call. */
  const stream = (answer: (call: ServerCall, done: () => void) => void): GrpcMethod => ({
    kind: "stream",
    clientStreams: true,
    open(call) {
      waiting(call);
      answer(call, () => open.delete(call));
    },
  });
  return new Map<string, GrpcMethod>([
    ["/test.Echo/Unary", unary((call, message) => call.reply(message.slice()))],
    ["/test.Echo/Later", unary(replyLater)],
    ["/test.Echo/Hang", unary(waiting)],
    ["/test.Echo/Metadata", unary(replyWithMetadata)],
    ["/test.Echo/Fail", unary(failAsAsked)],
    ["/test.Echo/Throw", unary(throwAsAsked)],
    ["/test.Echo/Big", unary(replyInPieces)],
    ["/test.Echo/Lent", unary(replyInLentPieces)],
    ["/test.Echo/ClientStream", stream(countMessages)],
    ["/test.Echo/ServerStream", stream(sendMany)],
    ["/test.Echo/Runs", stream(sendRuns)],
    ["/test.Echo/Bidi", stream(sendBack)],
  ]);
}

function replyLater(call: ServerCall, message: Uint8Array): void {
  const copy = message.slice();
  setImmediate(() => call.reply(copy.subarray(0, 1), copy.subarray(1)));
}

/** The request names a header. */
function replyWithMetadata(call: ServerCall, message: Uint8Array): void {
  if (call instanceof GrpcServerReply) call.setHeader("x-reply", "yes");
  call.reply(Buffer.from(String(call.metadata(text(message)))));
}

/** Fails with the code and message that the request gives. */
function failAsAsked(call: ServerCall, message: Uint8Array): void {
  const [code, ...words] = text(message).split(" ");
  call.fail({ code: Number(code) as GrpcCode, message: words.join(" ") });
}

function throwAsAsked(_call: ServerCall, message: Uint8Array): void {
  if (text(message) === "etcd") throw etcdError("Compacted");
  throw new Error("a bug");
}

/** Sends one message in chunks. The request gives the total size and the chunk size. */
function replyInPieces(call: ServerCall, message: Uint8Array): void {
  const [bytes = 0, piece = 1] = numbers(message);
  let left = bytes;
  let room = call.beginMessage(bytes);
  const more = (): void => {
    while (left > 0 && room) {
      const now = Math.min(left, piece);
      left -= now;
      room = call.continueMessage(new Uint8Array(now).fill(7));
    }
    if (left > 0) call.onDrain = resume;
    else call.end();
  };
  const resume = (): void => {
    room = true;
    more();
  };
  more();
}

/**
 * Sends one message in chunks from `call.lend()`, each filled with its index. The request gives their count and size. A
 * final byte holds the number of distinct buffers that were used.
 */
function replyInLentPieces(call: ServerCall, message: Uint8Array): void {
  const [chunks = 0, bytes = 0] = numbers(message);
  const memories = new Set<ArrayBufferLike>();
  let sent = 0;
  let room = call.beginMessage(chunks * bytes + 1);
  const more = (): void => {
    room = true;
    while (sent < chunks && room) {
      const piece = call.lend(bytes);
      memories.add(piece.buffer);
      room = call.continueMessage(piece.fill(sent++ & 0xff));
    }
    if (sent < chunks) return;
    call.continueMessage(Uint8Array.of(Math.min(255, memories.size)));
    call.end();
  };
  call.onDrain = () => setImmediate(more);
  more();
}

/** Responds with the number of messages and bytes received. */
function countMessages(call: ServerCall, done: () => void): void {
  let bytes = 0;
  let messages = 0;
  call.onMessage = (message) => {
    bytes += message.length;
    messages++;
  };
  call.onHalfClose = () => {
    done();
    call.reply(Buffer.from(`${messages} ${bytes}`));
  };
}

/** Sends a stream of messages. The request gives their count and size. */
function sendMany(call: ServerCall, done: () => void): void {
  call.onMessage = (message) => {
    const [count = 0, bytes = 0] = numbers(message);
    let sent = 0;
    const more = (): void => {
      while (sent < count) if (!call.send(new Uint8Array(bytes).fill(sent++ & 0xff))) return;
      done();
      call.end();
    };
    call.onDrain = more;
    more();
  };
}

/** Sends messages in batches, reusing one buffer. The request gives their count, their size and the batch size. */
function sendRuns(call: ServerCall, done: () => void): void {
  call.onMessage = (message) => {
    const [count = 0, bytes = 0, perRun = 1] = numbers(message);
    const run = new Uint8Array(perRun * (ENVELOPE_BYTES + bytes));
    let sent = 0;
    const more = (): void => {
      while (sent < count) {
        const now = Math.min(perRun, count - sent);
        let at = 0;
        for (let i = 0; i < now; i++) {
          at = writeEnvelope(run, at, bytes);
          run.fill(sent++ & 0xff, at, at + bytes);
          at += bytes;
        }
        if (!call.sendRun(run.subarray(0, at), now)) return;
      }
      run.fill(0);
      done();
      call.end();
    };
    call.onDrain = more;
    more();
  };
}

/** Echoes each message; "fail" ends the call. */
function sendBack(call: ServerCall, done: () => void): void {
  call.onMessage = (message) => {
    if (text(message.subarray(0, 4)) !== "fail") {
      call.send(message.slice());
      return;
    }
    done();
    call.fail({ code: 9, message: "as asked" });
  };
  call.onHalfClose = () => {
    done();
    call.end();
  };
}
