/**
 * Finds out whether a member of the cluster may be etcd. Only etcd-ts answers an empty batch of lease renewals: the
 * version that it reports is etcd's.
 */
import { type Member as ClusterMember, isStarted } from "../../../core/membership/member.ts";
import type { Member } from "../../member/member.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";

/** A member keeps its ID when it is restarted with the other program. */
const REPEAT_MS = 10_000;
/**
 * A member that has never answered counts as etcd-ts for so long, so that a restart within the reserve raises no alarm.
 */
const SILENT_MS_MAX = 60_000;

interface Probe {
  readonly firstMs: number;
  lastMs: number;
  isOurs: boolean | undefined;
}

type Parts = Pick<Member, "clock" | "memberId" | "state">;

export class MemberKinds {
  readonly #member: Parts;
  readonly #requests: PeerRequests;
  readonly #probes = new Map<bigint, Probe>();

  constructor(member: Parts, requests: PeerRequests) {
    this.#member = member;
    this.#requests = requests;
  }

  /** Asks the members that are due, without waiting. Calls `onAnswer` for each that answers. */
  probe(onAnswer: () => void): void {
    const { clock, state } = this.#member;
    const nowMs = clock.now();
    for (const id of this.#probes.keys()) if (state.cluster.member(id) === undefined) this.#probes.delete(id);
    for (const { id, peerURLs } of this.#peers()) {
      const probe = this.#probes.get(id) ?? { firstMs: nowMs, lastMs: Number.NEGATIVE_INFINITY, isOurs: undefined };
      this.#probes.set(id, probe);
      if (nowMs - probe.lastMs < REPEAT_MS) continue;
      probe.lastMs = nowMs;
      this.#requests.renewLeases(peerURLs, []).then(
        (response) => {
          probe.isOurs = response !== undefined;
          onAnswer();
        },
        // A member that is down keeps its kind.
        () => undefined,
      );
    }
  }

  /** The names of the members that are etcd, and with `countsSilent` of those that have never answered. */
  foreignNames(countsSilent: boolean): string[] {
    const nowMs = this.#member.clock.now();
    const isForeign = (probe: Probe | undefined): boolean => {
      if (probe?.isOurs !== undefined) return !probe.isOurs;
      return countsSilent && probe !== undefined && nowMs - probe.firstMs >= SILENT_MS_MAX;
    };
    return this.#peers()
      .filter(({ id }) => isForeign(this.#probes.get(id)))
      .map(({ name }) => name);
  }

  #peers(): ClusterMember[] {
    const { memberId, state } = this.#member;
    return state.cluster.members().filter((each) => each.id !== memberId && isStarted(each));
  }
}
