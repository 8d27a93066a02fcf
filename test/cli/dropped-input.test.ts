/** `etcdctl` uses all of its input, or refuses it before it sends a request (ADR 0071). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8Text } from "../../src/base/bytes.ts";
import {
  AuthService,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
} from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { etcdctl, member, played } from "../support/played-member.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

test("surplus arguments and flags are refused before any request", { skip }, async (t) => {
  const methods = [
    played(KVService.put, {}),
    played(KVService.range, {}),
    played(MaintenanceService.defragment, {}),
    played(ClusterService.memberAdd, {}),
    played(AuthService.userAdd, {}),
    played(AuthService.roleGrantPermission, {}),
  ];
  const at = await member(t, ...methods);
  for (const [line, exitCode, message] of [
    ["put k one two", 128, /takes at most 2, but got 3/],
    ["defrag other-host:2379", 128, /takes none/],
    ["watch -i k", 128, /from its input lines/],
    ["watch -i --prefix", 128, /from its input lines/],
    ["member add m --peer-urls=http://a:1 --peer-urls=http://b:1", 1, /--peer-urls is given twice/],
    ["make-mirror --prefix=a --prefix=b", 1, /--prefix is given twice/],
    ["user add u --no-password --new-user-password=p", 128, /choose one/],
    // Two spaces make an empty key.
    ["role grant-permission r read  z --prefix", 128, /endkey argument with an empty key/],
    ["get k --wal-dir=wal", 128, /--wal-dir needs --from/],
    ["get k --backup-url=file:///backup", 128, /give it with --from/],
    ["export k --backup-url=file:///backup", 128, /give it with --from/],
    ["du --backup-url=file:///backup", 128, /give it with --from/],
    ["diff k --from=a.db --from=b.db", 1, /--from is given twice/],
    ["put k v --user=u:p --auth-jwt-token=t", 128, /choose one/],
    ["endpoint --cluster", 1, /needs a subcommand/],
    ["undelete k --history=1a2b --yes", 128, /--history needs --from/],
  ] as const) {
    const { stderr, code } = await etcdctl(`${at} ${line}`);
    assert.match(stderr, message, line);
    assert.equal(code, exitCode, line);
  }
  assert.deepEqual(
    methods.flatMap(({ requests }): object[] => requests),
    [],
  );
});

test("txn sends nothing if it would drop a part of its input", { skip }, async (t) => {
  const txn = played(KVService.txn, {});
  const at = await member(t, txn);
  for (const [stdin, message] of [
    ['\nput "k" "{"a":1}"\n\n\n', /invalid syntax\nHint: .*quote/],
    ['\nput k "one\ntwo"\n\n\n', /invalid syntax\nHint: .*line break/],
    ["\nput k one two\n\n\n", /takes at most 2/],
    ["\nput a 1\n\n\nput b 2\n", /goes on after the requests for failure/],
    [`\nput a 1\n${"\n".repeat(10_000)}put b 2\n`, /goes on after the requests for failure/],
    ["\n\nput a 1\n\n", /no comparison that could fail/],
    ["\nput a 1\n\nput b 2\n\n", /no comparison that could fail/],
    [`\nput k\n${"put other value\n".repeat(1000)}\n\n`, /put command needs/],
  ] as const) {
    const { stderr, code } = await etcdctl(`${at} txn`, stdin);
    assert.match(stderr, message, stdin);
    assert.notEqual(code, 0);
  }
  assert.equal(txn.requests.length, 0);
});

test("txn takes trailing empty lines, and a pipe that stays open", { skip }, async (t) => {
  const txn = played(KVService.txn, {});
  const at = await member(t, txn);
  const stdin = `mod("k") > "0"\n\n\nput k '{"a": 1}'\n\n \r\n\n`;
  for (const keepsStdinOpen of [false, true])
    assert.equal((await etcdctl(`${at} txn`, stdin, { keepsStdinOpen })).code, 0);
  assert.deepEqual(
    txn.requests.map(({ failure }) => utf8Text(failure[0]!.requestPut!.value)),
    ['{"a": 1}', '{"a": 1}'],
  );
});

test("a star in a key is explained when it is granted, or when nothing is found", { skip }, async (t) => {
  const grant = played(AuthService.roleGrantPermission, {});
  const at = await member(t, grant, played(KVService.range, {}, { count: 1 }), played(KVService.deleteRange, {}));
  for (const line of ["role grant-permission r read /shop/*", "get /shop/*", "del /shop/*"]) {
    const { stderr, code } = await etcdctl(`${at} ${line}`);
    assert.match(stderr, /not a wildcard.*--prefix/, line);
    assert.equal(code, 0);
  }
  assert.equal(utf8Text(grant.requests[0]!.perm!.key), "/shop/*");
  assert.equal((await etcdctl(`${at} get /dns/*`)).stderr, "");
});

test("an invalid environment variable is reported", { skip }, async (t) => {
  const at = await member(t, played(KVService.range, {}));
  const { stderr, code } = await etcdctl(`${at} get k`, "", { env: { ETCDCTL_KEEPALIVE_TIMEOUT: "30" } });
  assert.deepEqual([stderr, code], ["Hint: ETCDCTL_KEEPALIVE_TIMEOUT is invalid, so --keepalive-timeout is 6s.\n", 0]);
});

test("ETCDCTL_API is reported unless it selects version 3", { skip }, async (t) => {
  const at = await member(t, played(KVService.range, {}));
  const { stderr, code } = await etcdctl(`${at} get k`, "", { env: { ETCDCTL_API: "2" } });
  assert.match(stderr, /unrecognized environment variable.*ETCDCTL_API/);
  assert.equal(code, 0);
});

test("a token on the command line overrides ETCDCTL_USER", { skip }, async (t) => {
  const at = await member(t, played(KVService.range, {}));
  assert.equal((await etcdctl(`${at} get k --auth-jwt-token=t`, "", { env: { ETCDCTL_USER: "u:p" } })).code, 0);
});

test("a given --command-timeout ends the calls that otherwise wait forever", { skip }, async (t) => {
  const { userList } = AuthService;
  const unary = [userList, AuthService.roleAdd, LeaseService.leaseLeases, LeaseService.leaseTimeToLive, KVService.txn];
  const silent = await member(
    t,
    ...unary.map(({ path }) => ({ path, method: { kind: "unary", handle: () => undefined } }) as const),
    { path: LeaseService.leaseKeepAlive.path, method: { kind: "stream", clientStreams: true, open: () => undefined } },
  );
  const lines = ["user list", "role add r", "lease list", "lease timetolive 7", "lease keep-alive --once 7", "txn"];
  await Promise.all(
    lines.map(async (line) => {
      const { stderr } = await etcdctl(`${silent} ${line} --command-timeout=300ms`, "\nput k v\n");
      assert.match(stderr, /^Error: .*deadline exceeded/m, line);
    }),
  );
  assert.equal((await etcdctl(`${await member(t, played(userList, {}))} user list --command-timeout=0`)).code, 0);
});

test("lock says if it has taken a flag from among the words of its command", { skip }, async () => {
  await using etcd = await startEtcd();
  for (const [line, printed, message] of [
    ["door echo a --hex b", "a b\n", /^Hint: etcdctl has taken a flag/],
    ["--hex door echo a -- --hex --", "a --hex --\n", /^$/],
  ] as const) {
    const { stdout, stderr, code } = await etcdctl(`--endpoints=${etcd.clientUrl} lock ${line}`);
    assert.match(stderr, message);
    assert.deepEqual([stdout, code], [printed, 0]);
  }
});

test("lock --ttl=0 asks for a lease of a minute, as etcd's etcdctl does", { skip }, async (t) => {
  const grant = played(LeaseService.leaseGrant, {});
  await etcdctl(`${await member(t, grant)} lock --ttl=0 door`);
  assert.equal(grant.requests[0]!.ttl, 60);
});

test("lock leaves its input to the script that runs it", { skip }, async () => {
  await using etcd = await startEtcd();
  const { stdout, code } = await etcdctl(`--endpoints=${etcd.clientUrl} lock door cat`, "the next job\n");
  assert.deepEqual([stdout, code], ["", 0]);
});

test("make-mirror keeps its source within one cluster, and refuses a future revision", { skip }, async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const key of ["/app/staging/x", "/app/stale"]) await client.put(key, "v");
  const line = `--endpoints=${etcd.clientUrl} make-mirror --prefix=/app/staging/ --dest-prefix=/app/ ${etcd.clientUrl}`;
  assert.match((await etcdctl(line)).stderr, /1 key\(s\) are only in the destination, such as \/app\/stale;/);
  assert.match((await etcdctl(`${line} --rev=5`)).stderr, /--rev 5 is in the future: the source is at revision 3/);

  const interruption = until(async () => (await client.count("/app/x")) === 1, "the copy", 60_000);
  await etcdctl(`${line} --dest-only-keys=delete`, "", { interruption });
  assert.deepEqual(
    await Promise.all(["/app/staging/x", "/app/stale", "/app/x"].map((key) => client.count(key))),
    [1, 0, 1],
  );
});
