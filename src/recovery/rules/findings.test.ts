import assert from "node:assert/strict";
import { test } from "node:test";
import type { WalMark } from "../../etcd/state/apply/log-outline.ts";
import { clusterIdOf, createMember } from "../../etcd/state/membership/member.ts";
import { leftoverForce } from "../../start/rules/leftover-force.ts";
import { proofCause } from "../../start/rules/start-doubt.ts";
import type { DatabaseFacts, Facts, LogFacts, Marker } from "./facts.ts";
import { assess, knownVoters } from "./findings.ts";
import { LOST, type MemberRecord, RECORD_FIELDS } from "./markers.ts";
import { DEFAULT_MODE } from "./mode.ts";

const [OWN, OTHER] = [0xan, 0xbn];
const ABSENT = { state: "absent", value: undefined } as const;
const DAMAGED = { state: "damaged", value: undefined } as const;
const markOf = (fields: Partial<WalMark>): Marker<WalMark> => ({
  state: "intact",
  value: { memberId: OWN, heldIndex: 0, receivedIndex: 0, doubtIndex: 0, ...fields },
});

interface Changes {
  readonly ids?: readonly bigint[];
  readonly log?: Partial<LogFacts>;
  readonly database?: Partial<DatabaseFacts>;
  readonly mark?: Marker<WalMark>;
  readonly isCopy?: boolean;
  readonly record?: MemberRecord;
}

/**
 * Returns the facts of a healthy member of a two-member cluster, with a snapshot at entry 10 and all files at entry 20.
 */
function factsOf({
  ids = [OWN, OTHER],
  log,
  database,
  mark = markOf({ heldIndex: 20 }),
  isCopy = false,
  record = isCopy ? { copy: "created" } : {},
}: Changes): Facts {
  const markers = Object.fromEntries([
    ...[...Object.keys(RECORD_FIELDS), "repairs"].map((name) => [name, ABSENT]),
    ...Object.entries(record).map(([name, value]) => [name, { state: "intact", value }]),
  ]);
  return {
    dirs: { root: "d", member: "d/member", wal: "d/member/wal", snap: "d/member/snap", db: "d/member/snap/db" },
    log: {
      ...{ state: "intact", problem: undefined, owner: { memberId: OWN, clusterId: 1n }, end: "0.wal at byte 9" },
      ...{ snapshot: { index: 10, term: 2 }, lastIndex: 20, commit: 15, joinedIndex: 10, isRestored: false },
      ...{ isTermMarked: true, hasHole: false },
      roles: new Map(ids.map((id) => [id, false])),
      ...log,
    },
    database: {
      ...{ state: "intact", problem: undefined, path: "db", unsupported: undefined, metaProblem: undefined },
      ...{ index: 20, term: 2, removedIds: new Set(), corruptIds: [], isSealed: true, isUnfinished: false },
      ...{ identity: "7@70", isAuthEnabled: false, isRestored: false },
      members: ids.map((id) => createMember({ id })),
      ...database,
    },
    markers: { ...markers, walMark: mark } as Facts["markers"],
    faultyMarkerPaths: [],
    nearbyData: undefined,
    isVouched: false,
    snapNames: [],
    isRestoring: false,
    isReplacing: false,
    hiddenLog: undefined,
  };
}

const found = (changes: Changes) => assess(factsOf(changes), DEFAULT_MODE);
const BROKEN = { state: "damaged", problem: "a wrong byte" } as const;
const GONE = { state: "absent", index: 0, term: 0, members: [] } as const;

test("the WAL counts as whole exactly if no other file shows or suggests a later entry", () => {
  const marks = [ABSENT, DAMAGED, ...[0, 15, 20, 25, LOST].map((heldIndex) => markOf({ heldIndex }))];
  for (const ids of [[OWN], [OWN, OTHER]])
    for (const lastIndex of [15, 20, 25])
      for (const index of [0, 5, 15, 20, 25])
        for (const mark of marks)
          for (const state of ["intact", "damaged", "unreadable"] as const) {
            const database = { index, state, problem: state === "intact" ? undefined : "broken" };
            const { log } = found({ ids, log: { lastIndex }, database, mark });
            const isProven = Math.max(index, mark.value?.heldIndex ?? 0) > lastIndex;
            const isQuestioned = mark.state === "damaged" && index < 10;
            const name = JSON.stringify([ids.length, lastIndex, database, mark.state, mark.value?.heldIndex]);
            assert.equal(log === "whole", !isProven && !isQuestioned, name);
            assert.ok(ids.length > 1 || log !== "doubtful", `the only voter has nobody to catch up with: ${name}`);
          }
});

