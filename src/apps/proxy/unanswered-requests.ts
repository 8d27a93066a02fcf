/**
 * Back-pressure for the requests on one client stream that have no response yet. When there are too many, the client
 * gets no more flow-control window until all have responses. The remaining window can still admit tens of thousands of
 * requests, so they are charged to the memory budget for all clients (ADR 0053).
 */
import type { ServerCall } from "../../wire/grpc/server-call.ts";
import { UPSTREAM_CALL_BYTES } from "./held-bytes.ts";

type Call = Pick<ServerCall, "pauseReceiving" | "resumeReceiving" | "charge">;

const REQUESTS_MAX = 256;

export class UnansweredRequests {
  readonly #call: Call;
  #count = 0;
  /**
   * The memory charged for this client: that of its requests, plus that of one stream to the cluster. The stream is
   * counted because a client with a unique auth token gets a stream of its own.
   */
  #bytes = 0;
  #isPaused = false;

  constructor(call: Call) {
    this.#call = call;
    this.#hold(UPSTREAM_CALL_BYTES);
  }

  get count(): number {
    return this.#count;
  }

  /** Counts a request. `bytes` is the memory that the proxy holds for it. Pass the same number to {@link answered}. */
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
