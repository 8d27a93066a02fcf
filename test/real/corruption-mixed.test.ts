/**
 * Mixed clusters of ours and real etcd, in which one bit of one member's database is flipped. The initial, periodic and
 * compaction hash checks each find that member, whichever implementation it runs and whoever leads. The other members'
 * data remains the cluster's data.
 *
 * One case is left out: a corrupt etcd leader blames an intact follower in its periodic check (ADR 0030).
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { AlarmAction, AlarmRequest, AlarmResponse, AlarmType } from "../../src/base/proto/generated/rpc.ts";
import { withoutChecksums } from "../support/page-checksums.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "./process-cluster.ts";
import { missing } from "./reference.ts";

const skip = missing("etcd");
const timeout = 240_000;
const KEY = utf8("shared");
const SOUND = "a value that all members hold alike";
/** The same value with the lowest bit of its first letter flipped. */
const FLIPPED = `${String.fromCharCode(SOUND.charCodeAt(0) ^ 1)}${SOUND.slice(1)}`;
const MIXES: readonly (readonly Kind[])[] = [
  ["ours", "real", "ours"],
  ["real", "ours", "real"],
];

/** Stops a member, replaces a text in its database and leaves it stopped. */
async function alterDatabase(cluster: ProcessCluster, member: ProcessMember, from: string, to: string): Promise<void> {
  if (member.process !== undefined) await cluster.stop(member, "SIGTERM");
  const path = join(member.dataDir, "member/snap/db");
  const bytes = readFileSync(path);
  let found = 0;
  for (let at = bytes.indexOf(from); at >= 0; at = bytes.indexOf(from, at + 1)) {
    bytes.write(to, at, "latin1");
    found++;
  }
  assert.ok(found > 0, `"${from}" is in the database of ${member.name}`);
  writeFileSync(path, withoutChecksums(bytes));
}

async function alarms(member: ProcessMember, action: AlarmAction, named = 0n): Promise<AlarmResponse["alarms"]> {
  const request = AlarmRequest.create({ action, alarm: AlarmType.CORRUPT, memberID: named });
  return (await member.admin.unary("/etcdserverpb.Maintenance/Alarm", AlarmRequest, AlarmResponse, request)).alarms;
}

/** The members that the CORRUPT alarm names, once there is one. */
async function namedCorrupt(cluster: ProcessCluster): Promise<string[]> {
  for (const endMs = performance.now() + 30_000; performance.now() < endMs; await pause(100)) {
    const raised = await alarms(cluster.running[0]!, AlarmAction.GET);
    if (raised.length > 0)
      return raised.map(({ memberID }) => cluster.members.find(({ id }) => id === memberID)?.name ?? "nobody");
  }
  throw new Error("no CORRUPT alarm within 30 s");
}

async function valueAt(member: ProcessMember): Promise<string> {
  return utf8Text((await member.admin.range({ key: KEY, serializable: true })).kvs[0]!.value);
}

/** Puts the value and waits until all hold it. */
async function prepare(cluster: ProcessCluster): Promise<void> {
  await cluster.running[0]!.admin.put({ key: KEY, value: utf8(SOUND) });
  await cluster.hashes();
}

/**
 * The alarm names the victim and stops writes. Once the victim's database is repaired, all members continue with the
 * earlier data.
 */
async function findsAndRecovers(cluster: ProcessCluster, victim: ProcessMember): Promise<void> {
  assert.deepEqual(await namedCorrupt(cluster), [victim.name]);
  for (const member of cluster.members) {
    await assert.rejects(member.admin.put({ key: utf8("refused"), value: KEY }), {
      details: "etcdserver: corrupt cluster",
    });
    assert.equal(await valueAt(member), member === victim ? FLIPPED : SOUND);
  }
  await alterDatabase(cluster, victim, FLIPPED, SOUND);
  cluster.spawn(victim, "existing");
  await cluster.ready();
  await alarms(cluster.running[0]!, AlarmAction.DEACTIVATE, victim.id);
  await cluster.running[0]!.admin.put({ key: utf8("taken"), value: KEY });
  const { hashes } = await cluster.hashes();
  assert.equal(new Set(hashes).size, 1);
  for (const member of cluster.members) assert.equal(await valueAt(member), SOUND);
  // No check that is still in progress may raise the alarm again.
  await pause(1500);
  assert.deepEqual(await alarms(cluster.running[0]!, AlarmAction.GET), []);
}

