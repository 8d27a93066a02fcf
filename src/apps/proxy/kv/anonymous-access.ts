/**
 * Asks the cluster whether it still serves callers without a token. Nothing tells a proxy that authentication was
 * enabled through another endpoint, so only a request that was sent after a caller's own can show that (ADR 0040).
 *
 * The request reads no value, and one is in flight at a time. All callers that arrive meanwhile share the next one.
 */
import type { Clock } from "../../../base/io/clock.ts";
import { KVService, RangeRequest } from "../../../base/proto/generated/rpc.ts";
import { CallScope } from "../call-scope.ts";
import type { Upstream } from "../upstream.ts";

const PROBE = RangeRequest.encode({ key: new Uint8Array(1), countOnly: true, serializable: true });
/** Limits how long a frozen member can delay the callers. */
const TIMEOUT_MS = 5000;

export class AnonymousAccess {
  readonly #clock: Clock;
  readonly #upstream: Upstream;
  /** The latest request. */
  #last: Promise<boolean> = Promise.resolve(false);
  #isLastSent = true;

  constructor(clock: Clock, upstream: Upstream) {
    this.#clock = clock;
    this.#upstream = upstream;
  }

  /** Resolves to true if a member has served an anonymous read that was sent after this call. Never rejects. */
  isOpen(): Promise<boolean> {
    if (this.#isLastSent) {
      this.#isLastSent = false;
      this.#last = this.#last.then(() => this.#probe());
    }
    return this.#last;
  }

  #probe(): Promise<boolean> {
    this.#isLastSent = true;
    const scope = new CallScope({ token: "", requireLeader: false, deadlineMs: this.#clock.now() + TIMEOUT_MS });
    return this.#upstream.unary(KVService.range.path, PROBE, scope).then(
      () => true,
      () => false,
    );
  }
}
