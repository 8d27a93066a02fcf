/**
 * What a damaged member knows about the disks of the other voters. Refusing clients, and handing over the leadership,
 * only help if an intact voter is up. A healthy member asks nothing.
 */
import type { Member } from "../../core/membership/member.ts";
import type { Timer } from "../../io/clock.ts";
import type { DiskState } from "../../net/peer/peer-server.ts";
import type { MemberHost } from "../member-host.ts";
import type { PeerRequests } from "../peer-transport.ts";
import type { Job } from "../upkeep/job.ts";

const ASK_MS = 500;

type Parts = Pick<MemberHost, "clock" | "logger" | "memberId" | "clusterId" | "state" | "damage"> & {
  readonly peers: Pick<MemberHost["peers"], "activeSinceMs">;
};

export class VoterDisks implements Job {
  /** Called with each response, and when a request has failed. */
  onResponse: (() => void) | undefined;
  readonly #member: Parts;
  readonly #requests: Pick<PeerRequests, "diskState">;
  /** The last responses since this member is damaged. `unknown`: etcd, an earlier release, or a failed request. */
  readonly #states: Map<bigint, DiskState | "unknown">;
  readonly #asking: Set<bigint>;
  #timer: Timer | undefined;
  #wasLastResort: boolean;

  constructor(member: Parts, requests: Pick<PeerRequests, "diskState">) {
    this.onResponse = undefined;
    this.#member = member;
    this.#requests = requests;
    this.#states = new Map();
    this.#asking = new Set();
    this.#timer = undefined;
    this.#wasLastResort = false;
  }

  start(): void {
    this.#timer = this.#member.clock.setRepeating(ASK_MS, this.#askAll);
    this.#member.damage.onChange.add(this.#askAll);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#member.damage.onChange.delete(this.#askAll);
  }

  /** Another voter is connected, and has not said that it is damaged. */
  get hasAlternative(): boolean {
    return this.#connected().some(({ id }) => !this.#isDamaged(id));
  }

  /** A connected voter has yet to respond for the first time. */
  get isAwaitingResponse(): boolean {
    return this.#connected().some(({ id }) => !this.#states.has(id));
  }

  /** The voters that would lead no better than this damaged member, or have yet to say. */
  unfitSuccessors(): bigint[] {
    const isUnfit = (id: bigint): boolean =>
      this.#member.damage.isOutvoted ? this.#states.get(id) === "outvoted" : this.#isDamaged(id);
    return this.#connected().flatMap(({ id }) => (!this.#states.has(id) || isUnfit(id) ? [id] : []));
  }

  #isDamaged(id: bigint): boolean {
    const state = this.#states.get(id);
    return state === "damaged" || state === "outvoted";
  }

  #connected(): Member[] {
    const { memberId, peers, state } = this.#member;
    return state.cluster.votingMembers().filter(({ id }) => id !== memberId && peers.activeSinceMs(id) !== undefined);
  }

  readonly #askAll = (): void => {
    const { damage, logger } = this.#member;
    if (damage.current === undefined) {
      this.#states.clear();
      this.#wasLastResort = false;
      return;
    }
    const isLastResort = !damage.isOutvoted && !this.hasAlternative;
    if (isLastResort !== this.#wasLastResort)
      logger.warn(
        isLastResort
          ? "no intact voter is up; this member keeps serving what is intact"
          : "this member refuses its clients again",
      );
    this.#wasLastResort = isLastResort;
    for (const voter of this.#connected()) if (!this.#asking.has(voter.id)) void this.#ask(voter);
  };

  async #ask({ id, peerURLs }: Member): Promise<void> {
    this.#asking.add(id);
    const state = await this.#requests.diskState(peerURLs, { clusterId: this.#member.clusterId, memberId: id });
    this.#asking.delete(id);
    this.#states.set(id, state ?? "unknown");
    this.onResponse?.();
  }
}
