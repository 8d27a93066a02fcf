/** An `etcdctl` command that has done only a part of its job does not exit with 0 (ADR 0071). */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { type TestContext, test } from "node:test";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { etcdError } from "../../src/base/errors/etcd-error.ts";
import { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import {
  ClusterService,
  KVService,
  LeaseKeepAliveResponse,
  LeaseService,
  MaintenanceService,
  type Member,
  WatchService,
} from "../../src/base/proto/generated/rpc.ts";
import type { Init } from "../../src/base/proto/message-codec.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import type { GrpcMethod, ServerCall } from "../../src/wire/grpc/server-call.ts";
import { MockBucket } from "../recovery/mock-bucket.ts";
import { useTestCredentials } from "../recovery/test-credentials.ts";
import { etcdctl, member, played } from "../support/played-member.ts";
import { repository } from "../support/repository.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

const CLUSTER_COMMANDS = ["endpoint health", "endpoint status", "endpoint hashkv", "defrag"];

const address = (flag: string): string => flag.replace("--endpoints=", "");

async function healthyMember(t: TestContext, memberId: bigint, clusterId = 0n) {
  const reply = { header: { memberId, clusterId } };
  const defragment = played(MaintenanceService.defragment, {});
  const { alarm, status, hashKV } = MaintenanceService;
  const reads = [played(KVService.range, reply), played(alarm, reply), played(status, reply), played(hashKV, reply)];
  return { url: `http://${address(await member(t, defragment, ...reads))}`, defragments: defragment.requests };
}

const listing = (t: TestContext, members: Init<Member>[]): Promise<string> =>
  member(t, played(ClusterService.memberList, { members }));

test("--cluster fails if all members advertise a URL that leads to one of them", { skip }, async (t) => {
  const { url, defragments } = await healthyMember(t, 1n);
  const at = await listing(
    t,
    [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, clientURLs: [url] })),
  );
  for (const command of CLUSTER_COMMANDS) {
    const { stdout, stderr, code } = await etcdctl(`${at} ${command} --cluster`);
    assert.match(stderr, /^Error: not reached.*: member 2 \(m2\), member 3 \(m3\)$/m, command);
    assert.deepEqual([code, stdout.trimEnd().split("\n").length], [1, 1], command);
  }
  assert.equal(defragments.length, 1);
});

test("--cluster succeeds if members advertise a shared URL besides their own", { skip }, async (t) => {
  const [first, second] = [await healthyMember(t, 1n), await healthyMember(t, 2n)];
  const at = await listing(t, [
    { id: 1n, clientURLs: [first.url] },
    { id: 2n, clientURLs: [first.url, second.url] },
  ]);
  for (const command of CLUSTER_COMMANDS) assert.equal((await etcdctl(`${at} ${command} --cluster`)).code, 0, command);
  assert.deepEqual([first.defragments.length, second.defragments.length], [1, 1]);
});

test("--cluster fails for a voter that has never started, but not for a learner", { skip }, async (t) => {
  const started = { id: 1n, clientURLs: [(await healthyMember(t, 1n)).url] };
  for (const [members, exitCode, message] of [
    [[started, { id: 2n }], 1, /^Error: not asked.*member 2/],
    [[started, { id: 2n, isLearner: true }], 0, /^Hint: not asked.*member 2/],
  ] as const) {
    const { stderr, code } = await etcdctl(`${await listing(t, [...members])} endpoint health --cluster`);
    assert.match(stderr, message);
    assert.equal(code, exitCode);
  }
});

test("--cluster does not take a member of another cluster for the one with the same ID", { skip }, async (t) => {
  const { url, defragments } = await healthyMember(t, 1n, 8n);
  const at = await listing(t, [{ id: 1n, clientURLs: [url] }]);
  for (const command of ["endpoint health", "defrag"]) {
    const { stdout, stderr, code } = await etcdctl(`${at} ${command} --cluster`);
    assert.match(stderr, /member 1 of cluster 8 responds there/);
    assert.deepEqual([stdout, code, defragments.length], ["", 1, 0]);
  }
});

test("through a gRPC proxy, defrag --cluster fails and endpoint --cluster says what it asked", { skip }, async (t) => {
  const { url, defragments } = await healthyMember(t, 1n);
  const at = await listing(t, [{ name: "proxy", clientURLs: [url] }]);
  const defrag = await etcdctl(`${at} defrag --cluster`);
  assert.match(defrag.stderr, /^Error: .*gRPC proxy/);
  assert.deepEqual([defrag.code, defrag.stdout, defragments.length], [1, "", 0]);
  for (const command of ["health", "status"]) {
    const { stderr, code } = await etcdctl(`${at} endpoint ${command} --cluster`);
    assert.match(stderr, /^Hint: --cluster asked a gRPC proxy/);
    assert.equal(code, 0);
  }
});

