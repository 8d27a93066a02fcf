/** How soon a standby applies its source's revocations, and what it assumes if its record knows no protection. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../../src/base/bytes.ts";
import { PermissionType } from "../../../src/base/proto/generated/auth.ts";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import { writeSmallFile } from "../../../src/etcd/disk/small-file.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { FakeCall } from "../../support/fake-call.ts";
import { FollowWorld, ROOT_PASSWORD } from "./follow-world.ts";
import { ENABLE_USERS, hashOf, type Request } from "./source-load.ts";

const F = RequestField;
const { READ, READWRITE } = PermissionType;
const addUser = (name: string): Request => [
  F.AuthUserAdd,
  rpc.AuthUserAddRequest.encode({ name, hashedPassword: hashOf(name) }),
];
const addRole = (name: string): Request => [F.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name })];
const grantRole = (user: string, role: string): Request => [
  F.AuthUserGrantRole,
  rpc.AuthUserGrantRoleRequest.encode({ user, role }),
];
const permit = (name: string, key: string, permType: PermissionType): Request => [
  F.AuthRoleGrantPermission,
  rpc.AuthRoleGrantPermissionRequest.encode({ name, perm: { key: utf8(key), permType } }),
];
const revokeRole = (name: string, role: string): Request => [
  F.AuthUserRevokeRole,
  rpc.AuthUserRevokeRoleRequest.encode({ name, role }),
];

async function withUsers(): Promise<FollowWorld> {
  const world = await FollowWorld.start(1);
  const requests = [
    ...["alice", "bob"].map(addUser),
    ...["app", "old"].map(addRole),
    ...["app", "old", "root"].map((role) => grantRole("alice", role)),
    ...["a", "b"].map((key) => permit("app", key, READWRITE)),
    ...ENABLE_USERS,
  ];
  for (const request of requests) await world.request(...request);
  await world.untilEqual();
  await world.world.run(120_000);
  return world;
}

function accessOf({ copy }: FollowWorld): string {
  const { auth } = copy.state;
  const permissions = auth.rolePermissions("app")!.map(({ key, permType }) => `${utf8Text(key)}${permType}`);
  return [auth.userNames(), auth.userRoles("alice"), permissions].map((names) => names!.join(" ")).join(", ");
}

const callsOf = (world: FollowWorld, method: string): number =>
  world.calls.filter((path) => path.endsWith(`/${method}`)).length;

test("every kind of revocation arrives within a second, while grants wait for a snapshot", async () => {
  const world = await withUsers();
  world.bytesPerMs = 2;
  assert.equal(accessOf(world), "alice bob root, app old root, a2 b2");
  const steps: [Request, string][] = [
    // Starts a slow snapshot, which still has all that is revoked below.
    [addUser("carol"), "alice bob root, app old root, a2 b2"],
    [revokeRole("alice", "root"), "alice bob root, app old, a2 b2"],
    [[F.AuthRoleDelete, rpc.AuthRoleDeleteRequest.encode({ role: "old" })], "alice bob root, app, a2 b2"],
    [[F.AuthUserDelete, rpc.AuthUserDeleteRequest.encode({ name: "bob" })], "alice root, app, a2 b2"],
    [permit("app", "a", READ), "alice root, app, a0 b2"],
    [
      [F.AuthRoleRevokePermission, rpc.AuthRoleRevokePermissionRequest.encode({ role: "app", key: utf8("b") })],
      "alice root, app, a0",
    ],
  ];
  for (const [request, access] of steps) {
    await world.request(...request);
    await world.world.run(1000);
    assert.equal(accessOf(world), access);
  }
  world.bytesPerMs = Infinity;
  await world.untilEqual();
  assert.equal(accessOf(world), "alice carol root, app, a0");
});

test("a snapshot does not bring back what was revoked during its transfer", async () => {
  const world = await withUsers();
  const snapshots = callsOf(world, "Snapshot");
  world.bytesPerMs = 15;
  await world.request(...addUser("carol"));
  await world.until(() => callsOf(world, "Snapshot") > snapshots, "a snapshot starts", 1000);
  await world.world.run(100);
  await world.request(...revokeRole("alice", "root"));
  const isRevoked = (): boolean => !world.copy.state.auth.hasRole("alice", "root");
  await world.until(isRevoked, "the role is revoked", 1000);
  const hasArrived = (): boolean => world.copy.state.auth.userNames().includes("carol");
  assert.ok(!hasArrived());
  await world.until(() => hasArrived() || !isRevoked(), "the snapshot arrives");
  await world.world.run(50);
  assert.deepEqual([isRevoked(), world.status!.snapshotsCopied], [true, 1]);
});

const changePassword = (name: string): Request => [
  F.AuthUserChangePassword,
  rpc.AuthUserChangePasswordRequest.encode({ name, hashedPassword: hashOf("new") }),
];
const REFUSED = /authentication failed/;

/** Calls the standby. With `message` it waits for the response, else it opens a stream. */
async function call(world: FollowWorld, path: string, token?: string, message?: Uint8Array): Promise<FakeCall> {
  const metadata = (name: string): string | undefined => (name === "token" ? token : undefined);
  const made = Object.assign(new FakeCall(), { method: path, metadata });
  const method = world.standby.running!.methods.get(path)!;
  if (method.kind === "unary") method.handle(made, message!);
  else method.open(made);
  await world.until(() => message === undefined || made.finished, "a response");
  if (made.error !== undefined) throw new Error(made.error.message);
  return made;
}

async function logIn(world: FollowWorld, name: string, password = name): Promise<string> {
  const request = rpc.AuthenticateRequest.encode({ name, password });
  const { sent } = await call(world, rpc.AuthService.authenticate.path, undefined, request);
  return rpc.AuthenticateResponse.decode(sent[0]!).token;
}

