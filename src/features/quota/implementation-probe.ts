/**
 * Detects which members may be running Go etcd. The reported version cannot show that, because etcd-ts reports etcd's.
 * Instead, each peer is sent an empty batch of lease renewals, which only etcd-ts supports.
 *
 * The quota guard (`guard-keeper.ts`) needs this, because it lets the database exceed the quota, which a Go etcd member
 * would not accept.
 */

import type { Member } from "../../etcd/member/member.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import { type Member as ClusterMember, isStarted } from "../../etcd/state/membership/member.ts";

/** Probes are repeated, because a member can be restarted with the other implementation and keep its ID. */
const REPEAT_MS = 10_000;
/**
 * A member that has never responded is assumed to be etcd-ts for this long. Otherwise, restarting while the database is
 * above the quota would turn off the quota guard and raise NOSPACE.
 */
const SILENT_MS_MAX = 60_000;

interface Probe {
  readonly firstMs: number;
  lastMs: number;
  isEtcdTs: boolean | undefined;
}

type PeerProbeHost = Pick<Member, "clock" | "memberId" | "state">;

export class ImplementationProbe {
  readonly #member: PeerProbeHost;
  readonly #requests: PeerRequests;
  readonly #probes = new Map<bigint, Probe>();

  constructor(member: PeerProbeHost, requests: PeerRequests) {
    this.#member = member;
    this.#requests = requests;
  }

  /** Probes the members that are due, in the background. Calls the callback after each response. */
  probe(onResponse: () => void): void {
    const { clock, state } = this.#member;
    const nowMs = clock.now();
    for (const id of this.#probes.keys()) if (state.cluster.member(id) === undefined) this.#probes.delete(id);
    for (const { id, peerURLs } of this.#peers()) {
      const probe = this.#probes.get(id) ?? { firstMs: nowMs, lastMs: Number.NEGATIVE_INFINITY, isEtcdTs: undefined };
      this.#probes.set(id, probe);
      if (nowMs - probe.lastMs < REPEAT_MS) continue;
      probe.lastMs = nowMs;
      this.#requests.renewLeases(peerURLs, []).then(
        (response) => {
          probe.isEtcdTs = response !== undefined;
          onResponse();
        },
        // An unreachable member keeps its last known result.
        () => undefined,
      );
    }
  }

  /**
   * Returns the names of the members that run Go etcd. `includesUnresponsive` includes those that have never responded.
   */
  goEtcdMemberNames(includesUnresponsive: boolean): string[] {
    const nowMs = this.#member.clock.now();
    const isGoEtcd = (probe: Probe | undefined): boolean => {
      if (probe?.isEtcdTs !== undefined) return !probe.isEtcdTs;
      return includesUnresponsive && probe !== undefined && nowMs - probe.firstMs >= SILENT_MS_MAX;
    };
    return this.#peers()
      .filter(({ id }) => isGoEtcd(this.#probes.get(id)))
      .map(({ name }) => name);
  }

  #peers(): ClusterMember[] {
    const { memberId, state } = this.#member;
    return state.cluster.members().filter((each) => each.id !== memberId && isStarted(each));
  }
}
