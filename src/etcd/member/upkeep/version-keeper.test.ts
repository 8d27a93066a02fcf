import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { type LogFields, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { EntryType } from "../../../base/proto/generated/raft.ts";
import { InternalRaftRequest } from "../../../base/proto/generated/raft-internal.ts";
import { version } from "../../../base/text/semver.ts";
import { loadStorageVersion, saveStorageVersion } from "../../state/version/storage-version.ts";
import { Features } from "../features.ts";
import type { MemberHost } from "../member-host.ts";
import { VersionKeeper } from "./version-keeper.ts";

test("the leader logs etcd's messages for members that do not respond, run a newer release or delay a downgrade", async () => {
  const told: unknown[] = [];
  const warn = (text: string, fields: LogFields = {}): void => void told.push([text, ...Object.values(fields)]);
  const cluster = {
    version: version(3, 7),
    downgradeInfo: { enabled: false, targetVersion: "" },
    members: () => [1n, 2n, 3n].map((id) => ({ id, peerURLs: [String(id)] })),
    memberIds: () => [1n, 2n, 3n],
  };
  const member = {
    features: new Features(SILENT_LOGGER),
    isLeader: true,
    isStopping: false,
    memberId: 1n,
    logger: { ...SILENT_LOGGER, warn },
    state: { cluster },
  };
  const keeper = new VersionKeeper(
    member as unknown as MemberHost,
    { versions: async ([url]) => (url === "3" ? { server: "3.8.0", cluster: "3.7.0" } : undefined) },
    { entriesSinceSnapshot: () => [] },
  );
  keeper.updateStorageVersion = () => undefined;
  keeper.monitor();
  await turn();
  assert.deepEqual(told.splice(0), [
    ["failed to get version", "2"],
    ["leader found higher-versioned member", "3.7.5", "3", "3.8.0"],
  ]);
  cluster.downgradeInfo = { enabled: true, targetVersion: "3.7.0" };
  keeper.checkDowngrade();
  await turn();
  assert.deepEqual(told, [
    ["failed to get version", "2"],
    ["remotes server has mismatching etcd version", "3", "3.8.0", "3.7.0"],
  ]);
});

test("only a leader requests versions, and it completes no downgrade that was cancelled meanwhile or while it stops", async (t) => {
  const outcome = async (before: object, meanwhile: object): Promise<string[]> => {
    const cluster = {
      downgradeInfo: { enabled: true, targetVersion: "3.7.0" },
      members: () => [1n, 2n].map((id) => ({ id, peerURLs: [] })),
      memberIds: () => [1n, 2n],
    };
    const done: string[] = [];
    const proposer = { request: async () => done.push("proposed") };
    const member = {
      features: new Features(SILENT_LOGGER),
      isLeader: true,
      memberId: 1n,
      logger: SILENT_LOGGER,
      proposer,
      state: { cluster },
      ...before,
    };
    const versions = async () => {
      done.push("asked");
      Object.assign("enabled" in meanwhile ? cluster.downgradeInfo : member, meanwhile);
      return { server: "3.7.5", cluster: "3.7.0" };
    };
    const keeper = new VersionKeeper(member as unknown as MemberHost, { versions }, { entriesSinceSnapshot: () => [] });
    t.mock.method(keeper, "updateStorageVersion", () => undefined);
    keeper.checkDowngrade();
    if (!member.isLeader) keeper.monitor();
    await turn();
    return done;
  };
  assert.deepEqual(await outcome({}, {}), ["asked", "proposed"]);
  for (const before of [{ isLeader: false }, { isStopping: true }]) assert.deepEqual(await outcome(before, {}), []);
  for (const meanwhile of [{ enabled: false }, { isStopping: true }])
    assert.deepEqual(await outcome({}, meanwhile), ["asked"]);
});

test("the cluster version is not raised if a member was added while the versions were being fetched", async () => {
  for (const added of [[], [3n]]) {
    const ids = [1n, 2n];
    const cluster = {
      version: version(3, 6),
      downgradeInfo: { enabled: false, targetVersion: "" },
      members: () => ids.map((id) => ({ id, peerURLs: [] })),
      memberIds: () => ids,
    };
    let proposals = 0;
    const proposer = { request: async () => proposals++ };
    const member = {
      features: new Features(SILENT_LOGGER),
      isLeader: true,
      memberId: 1n,
      logger: SILENT_LOGGER,
      proposer,
      state: { cluster },
    };
    const versions = async () => {
      ids.push(...added);
      return { server: "3.7.5", cluster: "3.6.0" };
    };
    const keeper = new VersionKeeper(member as unknown as MemberHost, { versions }, { entriesSinceSnapshot: () => [] });
    keeper.updateStorageVersion = () => undefined;
    keeper.monitor();
    await turn();
    assert.equal(proposals, added.length === 0 ? 1 : 0);
  }
});

test("the storage version is not lowered while the log has an entry that the older release cannot read", () => {
  const backend = new MemoryBackend();
  saveStorageVersion(backend, version(3, 7));
  const cluster = { version: version(3, 6), downgradeInfo: { enabled: true, targetVersion: "3.6.0" } };
  const member = { logger: SILENT_LOGGER, state: { backend, cluster } } as unknown as MemberHost;
  const data = InternalRaftRequest.encode({ downgradeVersionTest: { ver: "3.7.0" } });
  const entries = [{ type: EntryType.EntryNormal, term: 1, index: 1, data }];
  const keeper = new VersionKeeper(
    member,
    { versions: async () => undefined },
    { entriesSinceSnapshot: () => entries },
  );
  keeper.updateStorageVersion();
  assert.deepEqual(loadStorageVersion(backend), version(3, 7));
  entries.pop();
  keeper.updateStorageVersion();
  assert.deepEqual(loadStorageVersion(backend), version(3, 6));
});