test("a database received from a peer may be ahead of the WAL, and a recorded doubtIndex persists after its cause is gone", () => {
  const ahead = { database: { index: 25 } };
  assert.equal(found(ahead).mark?.doubtIndex, 25);
  assert.equal(found({ ...ahead, mark: markOf({ receivedIndex: 25 }) }).log, "whole");
  assert.equal(found({ ...ahead, mark: markOf({ receivedIndex: 24 }) }).log, "doubtful");
  assert.equal(found({ mark: markOf({ doubtIndex: 20 }) }).log, "doubtful");
  const forced = { ...DEFAULT_MODE, force: true };
  assert.equal(assess(factsOf({ mark: markOf({ doubtIndex: 25 }) }), forced).log, "lost");
});

test("a WAL mark of another member, or from before a restore, is ignored", () => {
  assert.equal(found({ mark: markOf({ memberId: OTHER, heldIndex: 99 }) }).log, "whole");
  const restored = { log: { isRestored: true }, mark: markOf({ heldIndex: 99 }) };
  assert.deepEqual([found(restored).log, found(restored).origin], ["whole", "restored"]);
  assert.equal(found({ ...restored, database: GONE }).log, "short");
});

test("a database is foreign if it should list the member but does not, whether it is damaged or not", () => {
  const members = [createMember({ id: OTHER })];
  assert.match(found({ database: { members } }).problem!.text, /another cluster: its members are b, .* is member a$/);
  assert.equal(found({ database: { members, ...BROKEN } }).origin, "foreign");
  assert.equal(found({ database: { members }, log: { joinedIndex: 21 } }).origin, "own");
  for (const state of [{}, BROKEN])
    assert.equal(found({ database: { members, removedIds: new Set([OWN]), ...state } }).standing, "removed");
});

test("a database that is one entry behind the WAL's snapshot counts as damaged", () => {
  assert.equal(found({ database: { index: 10 } }).database, "intact");
  assert.match(found({ database: { index: 9 } }).problem!.text, /does not match with snapshot/);
  for (const state of [{}, BROKEN])
    assert.equal(found({ ids: [OWN], database: { index: 9, term: 1, ...state } }).origin, "earlier");
});

test("without a WAL and data, a WAL mark shows that the member has run, unless it is empty and member/snap is gone", () => {
  const empty = { log: { state: "absent", owner: undefined }, database: GONE } as const;
  const logs = [ABSENT, DAMAGED, markOf({})].map((mark) => found({ ...empty, mark }).log);
  assert.deepEqual(logs, ["none", "erased", "erased"]);
  const withoutFolders = (heldIndex: number) =>
    assess({ ...factsOf({ ...empty, mark: markOf({ heldIndex }) }), snapNames: undefined }, DEFAULT_MODE).log;
  assert.deepEqual([withoutFolders(0), withoutFolders(5)], ["none", "erased"]);
});

test("restore.unfinished counts as an interrupted restore only if there is no WAL, or if the file names a folder", () => {
  const pending = (changes: Changes) => assess({ ...factsOf(changes), isRestoring: true }, DEFAULT_MODE).pending;
  assert.deepEqual([pending({}), pending({ log: { state: "absent" } })], ["none", "restore"]);
  assert.equal(assess({ ...factsOf({}), isRestoring: true, isReplacing: true }, DEFAULT_MODE).pending, "restore");
});

