/**
 * Picks the member for a gateway connection by the rules for SRV records (RFC 2782). Only the reachable endpoints with
 * the lowest priority number are candidates. They are picked in proportion to their weights, and those with weight 0
 * get one connection in a hundred. If all weights are 0, they are picked round-robin.
 *
 *   const picker = new EndpointPicker([{ target: "10.0.0.1", port: 2379, priority: 0, weight: 0 }], random);
 *   const remote = picker.pick();                    // undefined if no endpoint is active
 *   if (remote !== undefined) remote.active = false; // after a failed dial
 *
 * DIVERGES from etcd (server/proxy/tcpproxy), whose weighted choice favors the first endpoint, and whose round-robin
 * ignores priorities (ADR 0040).
 */
import { joinHostPort } from "../../../base/go/go-address.ts";
import type { Random } from "../../../base/io/random.ts";
import type { SrvRecord } from "../../../client/connection/srv-clients.ts";

export type { SrvRecord };

export interface Remote {
  readonly record: SrvRecord;
  /** `host:port`, with brackets around IPv6. */
  readonly address: string;
  /** False after a failed dial, until a later dial succeeds. */
  active: boolean;
}

/** If other endpoints have weights, one in this many connections goes to an endpoint with weight 0. */
const WEIGHTLESS_ONE_IN = 100;

export class EndpointPicker {
  readonly remotes: readonly Remote[];
  readonly #random: Random;
  #turn = 0;

  constructor(records: readonly SrvRecord[], random: Random) {
    this.remotes = records.map((record) => ({
      record,
      address: joinHostPort(record.target, record.port),
      active: true,
    }));
    this.#random = random;
  }

  /** Undefined when every endpoint is inactive. */
  pick(): Remote | undefined {
    const active = this.remotes.filter((remote) => remote.active);
    if (active.length === 0) return undefined;
    const best = Math.min(...active.map(({ record }) => record.priority));
    const candidates = active.filter(({ record }) => record.priority === best);
    const weighted = candidates.filter(({ record }) => record.weight > 0);
    if (weighted.length === 0) return this.#inTurn(candidates);
    const weightless = candidates.filter(({ record }) => record.weight === 0);
    if (weightless.length > 0 && this.#random.integer(WEIGHTLESS_ONE_IN) === 0) return this.#inTurn(weightless);
    return this.#byWeight(weighted);
  }

  #inTurn(remotes: readonly Remote[]): Remote | undefined {
    return remotes[this.#turn++ % remotes.length];
  }

  #byWeight(remotes: readonly Remote[]): Remote | undefined {
    let left = this.#random.integer(remotes.reduce((sum, { record }) => sum + record.weight, 0));
    return remotes.find(({ record }) => {
      left -= record.weight;
      return left < 0;
    });
  }
}
