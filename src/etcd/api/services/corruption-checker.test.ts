/**
 * Tests when and how often peers are queried. state/corruption tests which member is blamed, and
 * test/sim/corruption.test.ts tests clusters with damaged members.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { AlarmRequest } from "../../../base/proto/generated/rpc.ts";
import type { Member } from "../../member/member.ts";
import type { HashKv } from "../../member/peer/peer-server.ts";
import { NO_PEER_REQUESTS } from "../../member/peer-transport.ts";
import { CorruptionChecker } from "./corruption-checker.ts";

const OWN_HASH = 7;
const CHECK_MS = 60_000;

/** Builds member 1, with compactions at revisions 10 and 20. `others` has the hash or the error of members 2 and up. */
function leader(others: (number | Error)[], check: "periodic" | "compaction") {
  const clock = new HandClock();
  const happened: string[] = [];
  const warnings: string[] = [];
  const members = [0, ...others].map((_, i) => ({ id: BigInt(i + 1), peerURLs: [String(i - 1)] }));
  const member = {
    clock,
    memberId: 1n,
    isLeader: true,
    logger: { ...SILENT_LOGGER, warn: (text: string) => warnings.push(text) },
    config: {
      electionTicks: 10,
      heartbeatIntervalMs: 100,
      corruptCheckTimeMs: check === "periodic" ? CHECK_MS : 0,
      compactHashCheckTimeMs: CHECK_MS,
      features: { CompactHashCheck: check === "compaction" },
    },
    state: {
      cluster: { members: () => members },
      auth: { rootInfo: () => undefined },
      store: { hashes: { list: () => [10, 20].map((revision) => ({ hash: OWN_HASH, compactRevision: 5, revision })) } },
    },
    linearizableRead: async () => void happened.push("read"),
    proposer: {
      propose: (_: number, alarm: Uint8Array) => happened.push(`alarm ${AlarmRequest.decode(alarm).memberID}`),
    },
  };
  const hashKv = (hash: number): HashKv => ({ hash, compactRevision: 5, hashRevision: 30, revision: 30 });
  const ask = async ([url]: readonly string[], _cluster: bigint, revision: number): Promise<HashKv> => {
    if (url === "0") happened.push(`ask ${revision}`);
    const answer = others[Number(url)]!;
    if (answer instanceof Error) throw answer;
    return hashKv(answer);
  };
  const checker = new CorruptionChecker(member as unknown as Member, { ...NO_PEER_REQUESTS, hashKv: ask }, async () => {
    happened.push("hash");
    return hashKv(OWN_HASH);
  });
  checker.start();
  /** Advances the clock to the next check and through `pauses` retry delays, and returns the recorded events. */
  const pass = async (pauses = 0): Promise<string[]> => {
    for (const ms of [CHECK_MS, ...Array<number>(pauses).fill(500)]) {
      clock.advance(ms);
      await turn();
    }
    return happened.splice(0);
  };
  return { checker, clock, member, members, pass, warnings };
}

const SILENT = new Error("no answer");
const COMPARISON = ["hash", "ask 30", "read", "hash"];

test("only the leader checks, one check at a time, and it hashes again after a linearizable read", async () => {
  const { checker, clock, member, pass } = leader([OWN_HASH, 8], "periodic");
  assert.deepEqual(await pass(), [...COMPARISON, "alarm 3"]);
  member.isLeader = false;
  assert.deepEqual(await pass(), []);
  member.isLeader = true;
  member.linearizableRead = () => new Promise(() => undefined);
  assert.deepEqual([await pass(), await pass()], [["hash", "ask 30"], []]);
  checker.stop();
  assert.equal(clock.timers, 0);
});

test("a silent member that could break a tie is retried eight times, unless the leader stops", async () => {
  const asked = (times: number): string[] => Array(times).fill("ask 20");
  assert.deepEqual(await leader([8, SILENT], "compaction").pass(20), [...asked(9), "alarm 0"]);
  const { checker, pass } = leader([8, SILENT], "compaction");
  assert.deepEqual(await pass(2), asked(3));
  checker.stop();
  assert.deepEqual(await pass(20), [...asked(1), "alarm 0"]);
});

test("no member is retried if all have responded or a majority agrees", async () => {
  assert.deepEqual(await leader([8, 9], "compaction").pass(), ["ask 20", "alarm 0"]);
  assert.deepEqual(await leader([OWN_HASH, OWN_HASH, 8, SILENT], "compaction").pass(), ["ask 20", "alarm 4"]);
});

test("older compactions are compared until all members agree on one, and after that only newer ones", async () => {
  const others = [OWN_HASH, SILENT];
  const { pass } = leader(others, "compaction");
  assert.deepEqual(await pass(), ["ask 20", "ask 10"]);
  others[1] = OWN_HASH;
  assert.deepEqual([await pass(), await pass()], [["ask 20"], []]);
});

test("a member without a peer URL is not queried, and a compaction without queried peers does not count as checked", async () => {
  const { members, pass, warnings } = leader([OWN_HASH], "compaction");
  const urls = members[1]!.peerURLs.splice(0);
  assert.deepEqual([await pass(), warnings], [[], []]);
  members[1]!.peerURLs = urls;
  assert.deepEqual(await pass(), ["ask 20"]);
});

test("a starting member logs why a peer returned no hash, and starts anyway", async () => {
  const refusals = (["FutureRev", "Compacted", "ClusterIDMismatch", "NoLeader"] as const).map((kind) =>
    etcdError(kind),
  );
  const { checker, warnings } = leader(refusals, "periodic");
  await checker.initialCheck();
  assert.deepEqual(warnings.slice(refusals.length), [
    "cannot fetch hash from slow remote peer",
    "cannot fetch hash from remote peer; local member is behind",
    "cluster ID mismatch",
  ]);
});
