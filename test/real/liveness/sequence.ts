/**
 * Draws a sequence of operators' steps and faults from a seed. A model of the cluster keeps each step possible whoever
 * leads, so that the same sequence runs on etcd and on etcd-ts.
 *
 * A round is some upkeep, a fault, work on the stopped members' directories, and the start of at least a majority.
 */
import { quorumOf } from "../../../src/etcd/state/membership/reconfig-check.ts";
import { Prng } from "../../support/prng.ts";
import { type History, mayAskToVouch } from "./vouching.ts";

export type Action =
  | "found"
  | "found with etcd"
  | "found with the last release"
  | "serve"
  | "idle"
  | "flood"
  | "compact"
  | "defragment"
  | "save a snapshot"
  | "back up"
  | "add"
  | "remove"
  | "update the peer URL"
  | "stop"
  | "kill"
  | "kill during writes"
  | "defragment offline"
  | "mv"
  | "cp -a"
  | "listen behind a forwarder"
  | "listen behind a readiness gate"
  | "put back"
  | "roll back"
  | "restore the snapshot"
  | "start";

export interface Step {
  readonly action: Action;
  /** The names of the members. */
  readonly on: readonly string[];
  /** Of a `serve` step: the members that may first ask the operator to vouch for their data. */
  readonly mayAsk?: readonly string[];
}

interface Member extends History {
  readonly name: string;
  isUp: boolean;
  /** It is down and never returns, but stays in the member list until it is removed. */
  isLost: boolean;
  /** It is down, and has missed a flood. */
  isLagging: boolean;
  /** It runs, or last ran, the program that the cluster is upgraded from. */
  isOld: boolean;
}

export const stepText = ({ action, on, mayAsk = [] }: Step): string =>
  `${action}: ${on.join(" ")}${mayAsk.length > 0 ? ` (may ask to vouch: ${mayAsk.join(" ")})` : ""}`;

export const sequenceOf = (seed: number): readonly Step[] => new Model(seed).steps;

const namesOf = (members: readonly Member[]): string[] => members.map(({ name }) => name);

class Model {
  readonly steps: Step[] = [];
  readonly #random: Prng;
  #members: Member[] = [];
  #named = 0;
  #hasFileBackup = false;
  #hasSnapshot = false;

  constructor(seed: number) {
    this.#random = new Prng(seed);
    const found = this.#weighted<Action>([6, "found"], [2, "found with etcd"], [1, "found with the last release"]);
    for (let left = this.#weighted([16, 3], [2, 1], [1, 2], [1, 5]); left > 0; left--)
      this.#newMember(found !== "found");
    this.#step(found, this.#members);
    this.#serve();
    for (let rounds = this.#weighted<number>([4, 2], [1, 3]); rounds > 0; rounds--) {
      this.#upkeep();
      this.#fault();
      this.#useBackups();
      const returning = this.#returning({ countMin: rounds === 1 ? 1 : 0 });
      if (returning.length === 0) continue;
      this.#workOffline(returning);
      this.#start(returning);
      this.#serve();
    }
  }

  get #up(): Member[] {
    return this.#members.filter(({ isUp }) => isUp);
  }