/** Three members that advertise one load balancer, at which these members respond to each method in turn. */
async function balanced(t: TestContext, responders: bigint[]) {
  const replies = responders.map((memberId) => ({ header: { memberId } }));
  const { alarm, status, defragment } = MaintenanceService;
  const defrag = played(defragment, {});
  const reads = [played(KVService.range, {}), played(alarm, ...replies), played(status, ...replies)];
  const clientURLs = [`http://${address(await member(t, defrag, ...reads))}`];
  const members = [1n, 2n, 3n].map((id) => ({ id, clientURLs }));
  return { at: await listing(t, members), defragments: defrag.requests };
}

test("endpoint --cluster behind a load balancer counts the members that have responded", { skip }, async (t) => {
  const { at } = await balanced(t, [2n, 3n, 1n]);
  for (const command of ["health", "status"]) {
    const { stdout, stderr, code } = await etcdctl(`${at} endpoint ${command} --cluster`);
    assert.deepEqual([stdout.trimEnd().split("\n").length, stderr, code], [3, "", 0], command);
  }
  const { stdout, stderr, code } = await etcdctl(`${(await balanced(t, [2n, 3n, 3n])).at} endpoint status --cluster`);
  assert.deepEqual([stdout.match(/(?<=^\S+, )\d/gm), code], [["2", "3"], 1]);
  assert.match(stderr, /^Error: not reached.*URL: member 1$/m);
});

test("defrag --cluster behind a load balancer reports only the members that it has seen", { skip }, async (t) => {
  const thrice = (...ids: bigint[]): bigint[] => ids.flatMap((id) => [id, id, id]);
  for (const [responders, requests, finished, exitCode] of [
    [thrice(2n, 3n, 1n), 3, 3, 0],
    [thrice(2n, 3n, 3n), 2, 2, 1],
    // Each request goes to the next member.
    [[1n, 2n, 3n, 1n, 2n, 3n], 0, 0, 1],
    // The last connection moves to another member.
    [[...thrice(1n, 2n), 3n, 3n, 1n], 3, 2, 1],
  ] as const) {
    const { at, defragments } = await balanced(t, [...responders]);
    const { stdout, code } = await etcdctl(`${at} defrag --cluster`);
    assert.deepEqual([defragments.length, stdout.split("Finished").length - 1, code], [requests, finished, exitCode]);
  }
});

test("--cluster fails if a given endpoint is another cluster, but not for an alias or a failure", {
  skip,
}, async (t) => {
  const { url } = await healthyMember(t, 1n);
  const view = async (clusterId: bigint, clientUrl: string): Promise<string> => {
    const reply = { header: { clusterId, memberId: 1n }, members: [{ id: 1n, clientURLs: [clientUrl] }] };
    return await member(t, played(ClusterService.memberList, reply));
  };
  const run = async (other: string) =>
    etcdctl(`${await view(0n, url)} ${other} endpoint status --cluster --dial-timeout=50s`);
  const copy = await view(0n, (await healthyMember(t, 1n)).url);
  for (const other of [copy, await view(8n, url)]) {
    const { stderr, code } = await run(other);
    assert.match(stderr, /^Error: the endpoints belong to separate clusters/);
    assert.equal(code, 1);
  }
  assert.equal((await run(await view(0n, url))).code, 0);
  // Only the first request succeeds, at whichever endpoint it arrives.
  const reply = { header: { memberId: 1n }, members: [{ id: 1n, clientURLs: [url] }] };
  const once = played(ClusterService.memberList, reply, "timeout");
  const at = `${await member(t, once)} ${await member(t, once)}`;
  assert.equal((await etcdctl(`${at} endpoint status --cluster`)).code, 0);
});

test("doctor takes a gRPC proxy for no member, and asks for one", { skip }, async (t) => {
  const status = played(MaintenanceService.status, { header: { clusterId: 7n, memberId: 1n }, leader: 1n });
  const at = await member(t, status, played(ClusterService.memberList, { members: [{ name: "proxy" }] }));
  const { stdout, code } = await etcdctl(`${at} doctor -w json --dial-timeout=50s --command-timeout=50s`);
  const { findings } = JSON.parse(stdout) as { findings: { code: string }[] };
  assert.deepEqual([findings.map((finding) => finding.code), code], [["proxy-endpoint"], 4]);
});

