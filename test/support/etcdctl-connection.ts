/**
 * Default settings for etcdctl's connection in tests: no keepalives, no limits and no login. Also has a fake connection
 * whose streams the test controls.
 */
import { setImmediate as turn } from "node:timers/promises";
import { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import type { Connection, ConnectionConfig } from "../../src/cli/etcdctl/connection/connection.ts";
import type { CallListener } from "../../src/wire/client/grpc-client-call.ts";
import { FakeCall, HandClock } from "./fake-call.ts";

export const PLAIN_CONNECTION: Omit<ConnectionConfig, "endpoints"> = {
  dialTimeoutMs: 2000,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 0,
  sendBytesMax: 0,
  receiveBytesMax: 0,
  tls: undefined,
  proxyFor: undefined,
  username: "",
  password: "",
  token: "",
  onNoResponse: () => undefined,
};

export class PlayedConnection {
  readonly clock: HandClock = new HandClock();
  config: Omit<ConnectionConfig, "endpoints"> = PLAIN_CONNECTION;
  /** The call of the newest stream; `call.sent` has its requests. */
  call: FakeCall = new FakeCall();
  listener: CallListener | undefined;
  metadata: unknown;
  /** The kinds of failures after which a new token was requested. */
  readonly renewedAfter: unknown[] = [];

  get connection(): Connection {
    return this as unknown as Connection;
  }
  async connect(_path: string, _deadline: unknown, metadata: unknown): Promise<(listener: CallListener) => FakeCall> {
    return (listener) => {
      this.call = new FakeCall();
      this.listener = listener;
      this.metadata = metadata;
      return this.call;
    };
  }
  async renewToken({ kind }: { readonly kind: unknown }): Promise<boolean> {
    this.renewedAfter.push(kind);
    return true;
  }
  /** Ends the stream, and advances the clock by half a second so that the next one opens. */
  async breakOff(code: GrpcCode = GrpcCode.Unavailable, message = ""): Promise<void> {
    this.listener!.onEnd({ code, message, trailers: [], unprocessed: false });
    await turn();
    this.clock.advance(500);
    await turn();
  }
}