test("in a copied data directory, a WAL mark or an intact database that is ahead of the WAL is not damage", () => {
  for (const ids of [[OWN], [OWN, OTHER]]) {
    const copy = (changes: Changes) => found({ ids, isCopy: true, ...changes });
    assert.deepEqual([copy({}).log, copy({}).origin], ["whole", "copied"]);
    assert.equal(copy({ mark: markOf({ heldIndex: 25 }) }).log, "behind");
    assert.match(
      copy({ mark: markOf({ heldIndex: 25 }) }).logProblem!,
      /entry 20, but the original had reached entry 25/,
    );
    assert.equal(copy({ database: { index: 25 } }).log, "behind");
    assert.equal(copy({ database: { index: 25, ...BROKEN } }).log, ids.length === 1 ? "lost" : "doubtful");
    assert.equal(copy({ log: { ...BROKEN, hasHole: true } }).log, "behind");
    assert.equal(copy({ log: { ...BROKEN, hasHole: true }, database: BROKEN }).log, "lost");
    assert.equal(copy({ log: BROKEN }).log, "lost");
    assert.equal(found({ ids, log: { ...BROKEN, hasHole: true } }).log, "lost");
  }
  const foreign = found({ isCopy: true, database: { index: 25, members: [createMember({ id: OTHER })] } });
  assert.deepEqual([foreign.origin, foreign.log], ["foreign", "doubtful"]);
});

test("the WAL mark is ignored as stale only if etcd was the last to write both the WAL and the database", () => {
  const logOf = (isTermMarked: boolean, isSealed: boolean) =>
    found({ log: { isTermMarked }, database: { isSealed }, mark: markOf({ heldIndex: 99 }) }).log;
  assert.deepEqual([logOf(false, false), logOf(true, false), logOf(false, true)], ["whole", "short", "short"]);
});

test("--force-new-cluster is ignored if the last start had the flag too, and another member has run since", () => {
  const isSpent = (forced: Marker<bigint>, clientURLs: string[], changes: Changes = {}) => {
    const members = [createMember({ id: OWN, clientURLs: ["a"] }), createMember({ id: OTHER, clientURLs })];
    const facts = factsOf({ ...changes, database: { members, ...changes.database } });
    return leftoverForce({ ...facts, markers: { ...facts.markers, forced } }) === "spent";
  };
  const own = { state: "intact", value: OWN } as const;
  assert.equal(isSpent(own, ["b"], { isCopy: true }), true);
  assert.deepEqual(
    [isSpent(own, ["b"]), isSpent(DAMAGED, ["b"]), isSpent(own, [], { database: GONE })],
    [true, true, true],
  );
  assert.deepEqual(
    [isSpent(own, []), isSpent(ABSENT, ["b"]), isSpent({ ...own, value: OTHER }, ["b"])],
    [false, false, false],
  );
});

test("--force-new-cluster is ignored after restoring one of several members with --member, but not after a restore with etcd's flags", () => {
  const restored = (clusterId: bigint, ids: bigint[]) =>
    leftoverForce(factsOf({ ids, log: { isRestored: true, owner: { memberId: OWN, clusterId } } }));
  assert.equal(restored(1n, [OWN, OTHER]), "restored");
  assert.deepEqual([restored(1n, [OWN]), restored(clusterIdOf([OWN, OTHER]), [OWN, OTHER])], [undefined, undefined]);
});

test("the number of voters is unknown only if neither the database nor the WAL lists a voter", () => {
  const voters = (changes: Changes) => knownVoters(factsOf(changes), found(changes));
  const noLog = { ...BROKEN, roles: new Map() };
  assert.deepEqual([voters({}), voters({ database: GONE }), voters({ log: noLog })], ["several", "several", "several"]);
  assert.deepEqual([voters({ ids: [OWN] }), voters({ ids: [OWN], log: noLog })], ["one", "one"]);
  assert.equal(voters({ log: noLog, database: GONE }), "unknown");
});

test("new inode numbers alone raise a doubt, but do not excuse a WAL that lacks entries", () => {
  const record = { copy: "renumbered" } as const;
  assert.deepEqual([found({ record }).origin, found({ record }).log], ["copied", "whole"]);
  assert.equal(found({ record, mark: markOf({ heldIndex: 25 }) }).log, "short");
});

