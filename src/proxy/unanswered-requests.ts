/**
 * The requests of one stream that are not answered yet. When there are many, the client is given no further window
 * until all are. What is left of its window lets in tens of thousands more, so they count for the budget of all clients
 * (ADR 0053).
 */
import type { ServerCall } from "../net/transport/grpc/server-call.ts";
import { UPSTREAM_CALL_BYTES } from "./held-bytes.ts";

type Call = Pick<ServerCall, "pauseReceiving" | "resumeReceiving" | "charge">;

const REQUESTS_MAX = 256;

export class UnansweredRequests {
  readonly #call: Call;
  #count: number;
  /** Of the requests, and of the stream at the cluster, which is the client's own if its token is. */
  #bytes: number;
  #isPaused: boolean;

  constructor(call: Call) {
    this.#call = call;
    this.#count = 0;
    this.#bytes = 0;
    this.#isPaused = false;
    this.#hold(UPSTREAM_CALL_BYTES);
  }

  get count(): number {
    return this.#count;
  }

  /** `bytes`: what the request makes the proxy hold. The same number is given to {@link answered}. */
  add(bytes: number): void {
    this.#count++;
    this.#hold(bytes);
    if (this.#count < REQUESTS_MAX || this.#isPaused) return;
    this.#isPaused = true;
    this.#call.pauseReceiving();
  }

  answered(bytes: number): void {
    this.#count--;
    this.#hold(-bytes);
    if (this.#count > 0 || !this.#isPaused) return;
    this.#isPaused = false;
    this.#call.resumeReceiving();
  }

  #hold(moreBytes: number): void {
    this.#bytes += moreBytes;
    this.#call.charge.set("request", this.#bytes);
  }
}
