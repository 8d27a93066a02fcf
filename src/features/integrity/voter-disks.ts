/**
 * Tells a damaged member about the other voters' disks, from their health reports. Rejecting clients only helps if an
 * intact voter is up. A voter that sends no reports, such as etcd, counts as intact.
 */

import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import type { DiskState } from "../../etcd/state/corruption/disk-state.ts";

type Parts = Pick<MemberHost, "damage" | "features" | "logger" | "memberId" | "state"> & {
  readonly peers: Pick<MemberHost["peers"], "activeSinceMs">;
};

export class VoterDisks implements Job {
  readonly #member: Parts;
  readonly #onResponse: () => void;
  #wasLastResort = false;

  /** `onResponse` is called with each health sample while this member is damaged. */
  constructor(member: Parts, onResponse: () => void) {
    this.#onResponse = onResponse;
    this.#member = member;
  }

  start(): void {
    this.#member.features.health.onSample.add(this.#check);
  }

  stop(): void {
    this.#member.features.health.onSample.delete(this.#check);
  }

  /** True if another voter is connected and has not reported damage. */
  get hasAlternative(): boolean {
    return this.#connected().some((id) => (this.#diskOf(id) ?? "intact") === "intact");
  }

  /** True if the first report of some connected voter may still arrive. */
  get isAwaitingResponse(): boolean {
    return this.#connected().some((id) => this.#diskOf(id) === undefined);
  }

  #diskOf(id: bigint): DiskState | undefined {
    return this.#member.features.health.diskOf(id);
  }

  #connected(): bigint[] {
    const { memberId, peers, state } = this.#member;
    const ids = state.cluster.votingMembers().map(({ id }) => id);
    return ids.filter((id) => id !== memberId && peers.activeSinceMs(id) !== undefined);
  }

  readonly #check = (): void => {
    const { damage, logger } = this.#member;
    if (damage.current === undefined) {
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
    this.#onResponse();
  };
}