test("an empty member beside other data counts as erased in every mode", () => {
  const facts = { ...factsOf({ log: { state: "absent", owner: undefined }, database: GONE, mark: ABSENT }) };
  for (const mode of [DEFAULT_MODE, { ...DEFAULT_MODE, renews: "restore", listsOnlyItself: true } as const]) {
    const { log, logProblem } = assess({ ...facts, nearbyData: "d/old/member" }, mode);
    assert.equal(log, "erased");
    assert.match(logProblem!, /set --data-dir=d\/old,/);
  }
});

test("the site has changed with the member's address, or if the flags of the only voter list new members", () => {
  const claim = { files: "", address: "a:1 a:1", listedUrls: ["http://gone:1"] };
  const siteOf = (ids: bigint[], self: object, record: MemberRecord = { claim }) => {
    const members = ids.map((id) => createMember({ id, peerURLs: [`http://${id.toString(16)}:1`] }));
    const usual = { name: "a", peerUrls: ["http://a:1"], address: claim.address, listedUrls: [], foundingId: OWN };
    return assess(factsOf({ ids, record, database: { members } }), { ...DEFAULT_MODE, self: { ...usual, ...self } })
      .site;
  };
  assert.deepEqual([siteOf([OWN, OTHER], {}), siteOf([OWN, OTHER], { address: "x:1 a:1" })], ["same", "rebound"]);
  assert.equal(siteOf([OWN, OTHER], { address: "x:1 x:1", peerUrls: ["http://x:1"] }), "changed");
  const unrecorded = ["https://a:1", "http://x:1"].map((url) => siteOf([OWN, OTHER], { peerUrls: [url] }, {}));
  assert.deepEqual(unrecorded, ["same", "changed"]);
  const listed = ["http://gone:1", "http://b:1"].map((url) => siteOf([OWN], { listedUrls: ["http://a:1", url] }));
  assert.deepEqual(listed, ["same", "changed"]);
});

test("a proof is due after a restore, a copy or a replaced database file, until it is settled", () => {
  const causeOf = (changes: Changes) => proofCause(factsOf(changes), found(changes));
  const claimOf = (database: string) => ({ record: { claim: { files: "", database, address: "", listedUrls: [] } } });
  assert.deepEqual([claimOf("7@70"), claimOf("8@70"), claimOf("7@71")].map(causeOf), [
    undefined,
    undefined,
    "replaced",
  ]);
  assert.deepEqual([{ isCopy: true }, { log: { isRestored: true } }].map(causeOf), ["copied", "restored"]);
  assert.equal(causeOf({ record: { unproven: "restored" } }), "restored");
});

test("with a damaged record, the only member counts as a standby unless its flags explain its ID", () => {
  const facts = factsOf({ ids: [OWN] });
  const damaged = { ...facts, markers: { ...facts.markers, follow: DAMAGED } };
  const origins = [OWN, undefined, OTHER].map((foundingId) => {
    const self = { name: "a", peerUrls: [], address: "", listedUrls: [], foundingId };
    return assess(damaged, { ...DEFAULT_MODE, self }).origin;
  });
  assert.deepEqual(origins, ["own", "own", "unflagged"]);
});

test("a database that is fresh from a restore fits only the WAL of that restore", () => {
  const database = { isRestored: true, index: 1, term: 1 };
  const claim = { files: "", address: "", listedUrls: [] };
  const originOf = (snapshot: { index: number; term: number }, record: MemberRecord = {}) =>
    found({ ids: [OWN], database, log: { snapshot, joinedIndex: 1 }, record }).origin;
  const [none, later, restored] = [
    { index: 0, term: 0 },
    { index: 10, term: 2 },
    { index: 1, term: 1 },
  ] as const;
  assert.deepEqual([originOf(none), originOf(later), originOf(restored, { claim })], ["foreign", "foreign", "foreign"]);
  assert.equal(found({ ids: [OWN, OTHER], database }).origin, "overwritten");
  // The first start after the restore has ended before its first commit.
  assert.equal(originOf(restored), "own");
});