for (const mix of MIXES) {
  const name = mix.join(", ");
  const of = (cluster: ProcessCluster, kind: Kind): ProcessMember =>
    cluster.members.find((each) => each.kind === kind)!;
  const other: Readonly<Record<Kind, Kind>> = { ours: "real", real: "ours" };
  const start = (flags: readonly string[], flagsOf?: (at: number) => readonly string[]): Promise<ProcessCluster> =>
    ProcessCluster.start(mix, { flags, ...(flagsOf === undefined ? {} : { flagsOf }) });

  test(`${name}: a member with a flipped bit refuses to start`, { skip, timeout }, async () => {
    const cluster = await start(["--feature-gates=InitialCorruptCheck=true"]);
    try {
      for (const kind of ["ours", "real"] as const) {
        await prepare(cluster);
        const victim = of(cluster, kind);
        await alterDatabase(cluster, victim, SOUND, FLIPPED);
        cluster.spawn(victim, "existing");
        while (victim.process !== undefined) await pause(50);
        assert.equal(victim.unexpectedEnd, "1", `${kind} ends with a failure`);
        const log = cluster.log(victim);
        assert.match(log, /found data inconsistency with peers/, `${kind} ends with: ${log.slice(-1500)}`);
        for (const member of cluster.running) assert.equal(await valueAt(member), SOUND);
        await alterDatabase(cluster, victim, FLIPPED, SOUND);
        cluster.spawn(victim, "existing");
        await cluster.ready();
        assert.equal(new Set((await cluster.hashes()).hashes).size, 1);
      }
    } finally {
      await cluster.close();
    }
  });

  test(`${name}: the periodic check of a sound leader names the member with a flipped bit`, {
    skip,
    timeout,
  }, async () => {
    const cluster = await start(["--corrupt-check-time=500ms"]);
    try {
      for (const kind of ["ours", "real"] as const) {
        await prepare(cluster);
        const victim = of(cluster, kind);
        await alterDatabase(cluster, victim, SOUND, FLIPPED);
        await cluster.moveLeader(of(cluster, other[kind]));
        cluster.spawn(victim, "existing");
        await cluster.ready();
        await findsAndRecovers(cluster, victim);
      }
    } finally {
      await cluster.close();
    }
  });

  test(`${name}: the periodic check of a corrupt leader of ours names the leader`, { skip, timeout }, async () => {
    const victimAt = mix.indexOf("ours");
    const cluster = await start([], (at) => (at === victimAt ? ["--corrupt-check-time=500ms"] : []));
    try {
      await prepare(cluster);
      const victim = cluster.members[victimAt]!;
      await alterDatabase(cluster, victim, SOUND, FLIPPED);
      cluster.spawn(victim, "existing");
      await cluster.moveLeader(victim);
      await findsAndRecovers(cluster, victim);
    } finally {
      await cluster.close();
    }
  });

  test(`${name}: the hashes of compactions name the member with a flipped bit, also when it leads`, {
    skip,
    timeout,
  }, async () => {
    // The victim finishes its compaction last. A check that has its hash and only one other has no majority, and names
    // no member.
    let isVictim = false;
    const cluster = await start(["--feature-gates=CompactHashCheck=true", "--compact-hash-check-time=500ms"], () =>
      isVictim ? ["--compaction-batch-limit=1", "--compaction-sleep-interval=500ms"] : [],
    );
    try {
      for (const kind of ["ours", "real"] as const)
        for (const leads of [false, true]) {
          await prepare(cluster);
          const victim = of(cluster, kind);
          await alterDatabase(cluster, victim, SOUND, FLIPPED);
          isVictim = true;
          cluster.spawn(victim, "existing");
          isVictim = false;
          await cluster.moveLeader(leads ? victim : of(cluster, other[kind]));
          const through = cluster.members.find((each) => each !== victim)!;
          const { revision } = (await through.admin.put({ key: utf8("another"), value: KEY })).header!;
          await through.admin.compact({ revision });
          await findsAndRecovers(cluster, victim);
        }
    } finally {
      await cluster.close();
    }
  });
}
