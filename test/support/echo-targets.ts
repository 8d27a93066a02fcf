/** For tests of the gRPC client: echo servers on @grpc/grpc-js and on our own transport, and ways to call them. */
import assert from "node:assert/strict";
import * as grpc from "@grpc/grpc-js";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { type ChannelOptions, GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import type { CallListener, CallStatus } from "../../src/wire/client/grpc-client-call.ts";
import { GrpcError } from "../../src/wire/client/grpc-error.ts";
import { echoTransport } from "./echo-transport.ts";

export interface Target {
  readonly port: number;
  readonly stop: () => Promise<void>;
}

const same = (bytes: Buffer): Buffer => bytes;
export const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

export function dial(port: number, options: Partial<ChannelOptions> = {}): Promise<GrpcChannel> {
  return GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port }, ...options });
}

/** Starts a grpc-js server with those methods of `echo-transport.ts` that the shared tests call. */
export async function grpcJsServer(options: grpc.ServerOptions = {}): Promise<Target> {
  const definition = (name: string, requestStream: boolean, responseStream: boolean): object => ({
    path: `/test.Echo/${name}`,
    requestStream,
    responseStream,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  });
  type Unary = grpc.ServerUnaryCall<Buffer, Buffer>;
  type Done = grpc.sendUnaryData<Buffer>;
  const server = new grpc.Server({ "grpc.max_receive_message_length": -1, ...options });
  server.addService(
    {
      Unary: definition("Unary", false, false),
      Hang: definition("Hang", false, false),
      Fail: definition("Fail", false, false),
      Metadata: definition("Metadata", false, false),
      ClientStream: definition("ClientStream", true, false),
      ServerStream: definition("ServerStream", false, true),
      Bidi: definition("Bidi", true, true),
    } as unknown as grpc.ServiceDefinition,
    {
      Unary: (call: Unary, done: Done) => done(null, call.request),
      Hang: () => {},
      Fail: (call: Unary, done: Done) => {
        const [code, ...words] = text(call.request).split(" ");
        const trailers = new grpc.Metadata();
        trailers.set("x-trailer", "there");
        done({ code: Number(code), details: words.join(" "), metadata: trailers });
      },
      Metadata: (call: Unary, done: Done) => {
        const headers = new grpc.Metadata();
        headers.set("x-reply", "yes");
        call.sendMetadata(headers);
        done(null, Buffer.from(String(call.metadata.get(text(call.request))[0])));
      },
      ClientStream: (call: grpc.ServerReadableStream<Buffer, Buffer>, done: Done) => {
        let bytes = 0;
        let messages = 0;
        call.on("data", (message: Buffer) => {
          bytes += message.length;
          messages++;
        });
        call.on("end", () => done(null, Buffer.from(`${messages} ${bytes}`)));
      },
      ServerStream: (call: grpc.ServerWritableStream<Buffer, Buffer>) => {
        const [count = 0, bytes = 0] = text(call.request).split(" ").map(Number);
        for (let i = 0; i < count; i++) call.write(Buffer.alloc(bytes, i & 0xff));
        call.end();
      },
      Bidi: (call: grpc.ServerDuplexStream<Buffer, Buffer>) => {
        call.on("data", (message: Buffer) => {
          if (text(message.subarray(0, 4)) === "fail") {
            call.emit("error", { code: grpc.status.FAILED_PRECONDITION, details: "as asked" });
          } else call.write(message);
        });
        call.on("end", () => call.end());
      },
    },
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, bound) => {
      if (error) reject(error);
      else resolve(bound);
    });
  });
  return {
    port,
    stop: async () => server.forceShutdown(),
  };
}

export async function ownServer(): Promise<Target> {
  const { port, transport } = await echoTransport();
  return { port, stop: () => transport.close(200) };
}

/** Records the events of a call. */
export class Collector implements CallListener {
  readonly messages: Uint8Array[] = [];
  headers: readonly string[] | undefined;
  readonly ended: Promise<CallStatus>;
  onMessageHook: ((message: Uint8Array) => void) | undefined;
  onDrainHook: (() => void) | undefined;
  #end!: (status: CallStatus) => void;

  constructor() {
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  onHeaders(fields: readonly string[]): void {
    this.headers = fields;
  }

  onMessage(message: Uint8Array): void {
    this.messages.push(message);
    this.onMessageHook?.(message);
  }

  onDrain(): void {
    this.onDrainHook?.();
  }

  onEnd(status: CallStatus): void {
    this.#end(status);
  }
}

export async function failure(promise: Promise<unknown>): Promise<GrpcError> {
  try {
    await promise;
  } catch (error) {
    assert.ok(error instanceof GrpcError, String(error));
    return error;
  }
  assert.fail("the call succeeded");
}
