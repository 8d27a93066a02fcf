/**
 * Tells the NOSPACE alarm that this member's quota raised from one that an operator set. The two are the same in the
 * log and the database, so the member writes a marker file before it proposes its own, and removes it afterwards.
 */
import type { AlarmStore } from "../../../core/alarm/alarm-store.ts";
import { passFileError } from "../../../io/discard.ts";
import { type AlarmMember, AlarmType } from "../../../proto/generated/rpc.ts";
import { readMarker, removeMarker, writeMarker } from "../../../storage/marker-file.ts";
import type { MemberEnvironment } from "../../member/member-environment.ts";

/** A proposal that is not applied by then, on a member that is up to date, is lost. */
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
  /** Set once the alarm is applied. The store makes a new object whenever an alarm is raised anew. */
  seen: { readonly store: AlarmStore; readonly alarm: AlarmMember } | undefined;
}

export class QuotaAlarm {
  readonly #member: AlarmedMember;
  readonly #environment: Environment;
  #claim: Claim | undefined;
  /** Changes of the marker, in order. If one fails, the claim just does not survive a restart. */
  #marker: Promise<void>;

  constructor(member: AlarmedMember, environment: Environment) {
    this.#member = member;
    this.#environment = environment;
    this.#claim = undefined;
    this.#marker = Promise.resolve();
  }

  /** Call before the member applies entries. */
  async load(): Promise<void> {
    const { clock } = this.#environment;
    if ((await readMarker(this.#environment, "quotaAlarm").catch(passFileError))?.value !== this.#member.memberId)
      return;
    this.#claim = { sinceMs: clock.now(), seen: undefined };
    this.observe();
  }

  /** When the quota raised the alarm, or the member started with it. Undefined unless the alarm is this member's. */
  get raisedMs(): number | undefined {
    return this.#claim?.seen === undefined ? undefined : this.#claim.sinceMs;
  }

  get idle(): Promise<void> {
    return this.#marker;
  }

  /** The quota is exceeded. Resolves when the alarm may be proposed. */
  claim(): Promise<void> {
    const { clock } = this.#environment;
    if (this.#claim === undefined)
      this.#change(() => writeMarker(this.#environment, "quotaAlarm", this.#member.memberId));
    this.#claim = { sinceMs: clock.now(), seen: undefined };
    return this.#marker;
  }

  /** Call whenever entries were applied. */
  observe(): void {
    const claim = this.#claim;
    // A replay may pass through earlier alarms, whose end is not that of this claim.
    if (claim === undefined || this.#member.isReplaying === true) return;
    const store = this.#member.state.alarms;
    const alarm = store.get(AlarmType.NOSPACE).find(({ memberID }) => memberID === this.#member.memberId);
    if (alarm !== undefined && claim.seen?.store !== store) claim.seen = { store, alarm };
    else if (alarm !== claim.seen?.alarm) this.#release();
  }

  /** Gives up a claim whose alarm never came, so that it does not cover an operator's later one. */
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
    this.#marker = this.#marker.then(change).catch(passFileError);
  }
}