  /** The members that are down and can return. */
  get #down(): Member[] {
    return this.#members.filter(({ isUp, isLost }) => !isUp && !isLost);
  }

  get #quorum(): number {
    return quorumOf(this.#members.length);
  }

  #upkeep(): void {
    const random = this.#random;
    if (random.chance(0.2)) this.#changeMembers();
    if (!this.#hasFileBackup && random.chance(0.3)) this.#backUp();
    if (!this.#hasSnapshot && random.chance(0.12)) {
      this.#step("save a snapshot", [random.pick(this.#up)]);
      this.#hasSnapshot = true;
    }
    // These writes make a new backup outdated.
    if (this.steps.at(-1)!.action !== "serve") this.#serve();
    if (this.#down.some(({ isLagging }) => !isLagging) && random.chance(0.5)) {
      this.#step("flood", [random.pick(this.#up)]);
      for (const member of this.#down) member.isLagging = true;
    }
    if (random.chance(0.3)) this.#step("compact", [random.pick(this.#up)]);
    if (random.chance(this.#down.length > 0 ? 0.5 : 0.2))
      this.#step("defragment", random.chance(0.5) ? this.#up : [random.pick(this.#up)]);
    if (random.chance(0.4)) this.#step("idle", this.#up);
  }

  #changeMembers(): void {
    const random = this.#random;
    const [absent] = this.#members.filter(({ isUp }) => !isUp);
    const change = this.#weighted([2, "update"], [2, "replace"], [1, "add"], [1, "remove"]);
    if (change === "update") {
      const member = random.pick(this.#up);
      this.#step("update the peer URL", [member]);
      member.forwarder = undefined;
      this.#stop([member], "stop");
      this.#start([member]);
    } else {
      if (change !== "add" && this.#members.length > 1) {
        const member = absent ?? random.pick(this.#up);
        this.#step("remove", [member]);
        this.#members = this.#members.filter((each) => each !== member);
      }
      // With --strict-reconfig-check, a cluster does not grow while a voter is down.
      if (change !== "remove" && this.#up.length === this.#members.length) this.#step("add", [this.#newMember(false)]);
    }
    // Going back to another member list is a recovery, and no longer a start.
    this.#hasFileBackup = false;
    this.#serve();
  }

  #backUp(): void {
    this.#step("back up", [...this.#up, ...this.#down]);
    this.#hasFileBackup = true;
  }

  #fault(): void {
    const how = this.#weighted<Action>([3, "stop"], [2, "kill"], [2, "kill during writes"]);
    this.#stop(this.#random.chance(this.#down.length > 0 ? 0.55 : 0.3) ? this.#up : [this.#random.pick(this.#up)], how);
    if (this.#up.length >= this.#quorum) this.#serve();
  }

  #stop(members: readonly Member[], how: Action): void {
    this.#step(how, members);
    for (const member of members)
      Object.assign(member, { isUp: false, wasStoppedCleanly: how === "stop" && !member.isOld });
    const witnesses = namesOf(this.#up.filter(({ isOld }) => !isOld));
    for (const member of this.#members)
      member.witnesses = members.includes(member)
        ? witnesses
        : member.witnesses.filter((name) => witnesses.includes(name));
  }

  #useBackups(): void {
    const random = this.#random;
    const canGoBack = this.#hasFileBackup || this.#hasSnapshot;
    if (canGoBack && random.chance(0.5)) this.#goBack();
    else if (!this.#hasFileBackup && this.#up.length === 0 && random.chance(0.3)) this.#backUp();
  }

  #workOffline(members: readonly Member[]): void {
    const random = this.#random;
    for (const member of members) {
      if (random.chance(0.15)) this.#step("defragment offline", [member]);
      if (random.chance(0.1)) this.#step("mv", [member]);
      if (random.chance(member.witnesses.length > 0 ? 0.45 : 0.15)) {
        this.#step("cp -a", [member]);
        member.copy ??= "move";
      }
      if (random.chance(0.15)) {
        // A majority behind such gates never becomes ready, with etcd either.
        const isGated = this.#members.every(({ forwarder }) => forwarder !== "gated") && random.chance(0.5);
        this.#step(isGated ? "listen behind a readiness gate" : "listen behind a forwarder", [member]);
        member.forwarder = isGated ? "gated" : "open";
      }
    }
  }

  #goBack(): void {
    const isAlone = this.#hasFileBackup && this.#members.length > 1 && this.#random.chance(0.5);
    if (!isAlone && this.#up.length > 0) this.#stop(this.#up, "kill");
    const members = isAlone ? [this.#random.pick(this.#down)] : this.#down;
    const action = isAlone ? "put back" : this.#hasFileBackup ? "roll back" : "restore the snapshot";
    this.#step(action, members);
    for (const member of members)
      Object.assign(member, { copy: this.#hasFileBackup ? "backup" : undefined, wasStoppedCleanly: false });
    this.#hasFileBackup = false;
    this.#hasSnapshot = false;
  }

  /**
   * Often chooses a bare majority, since a guard that waits for the others shows only then. After a flood, it prefers
   * the members that lag.
   */
  #returning({ countMin }: { countMin: number }): Member[] {
    const random = this.#random;
    let returning = this.#down;
    while (returning.length > countMin && this.#up.length + returning.length > this.#quorum && random.chance(0.7)) {
      const current = returning.filter(({ isLagging }) => !isLagging);
      const absent = random.pick(current.length > 0 ? current : returning);
      absent.isLost = random.chance(0.25);
      returning = returning.filter((member) => member !== absent);
    }
    return returning;
  }

  /** Every start after the founding is with the new program, so it is also the member's upgrade. */
  #start(members: readonly Member[]): void {
    this.#step("start", members);
    for (const member of members) Object.assign(member, { isUp: true, isOld: false, isLagging: false });
  }

  #serve(): void {
    const up = this.#up;
    const isVoterAbsent = up.length < this.#members.length;
    const mayAsk = namesOf(up.filter((member) => mayAskToVouch(member, isVoterAbsent)));
    this.steps.push({ action: "serve", on: namesOf(up), mayAsk });
    for (const member of up) member.copy = undefined;
  }

  #newMember(isOld: boolean): Member {
    const name = "abcdefgh"[this.#named++]!;
    const member = {
      name,
      isUp: true,
      isLost: false,
      isLagging: false,
      isOld,
      wasStoppedCleanly: false,
      witnesses: [],
      copy: undefined,
      forwarder: undefined,
    };
    this.#members.push(member);
    return member;
  }

  #step(action: Action, members: readonly Member[]): void {
    this.steps.push({ action, on: namesOf(members) });
  }

  #weighted<const T>(...choices: (readonly [weight: number, value: T])[]): T {
    return this.#random.pick(choices.flatMap(([weight, value]) => Array.from({ length: weight }, () => value)));
  }
}
