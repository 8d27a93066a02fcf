/**
 * Calls counted by the API version that their client names, as etcd_server_client_requests_total does. Clients choose
 * the text, so only so many are told apart; what comes after them counts as one.
 */

/** Texts that are told apart. A cluster sees a handful. */
const VERSIONS_MAX = 100;
/** Longer ones are no versions; metadata may have a megabyte. */
const LENGTH_MAX = 100;
const OTHER = "other";

export type CallType = "unary" | "stream";

interface Count {
  readonly version: string;
  unary: number;
  stream: number;
}

export class ClientVersions {
  readonly #counts: Map<string, Count>;

  constructor() {
    this.#counts = new Map();
  }

  /** True for a text that is told apart already. */
  has(version: string): boolean {
    return this.#counts.has(version);
  }

  count(type: CallType, version: string): void {
    const count = this.#counts.get(version) ?? this.#add(version);
    count[type]++;
  }

  #add(version: string): Count {
    const name = this.#counts.size < VERSIONS_MAX && version.length <= LENGTH_MAX ? version : OTHER;
    const count = this.#counts.get(name) ?? { version: name, unary: 0, stream: 0 };
    this.#counts.set(name, count);
    return count;
  }

  /** What was counted, without zeros. */
  *[Symbol.iterator](): Generator<{ version: string; type: CallType; calls: number }> {
    for (const { version, unary, stream } of this.#counts.values()) {
      if (unary > 0) yield { version, type: "unary", calls: unary };
      if (stream > 0) yield { version, type: "stream", calls: stream };
    }
  }
}
