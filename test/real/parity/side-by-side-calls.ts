/**
 * Sends a fixed sequence of calls to both members of a pair. Differences are collected, and reported together at the
 * end.
 */
import { isDeepStrictEqual } from "node:util";
import { KVService } from "../../../src/base/proto/generated/rpc.ts";
import type { Fields, MethodInfo } from "../../../src/base/proto/message-codec.ts";
import { until } from "../../support/until.ts";
import { comparableGrpc } from "./comparable-answers.ts";
import { enveloped, type GrpcAnswer, type Headers } from "./grpc-wire.ts";
import type { Twin, Twins } from "./twins.ts";
import { unequalParts } from "./unequal-parts.ts";

const PATIENCE_MS = 15_000;

export class SideBySideCalls {
  readonly twins: Twins;
  /** Default headers, for calls that have none of their own. */
  headers: (twin: Twin) => Headers = () => ({});
  readonly #found: string[] = [];

  constructor(twins: Twins) {
    this.twins = twins;
  }

  /** Calls both members and compares their responses, except for the fields named in `masked`. */
  async ask<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Fields<Q>,
    options: { readonly masked?: readonly string[]; readonly headers?: Headers } = {},
  ): Promise<{ readonly real: R | undefined; readonly ours: R | undefined }> {
    const bytes = enveloped(method.request.encode(method.request.create(request)));
    const call = (): Promise<[GrpcAnswer, GrpcAnswer]> =>
      this.twins.both((twin) => twin.wire.call(method.path, bytes, PATIENCE_MS, options.headers ?? this.headers(twin)));
    const [real, ours] = await call();
    const plain = method as unknown as MethodInfo;
    const [expected, got] = [real, ours].map((answer) => without(comparableGrpc(plain, answer), options.masked ?? []));
    const shown = JSON.stringify(method.request.toJson(method.request.create(request)));
    this.note(`${method.name} ${shown}`, unequalParts(expected, got));
    const first = (answer: GrpcAnswer): R | undefined =>
      answer.messages.length === 0 ? undefined : method.response.decode(answer.messages[0]!);
    return { real: first(real), ours: first(ours) };
  }

  /**
   * Waits until the key is deleted on both members. A lock waiter that gives up loses its key only after its response.
   */
  async untilDeleted(key: Uint8Array): Promise<void> {
    const { path, request, response } = KVService.range;
    const bytes = enveloped(request.encode({ key }));
    const isDeleted = async (twin: Twin): Promise<boolean> => {
      const { messages } = await twin.wire.call(path, bytes, PATIENCE_MS, this.headers(twin));
      return response.decode(messages[0]!).count === 0;
    };
    await this.twins.both((twin) => until(() => isDeleted(twin)));
  }

  note(what: string, parts: readonly string[]): void {
    if (parts.length > 0) this.#found.push(`${what}\n  ${parts.join("\n  ")}`);
  }

  compare(what: string, real: unknown, ours: unknown): void {
    if (!isDeepStrictEqual(real, ours)) this.note(what, unequalParts(real, ours));
  }

  get differences(): string {
    return this.#found.join("\n");
  }
}

/** Masks the fields. The raw bytes are dropped then, since they would still differ. */
function without(value: unknown, masked: readonly string[]): unknown {
  if (masked.length === 0) return value;
  return JSON.parse(
    JSON.stringify(value, (name, each: unknown) => (masked.includes(name) ? "*" : name === "hex" ? undefined : each)),
  );
}
