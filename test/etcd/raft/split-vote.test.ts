/** One of three members is down, and the other two campaign at the same moment: how long until one leads? */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SplitVote } from "../../../src/etcd/member/raft/split-vote.ts";
import { MessageType, NONE, StateType } from "../../../src/etcd/raft/index.ts";
import { seededRandomInt } from "../../support/prng.ts";
import { Member } from "./group.ts";

const ELECTION_TICKS = 10;

/** Ticks from the split vote to a leader. */
function ticksToLeader(seed: number, isHelped: boolean): number {
  const members = [1n, 2n].map((id) => {
    const randomInt = seededRandomInt(seed * 2 + Number(id));
    const settings = { electionTick: ELECTION_TICKS, preVote: true, checkQuorum: true, randomInt };
    return new Member(id, [1n, 2n, 3n], settings);
  });
  const votes = members.map((member) => new SplitVote(member.raw));
  /** What was sent at the same time arrives at the same time. */
  const exchange = (): void => {
    for (;;) {
      const messages = members.flatMap((member) => member.take());
      if (messages.length === 0) return;
      for (const message of messages) {
        const at = members.findIndex((member) => member.id === message.to);
        if (at < 0) continue;
        members[at]!.raw.step(message);
        if (isHelped) votes[at]!.stepped(message);
      }
    }
  };
  for (const member of members) {
    member.raw.setRandomizedElectionTimeout(ELECTION_TICKS);
    member.tick(ELECTION_TICKS);
  }
  exchange();
  assert.deepEqual(
    members.map((member) => member.state),
    [StateType.StateCandidate, StateType.StateCandidate],
    "each voted for itself",
  );
  for (let ticks = 1; ; ticks++) {
    for (const member of members) member.tick(1);
    exchange();
    if (members.every((member) => member.lead !== NONE)) return ticks;
  }
}

test("a split vote is followed by another election within half a timeout, not after a whole one", () => {
  const seeds = Array.from({ length: 200 }, (_, i) => i + 1);
  const alone = seeds.map((seed) => ticksToLeader(seed, false));
  assert.ok(Math.min(...alone) >= ELECTION_TICKS);
  const helped = seeds.map((seed) => ticksToLeader(seed, true));
  // One time in five, both draw the same short wait, and then fall back to Raft's normal timeout.
  const soon = helped.filter((ticks) => ticks <= ELECTION_TICKS / 2).length;
  assert.ok(soon > 140, `${soon} of ${seeds.length}`);
  const sum = (ticks: readonly number[]): number => ticks.reduce((a, b) => a + b, 0);
  assert.ok(sum(helped) < sum(alone) / 2, `${sum(helped)} and ${sum(alone)} ticks`);
});

test("only the first retry comes early, and an isolated member then campaigns once per timeout", () => {
  const member = new Member(1n, [1n, 2n, 3n], { electionTick: ELECTION_TICKS, preVote: true });
  member.raw.campaign();
  assert.ok(!member.raw.standAgainSoon(), "a pre-candidate has split no vote");
  member.answers(MessageType.MsgPreVoteResp, { from: 2n, term: 1 });
  assert.ok(member.raw.standAgainSoon());
  member.tick(10 * ELECTION_TICKS);
  const campaigns = member.take().filter(({ type, to }) => type === MessageType.MsgPreVote && to === 2n).length;
  assert.ok(campaigns >= 5 && campaigns <= 10, `${campaigns}`);
});
