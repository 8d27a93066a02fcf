/**
 * At which of a member's URLs a question is asked. DIVERGES: etcd always begins with the first, and waits there if it
 * is silent. Here the one from which the member's messages stream comes first.
 */
import { EtcdError, type EtcdErrorName } from "../../base/errors/etcd-error.ts";
import { DialError } from "./dialer.ts";

/** Refusals that the member would repeat at each of its URLs. */
const FINAL_REFUSALS: ReadonlySet<EtcdErrorName | undefined> = new Set([
  "LeaseNotFound",
  "MemberNotFound",
  "MemberNotLearner",
  "LearnerNotReady",
  "Compacted",
  "FutureRev",
] as const);

export class UrlOrder {
  readonly #isStreaming: (url: string) => boolean;

  constructor(isStreaming: (url: string) => boolean) {
    this.#isStreaming = isStreaming;
  }

  sorted(urls: readonly string[]): readonly string[] {
    const streaming = urls.length > 1 ? urls.find(this.#isStreaming) : undefined;
    return streaming === undefined ? urls : [streaming, ...urls.filter((url) => url !== streaming)];
  }

  /**
   * Asks one after the other: a refusal may be that of a proxy. If none gives an answer, rejects with the last refusal,
   * or else with DialError.
   */
  async firstAnswer<T>(urls: readonly string[], ask: (url: string) => Promise<T>): Promise<T> {
    let refusal: unknown;
    let lost: DialError | undefined;
    for (const url of this.sorted(urls)) {
      try {
        return await ask(url);
      } catch (error) {
        if (error instanceof DialError) lost = error;
        else if (this.#isStreaming(url) || (error instanceof EtcdError && FINAL_REFUSALS.has(error.kind))) throw error;
        else refusal = error;
      }
    }
    throw refusal ?? lost ?? new DialError("the member has no peer URLs");
  }
}