const read = (world: FollowWorld, token: string): Promise<FakeCall> =>
  call(world, rpc.KVService.range.path, token, rpc.RangeRequest.encode({ key: utf8("a") }));

/** Changes a password at the source, over a link that is too slow for a snapshot. */
async function changeSlowly(world: FollowWorld, name: string): Promise<void> {
  world.bytesPerMs = 2;
  await world.request(...changePassword(name));
  await world.world.run(1000);
}

test("an old password, its tokens and its watches end within a second, and other users log in again", async () => {
  const world = await withUsers();
  const [alice, root] = [await logIn(world, "alice"), await logIn(world, "root", ROOT_PASSWORD)];
  const watch = await call(world, rpc.WatchService.watch.path, alice);
  watch.onMessage!(rpc.WatchRequest.encode({ createRequest: { key: utf8("a") } }));
  await changeSlowly(world, "alice");
  const logins = callsOf(world, "Authenticate");
  await assert.rejects(logIn(world, "alice"), REFUSED);
  await assert.rejects(read(world, alice), /invalid auth token/);
  assert.match(watch.error!.message, /log in and resume/);
  await read(world, await logIn(world, "root", ROOT_PASSWORD));
  await read(world, root);
  await logIn(world, "root", ROOT_PASSWORD);
  for (const password of ["alice", "a guess"]) await assert.rejects(logIn(world, "alice", password), REFUSED);
  assert.equal(callsOf(world, "Authenticate") - logins, 2, "the source is asked once for each user, and gets no guess");
  world.bytesPerMs = Infinity;
  await world.untilEqual();
  await world.world.run(1000);
  await read(world, await logIn(world, "alice", "new"));
  assert.equal(callsOf(world, "Authenticate") - logins, 2);
});

test("once the source is gone, the copy's passwords work again, unless the source has refused them", async () => {
  const world = await withUsers();
  await changeSlowly(world, "alice");
  await changeSlowly(world, "bob");
  await assert.rejects(logIn(world, "alice"), REFUSED);
  world.isCut = true;
  await assert.rejects(logIn(world, "root", ROOT_PASSWORD), /has not confirmed this password; try again/);
  await world.world.run(30_000);
  await read(world, await logIn(world, "root", ROOT_PASSWORD));
  await logIn(world, "bob");
  await assert.rejects(logIn(world, "alice"), REFUSED);
});

test("an old password ends even if it was the standby's own, so that no snapshot can come", async () => {
  const world = await withUsers();
  await changeSlowly(world, "root");
  await assert.rejects(logIn(world, "root", ROOT_PASSWORD), REFUSED);
  await read(world, await logIn(world, "alice"));
  await world.request(...changePassword("alice"));
  await world.world.run(16_000);
  await assert.rejects(logIn(world, "alice"), REFUSED);
  // The way out if another cluster, with other users, has taken the source's address.
  world.restartStandby({ followForgetProtection: true });
  await world.world.run(5000);
  await logIn(world, "root", ROOT_PASSWORD);
});

test("an old password ends while the standby takes a snapshot to close a gap", async () => {
  const world = await withUsers();
  world.standby.kill();
  for (const value of ["1", "2"]) await world.put("a", value);
  await world.request(F.Compaction, rpc.CompactionRequest.encode({ revision: world.leader!.state.store.revision }));
  world.bytesPerMs = 2;
  world.startStandby();
  await world.until(() => world.status?.snapshot !== undefined, "a snapshot starts");
  await changeSlowly(world, "alice");
  await world.world.run(500);
  await assert.rejects(logIn(world, "alice"), REFUSED);
  assert.equal(world.status!.state, "connecting");
});

test("an idle source gets one log entry in ten seconds", async () => {
  const world = await withUsers();
  const before = world.leader!.appliedIndex;
  await world.world.run(100_000);
  assert.ok(world.leader!.appliedIndex - before <= 11, `${world.leader!.appliedIndex - before} entries`);
});

for (const record of ["of 0.5.0", "that is damaged"])
  for (const evidence of ["a login", "users in the copy", "a certificate", "none"])
    test(`with a record ${record} and this evidence of protection: ${evidence}`, async () => {
      const open = { joinUser: "" };
      const world = await FollowWorld.start(1, { config: open });
      if (evidence === "users in the copy") await world.request(...addUser("alice"));
      await world.untilEqual();
      world.standby.kill();
      const { disk } = world.standby;
      const [text] = utf8Text(disk.contents("data/member/record.json")).split("\n");
      const { hasUsers, accessLevel, ...old } = JSON.parse(text!).follow;
      assert.deepEqual([hasUsers, accessLevel], [false, 0]);
      await world.world.runUntil(disk.remove("data/member/record.json"));
      const stored = record === "of 0.5.0" ? JSON.stringify(old) : "{";
      await world.world.runUntil(writeSmallFile(disk, "data/member/follow.json", stored));
      const isClosedWith = async (config: object): Promise<boolean> => {
        world.restartStandby(config);
        await world.world.run(3000);
        return world.copy.features.source!.exposure !== undefined;
      };
      world.isCut = true;
      const flags = { "a login": { joinUser: "root" }, "a certificate": { joinCert: "client.crt" } }[evidence] ?? {};
      assert.equal(await isClosedWith(flags), evidence !== "none");
      assert.equal(await isClosedWith(open), evidence !== "none", "fewer flags do not open it");
      assert.equal(await isClosedWith({ followForgetProtection: true }), false);
      world.isCut = false;
      assert.equal(await isClosedWith(open), false, "the source turns out to be open");
    });
