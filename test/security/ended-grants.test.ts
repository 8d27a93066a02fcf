/** Access ends when its grant ends, on streams that are already open: at a member, and behind the gRPC proxy. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import { type Logger, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { ElectionService, LeaderRequest } from "../../src/base/proto/generated/election.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import type { CallStatus } from "../../src/wire/client/grpc-client-call.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { until } from "../support/until.ts";

const passwordOf = (username: string): string => `password of ${username}`;

/** A member with the users root, `stays` and `leaves`, who all have the root role. Authentication is still off. */
async function setUp(t: TestContext, isProxied: boolean) {
  const log: string[] = [];
  const logger: Logger = { ...SILENT_LOGGER, info: (_, at) => void log.push(JSON.stringify(at)), with: () => logger };
  const etcd = await startEtcd({ config: { bcryptCost: 4 } });
  const proxy = isProxied ? await startLocalProxy([etcd.clientUrl], { logsMessages: true }, logger) : undefined;
  const port = (proxy ?? etcd).port;
  const channel = await GrpcChannel.dial({ address: { host: "127.0.0.1", port }, clock: new NodeClock() });
  const clients: EtcdClient[] = [];
  t.after(async () => {
    channel.close();
    for (const each of clients) await each.close();
    await proxy?.close();
    await etcd.close();
  });
  const as = (username: string): EtcdClient => {
    const auth = username === "" ? undefined : { username, password: passwordOf(username) };
    clients.push(new EtcdClient({ endpoints: `127.0.0.1:${port}`, auth }));
    return clients.at(-1)!;
  };
  const root = as("root");
  for (const user of ["root", "stays", "leaves"]) {
    await root.auth.addUser(user, passwordOf(user));
    await root.auth.grantRole(user, "root");
  }
  const tokenOf = async (name: string): Promise<string> => {
    const request = rpc.AuthenticateRequest.encode({ name, password: passwordOf(name) });
    return rpc.AuthenticateResponse.decode(await channel.unary(rpc.AuthService.authenticate.path, request)).token;
  };
  return { root, as, channel, tokenOf, log };
}

/** Each ends the access of `leaves`, or of an anonymous caller if `user` is empty. */
const ENDINGS: Record<string, { user: string; end(root: EtcdClient): Promise<unknown> }> = {
  "its role is revoked": { user: "leaves", end: (root) => root.auth.revokeRole("leaves", "root") },
  "its user is deleted": { user: "leaves", end: (root) => root.auth.deleteUser("leaves") },
  "its password changes": { user: "leaves", end: (root) => root.auth.changePassword("leaves", "another") },
  "authentication is enabled": { user: "", end: (root) => root.auth.enable() },
};

for (const [name, { user, end }] of Object.entries(ENDINGS)) {
  for (const isProxied of [false, true])
    test(`a watch ${isProxied ? "behind the proxy" : "at a member"} ends when ${name}, and others go on`, async (t) => {
      const { root, as } = await setUp(t, isProxied);
      if (user !== "") await root.auth.enable();
      const watch = async (username: string): Promise<string[]> => {
        const heard: string[] = [];
        const watcher = as(username).watch("key");
        watcher.on("put", ({ kv }) => heard.push(kv.value));
        watcher.on("error", () => heard.push("ended"));
        await watcher.established;
        return heard;
      };
      const [stays, leaves] = [await watch("stays"), await watch(user)];
      await root.put("key", "before");
      await until(() => leaves.length > 0, "the first event");
      await end(root);
      await root.put("key", "after");
      await until(() => stays.length > 1 && leaves.length > 1, "both watches hear more");
      assert.deepEqual({ stays, leaves }, { stays: ["before", "after"], leaves: ["before", "ended"] });
    });

  test(`a snapshot, a streamed range and an election observer end when ${name}, and others go on`, async (t) => {
    const { root, channel, tokenOf } = await setUp(t, false);
    // More than the flow-control windows hold, so that the streams are still open.
    for (let at = 0; at < 400; at += 50)
      await Promise.all(Array.from({ length: 50 }, (_, i) => root.put(`large/${at + i}`, "x".repeat(1 << 16))));
    await root.put("election/1", "leader");
    if (user !== "") await root.auth.enable();
    const open = async (username: string) => {
      const metadata = username === "" ? {} : { token: await tokenOf(username) };
      const requests = [
        [rpc.MaintenanceService.snapshot, rpc.SnapshotRequest.encode({})],
        [rpc.KVService.rangeStream, rpc.RangeRequest.encode({ key: utf8("large/"), rangeEnd: utf8("large0") })],
        [ElectionService.observe, LeaderRequest.encode({ name: utf8("election") })],
      ] as const;
      const streams = requests.map(([{ path }, request]) => {
        const seen: { messages: number; status?: CallStatus } = { messages: 0 };
        const onMessage = (): void => void (seen.messages++ === 0 && call.pauseReceiving());
        const call = channel.open(path, { onMessage, onEnd: (status) => void (seen.status = status) }, { metadata });
        call.sendLast(request);
        return Object.assign(seen, { call });
      });
      await until(() => streams.every(({ messages }) => messages > 0), "all streams have begun");
      return streams;
    };
    const leaves = await open(user);
    const stays = user === "" ? [] : await open("stays");
    await end(root);
    await root.put("election/1", "proclaimed");
    for (const { call } of [...leaves, ...stays]) call.resumeReceiving();
    await until(() => leaves.every(({ status }) => status !== undefined), "the streams end");
    const mayReturn = /password|enabled/.test(name);
    for (const { status } of leaves.slice(0, mayReturn ? 3 : 2))
      if (mayReturn) assert.equal(status!.code, GrpcCode.Unavailable);
      else assert.match(status!.message, /permission denied|user name not found/);
    assert.equal(leaves[2]!.messages, 1);
    if (user === "") return;
    await until(() => stays[0]!.status?.code === 0 && stays[1]!.status?.code === 0, "the other user has all data");
    await until(() => stays[2]!.messages === 2, "the other observer has the new value");
  });
}

test("a watch resumes without a gap when the same password is set again", async (t) => {
  const { root, as } = await setUp(t, true);
  await root.auth.enable();
  const heard: string[] = [];
  const watcher = as("stays").watch("key");
  watcher.on("put", ({ kv }) => heard.push(kv.value));
  await watcher.established;
  await root.auth.changePassword("stays", passwordOf("stays"));
  await root.put("key", "after");
  await until(() => heard.length > 0, "the watch resumes");
  assert.deepEqual(heard, ["after"]);
});

test("the proxy's log of messages has users, but no passwords or tokens", async (t) => {
  const { root, tokenOf, log } = await setUp(t, true);
  await root.auth.enable();
  await root.auth.changePassword("leaves", passwordOf("somebody else"));
  const token = await tokenOf("stays");
  const text = log.join("\n");
  assert.match(text, /stays.*Authenticate/);
  assert.ok(!text.includes("password of") && !text.includes(token));
});