test("snapshot restore warns that it ignores ETCDCTL_DATA_DIR", { skip }, async () => {
  const { stderr } = await etcdctl("snapshot restore", "", { env: { ETCDCTL_DATA_DIR: "a" } });
  assert.match(stderr, /unrecognized environment variable.*ETCDCTL_DATA_DIR/);
});

test("lease keep-alive exits with 0 only if a lease that it has renewed is revoked", { skip }, async (t) => {
  for (const [ttls, exitCode, message] of [
    [[60, 0], 0, /^$/],
    [[0], 2, /lease not found/],
    [[1], 2, /could not be renewed in time/],
  ] as const) {
    const open = (call: ServerCall): void => {
      for (const ttl of ttls) call.send(LeaseKeepAliveResponse.encode({ id: 7n, ttl }));
    };
    const method = { kind: "stream", clientStreams: true, open } as const;
    const at = await member(t, { path: LeaseService.leaseKeepAlive.path, method });
    const { stdout, stderr, code } = await etcdctl(`${at} --dial-timeout=50s lease keep-alive 7`);
    assert.match(stdout, /expired or revoked/);
    assert.match(stderr, message);
    assert.equal(code, exitCode);
  }
});

const denied: GrpcMethod = { kind: "unary", handle: (call) => call.fail(etcdError("PermissionDenied")) };

test("check perf fails if it cannot delete its keys", { skip }, async (t) => {
  const put = played(KVService.put, {});
  const at = await member(t, put, played(KVService.range, {}), { path: KVService.deleteRange.path, method: denied });
  const interruption = until(() => put.requests.length > 0);
  const { stdout, stderr, code } = await etcdctl(`${at} check perf`, "", { interruption });
  assert.match(stderr, /keys may be left under \/etcdctl-check-perf\//);
  assert.deepEqual([code, /^PASS$/m.test(stdout)], [1, false]);
});

test("an interrupted check perf fails, and --auto-defrag covers each endpoint", { skip }, async (t) => {
  const put = played(KVService.put, {});
  const defragments = [played(MaintenanceService.defragment, {}), played(MaintenanceService.defragment, {})];
  const others = [put, played(KVService.range, {}), played(KVService.deleteRange, {})];
  const at = await Promise.all(defragments.map((defragment) => member(t, defragment, ...others)));
  const interruption = until(() => put.requests.length > 0);
  const { stdout, stderr, code } = await etcdctl(`${at.join(" ")} check perf --auto-defrag`, "", { interruption });
  assert.match(stdout, /\nFAIL\n$/);
  assert.deepEqual([stderr, code], ["Error: the check was interrupted\n", 1]);
  assert.deepEqual(
    defragments.map(({ requests }) => requests.length),
    [1, 1],
  );
});

test("elect -l fails if the server cancels its read", { skip }, async (t) => {
  const canceled = etcdError("Canceled");
  assert.equal(canceled.code, GrpcCode.Canceled);
  const method: GrpcMethod = { kind: "unary", handle: (call) => call.fail(canceled) };
  const at = await member(t, played(LeaseService.leaseGrant, { ttl: 60 }), { path: KVService.range.path, method });
  const { stderr, code } = await etcdctl(`${at} elect -l office`);
  assert.match(stderr, /^Error: elect: observer lost/);
  assert.equal(code, 1);
});

test("user passwd fails for a user who cannot have a password", { skip }, async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  const run = (line: string) => etcdctl(`--endpoints=${etcd.clientUrl} ${line}`, "new\n");
  for (const line of ["user add root:old", "user add robot --no-password", "auth enable"]) await run(line);
  const refused = await run("--user=root:old user passwd robot --interactive=false");
  assert.match(refused.stderr, /^Error: no password was stored/);
  assert.deepEqual([refused.stdout, refused.code], ["", 1]);
  const changed = await run("--user=root:old user passwd root --interactive=false");
  assert.deepEqual(changed, { stdout: "Password updated\n", stderr: "", code: 0 });
});

