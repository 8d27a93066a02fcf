/**
 * Distinguishes a NOSPACE alarm raised by this member's quota from one that an operator raised. Both look the same in
 * the Raft log and the database. So the member claims its alarm by writing a marker file before proposing it, and
 * removes the file when the alarm is cleared.
 */

import { ignoreFileError } from "../../base/io/discard.ts";
import { type AlarmMember, AlarmType } from "../../base/proto/generated/rpc.ts";
import type { MemberEnvironment } from "../../etcd/member/member-environment.ts";
import type { AlarmStore } from "../../etcd/state/alarm/alarm-store.ts";
import { readMarker, removeMarker, writeMarker } from "../../recovery/markers/marker-file.ts";

/** An alarm proposal counts as lost if an up-to-date member has not applied it after this long. */
const PROPOSAL_MS_MAX = 15_000;

interface AlarmedMember {
  readonly memberId: bigint;
  readonly state: { readonly alarms: AlarmStore };
  readonly isReplaying?: boolean;
  linearizableRead(): Promise<void>;
}

type Environment = Pick<MemberEnvironment, "clock" | "fileSystem" | "dirs">;

interface Claim {
  readonly sinceMs: number;
  /**
   * The claimed alarm, once it is applied. `AlarmStore` creates a new object each time an alarm is raised, so object
   * identity shows whether it is still the same alarm.
   */
  seen: { readonly store: AlarmStore; readonly alarm: AlarmMember } | undefined;
}

export class QuotaAlarm {
  readonly #member: AlarmedMember;
  readonly #environment: Environment;
  #claim: Claim | undefined;
  /** Serializes updates of the marker file. If an update fails, the claim is merely lost on restart. */
  #marker = Promise.resolve();

  constructor(member: AlarmedMember, environment: Environment) {
    this.#member = member;
    this.#environment = environment;
  }

  /** Loads the marker file. Call this before the member applies entries. */
  async load(): Promise<void> {
    const { clock } = this.#environment;
    if ((await readMarker(this.#environment, "quotaAlarm").catch(ignoreFileError))?.value !== this.#member.memberId)
      return;
    this.#claim = { sinceMs: clock.now(), seen: undefined };
    this.observe();
  }

  /**
   * The time at which the quota raised the alarm, or at which the member started with it. Undefined unless this
   * member's quota raised the current alarm.
   */
  get raisedMs(): number | undefined {
    return this.#claim?.seen === undefined ? undefined : this.#claim.sinceMs;
  }

  get idle(): Promise<void> {
    return this.#marker;
  }

  /** Claims the coming alarm when the quota is exceeded. Resolves when the alarm may be proposed. */
  claim(): Promise<void> {
    const { clock } = this.#environment;
    if (this.#claim === undefined)
      this.#change(() => writeMarker(this.#environment, "quotaAlarm", this.#member.memberId));
    this.#claim = { sinceMs: clock.now(), seen: undefined };
    return this.#marker;
  }

  /**
   * Matches the claim with the applied alarm, and releases it once that alarm is cleared. Call this after every apply.
   */
  observe(): void {
    const claim = this.#claim;
    // WAL replay may raise and clear earlier alarms, which must not release this claim.
    if (claim === undefined || this.#member.isReplaying === true) return;
    const store = this.#member.state.alarms;
    const alarm = store.get(AlarmType.NOSPACE).find(({ memberID }) => memberID === this.#member.memberId);
    if (alarm !== undefined && claim.seen?.store !== store) claim.seen = { store, alarm };
    else if (alarm !== claim.seen?.alarm) this.#release();
  }

  /** Releases a claim whose alarm was never applied, so that an operator's later alarm is not mistaken for it. */
  async expire(): Promise<void> {
    const claim = this.#claim;
    if (claim === undefined || claim.seen !== undefined) return;
    if (this.#environment.clock.now() - claim.sinceMs < PROPOSAL_MS_MAX) return;
    await this.#member.linearizableRead();
    if (this.#claim === claim && claim.seen === undefined) this.#release();
  }

  #release(): void {
    this.#claim = undefined;
    this.#change(() => removeMarker(this.#environment, "quotaAlarm"));
  }

  #change(change: () => Promise<void>): void {
    this.#marker = this.#marker.then(change).catch(ignoreFileError);
  }
}