test("user passwd does not advise deleting root, which authentication forbids", { skip }, async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  const run = (line: string) => etcdctl(`--endpoints=${etcd.clientUrl} ${line}`, "new\n");
  for (const line of ["user add root --no-password", "user add admin:pw", "user grant-role admin root", "auth enable"])
    await run(line);
  const { stderr, code } = await run("--user=admin:pw user passwd root --interactive=false");
  assert.match(stderr, /^Error: no password was stored.*\nHint: .*add another user/);
  assert.equal(code, 1);
});

test("backup run fails if the store refuses to remove expired snapshots, unless all are kept", { skip }, async (t) => {
  useTestCredentials();
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith("AWS_")));
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  const url = await new MockBucket({ intercept: ({ action }) => action === "delete" && [403, "AccessDenied"] }).serve(
    t,
  );
  const save = async (flag: string) => {
    await client.put("key", flag);
    return await etcdctl(`--endpoints=${etcd.clientUrl} --command-timeout=50s backup run ${url} ${flag}`, "", { env });
  };
  assert.equal((await save("--keep=1")).code, 0);
  const { stdout, stderr, code } = await save("--keep=1");
  assert.match(stderr, /^Error: the snapshot is saved, but expired ones were not removed: .*\nHint: .*--retention=0/m);
  assert.deepEqual([stdout.startsWith("Saved and verified"), code], [true, 1]);
  assert.equal((await save("--retention=0")).code, 0);
});

test("a command whose work is never resumed fails", () => {
  const script = `import { runProcess } from "./src/cli/etcdctl/etcdctl-process.ts"; runProcess([], () => new Promise(() => {}));`;
  const args = ["--input-type=module", "--eval", script];
  const { stderr, status } = spawnSync(process.execPath, args, { cwd: repository, encoding: "utf8" });
  assert.match(stderr, /^Error: the command stopped before it finished$/m);
  assert.equal(status, 1);
});

/** A Range method over these sorted keys, with two keys to a page. */
function pagedRange(keys: readonly string[]): GrpcMethod {
  return {
    kind: "unary",
    handle(call, message) {
      const { key, rangeEnd } = KVService.range.request.decode(message.slice());
      const found = keys.filter((each) => each >= utf8Text(key) && each < utf8Text(rangeEnd));
      const kvs = found.slice(0, 2).map((each) => ({ key: utf8(each) }));
      call.reply(KVService.range.response.encode({ header: { revision: 9 }, kvs, more: found.length > 2 }));
    },
  };
}

/** Mirrors p/b, p/d and p/f to q/, until the source refuses the watch. */
async function mirror(t: TestContext, destinationRange: GrpcMethod, flags = "") {
  const { path } = KVService.range;
  const open = (call: ServerCall): void => call.fail(etcdError("PermissionDenied"));
  const watch = { path: WatchService.watch.path, method: { kind: "stream", clientStreams: true, open } } as const;
  const source = await member(t, { path, method: pagedRange(["p/b", "p/d", "p/f"]) }, watch);
  const [put, del] = [played(KVService.put, {}), played(KVService.deleteRange, {})];
  const destination = address(await member(t, { path, method: destinationRange }, put, del));
  const { stderr } = await etcdctl(`${source} make-mirror --prefix=p/ --dest-prefix=q/ ${destination}${flags}`);
  const [written, deleted] = [put, del].map(({ requests }) => requests.map(({ key }) => utf8Text(key)).join(" "));
  return { stderr, written, deleted };
}

test("make-mirror refuses, deletes or keeps the keys that only the destination has", { skip }, async (t) => {
  const stale = pagedRange(["other", "q/a", "q/b", "q/e", "q/f", "q/g", "q/h", "r"]);
  const refused = await mirror(t, stale);
  assert.match(refused.stderr, /^Error: 4 key\(s\) are only in the destination, such as q\/a, q\/e, q\/g;/);
  assert.deepEqual([refused.written, refused.deleted], ["", ""]);
  for (const [range, flags, expected] of [
    [stale, " --dest-only-keys=delete", "q/a q/e q/g q/h"],
    [stale, " --dest-only-keys=keep", ""],
    [pagedRange(["other", "q/b", "q/f", "r"]), "", ""],
  ] as const) {
    const { written, deleted } = await mirror(t, range, flags);
    assert.deepEqual([written, deleted], ["q/b q/d q/f", expected], flags);
  }
});

test("make-mirror tells a user who may only write how to go on", { skip }, async (t) => {
  assert.match((await mirror(t, denied)).stderr, /permission denied\nHint: .*--dest-only-keys=keep/);
  assert.equal((await mirror(t, denied, " --dest-only-keys=keep")).written, "q/b q/d q/f");
});
