/**
 * The requests that `etcdctl` sends, where its output does not show them, and how it handles responses that a healthy
 * one-member cluster never gives.
 */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, openSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { type EtcdErrorName, etcdError } from "../../src/base/errors/etcd-error.ts";
import type { Event } from "../../src/base/proto/generated/kv.ts";
import {
  AlarmAction,
  AlarmType,
  AuthService,
  ClusterService,
  KVService,
  LeaseKeepAliveResponse,
  LeaseService,
  MaintenanceService,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../src/base/proto/generated/rpc.ts";
import type { Init } from "../../src/base/proto/message-codec.ts";
import type { GrpcMethod, ServerCall } from "../../src/wire/grpc/server-call.ts";
import { etcdctl, member, played } from "../support/played-member.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

/**
 * A fake watch that is created, sends these changes in one message each, and then fails with a leader or permission
 * error.
 */
function playedWatch(end: EtcdErrorName, messages: readonly Init<Event>[][] = []) {
  const requests: WatchRequest[] = [];
  const method: GrpcMethod = {
    kind: "stream",
    clientStreams: true,
    open(call) {
      call.onMessage = (message) => {
        // A second stream is already a failure, and must not lead to further ones.
        const isFirst = requests.push(WatchRequest.decode(message.slice())) === 1;
        call.send(WatchResponse.encode({ created: true }));
        for (const events of messages) call.send(WatchResponse.encode({ events }));
        call.fail(etcdError(isFirst ? end : "PermissionDenied"));
      };
    },
  };
  return { path: WatchService.watch.path, method, requests };
}

const header = { revision: 5 };

test("txn rejects a bad escape with etcd's message", { skip }, async (t) => {
  const { stderr, code } = await etcdctl(`${await member(t)} txn`, '\nput "C:\\dir" x\n\n\n');
  assert.match(stderr, /^Error: invalid syntax\nHint: .* for a backslash/);
  assert.equal(code, 3);
});

test("a transaction with an unknown outcome is retried only if both branches are read-only", { skip }, async (t) => {
  for (const [stdin, times] of [
    ["\nget a\n\nget b\n\n", 2],
    ["\nput a 1\n\nget b\n\n", 1],
    ["\nget a\n\ndel b\n\n", 1],
  ] as const) {
    const txn = played(KVService.txn, "timeout", { header });
    await etcdctl(`${await member(t, txn)} txn`, `mod("a") > "0"\n${stdin}`);
    assert.equal(txn.requests.length, times, stdin);
  }
});

test("a password may contain colons, and a user can be added without a password", { skip }, async (t) => {
  const [login, add] = [played(AuthService.authenticate, { token: "t" }), played(AuthService.userAdd, {})];
  const at = await member(t, login, add);
  await etcdctl(`${at} --user=root:a:b user add ann:c:d`);
  await etcdctl(`${at} user add ben --no-password`);
  const users = [...login.requests, ...add.requests].map(({ name, password }) => `${name} ${password}`);
  assert.deepEqual(users, ["root a:b", "ann c:d", "ben "]);
  assert.deepEqual([add.requests[0]!.options?.noPassword, add.requests[1]!.options?.noPassword], [false, true]);
});

test("compaction --physical sets the physical flag, and member list is linearizable", { skip }, async (t) => {
  const [compact, list] = [played(KVService.compact, { header }), played(ClusterService.memberList, { header })];
  const at = await member(t, compact, list);
  await etcdctl(`${at} compaction 3 --physical`);
  await etcdctl(`${at} member list`);
  assert.deepEqual([compact.requests[0]?.physical, list.requests[0]?.linearizable], [true, true]);
});

const ALARMS = [
  { memberID: 1n, alarm: AlarmType.NOSPACE },
  { memberID: 2n, alarm: AlarmType.CORRUPT },
];

test("endpoint health reads through the leader, and fails for alarms", { skip }, async (t) => {
  const range = played(KVService.range, { header });
  const at = await member(t, range, played(MaintenanceService.alarm, { alarms: ALARMS }));
  const { stderr, code } = await etcdctl(`${at} endpoint health`);
  assert.match(stderr, /is unhealthy: .*Active Alarm\(s\): NOSPACE CORRUPT/);
  assert.deepEqual([code, range.requests[0]?.serializable], [1, false]);
});

test("alarm disarm clears every alarm of every member", { skip }, async (t) => {
  const alarm = played(MaintenanceService.alarm, { alarms: ALARMS }, {});
  await etcdctl(`${await member(t, alarm)} alarm disarm`);
  assert.deepEqual(
    alarm.requests.slice(1).map((request) => ({ ...request })),
    ALARMS.map((each) => ({ action: AlarmAction.DEACTIVATE, ...each })),
  );
});

test("move-leader looks for the leader among its endpoints", { skip }, async (t) => {
  const status = (memberId: bigint) => played(MaintenanceService.status, { header: { memberId }, leader: 2n });
  const move = played(MaintenanceService.moveLeader, {});
  const { code } = await etcdctl(`${await member(t, status(1n))} ${await member(t, status(2n), move)} move-leader a`);
  assert.deepEqual([code, move.requests[0]?.targetID], [0, 10n]);
});

test("lock runs its program with the revision at which it acquired the lock, and not if its key is gone by then", {
  skip,
}, async (t) => {
  const kv = { key: utf8("door/1"), createRevision: 2 };
  const behindAnother = { header, succeeded: true, responses: [{}, { responseRange: { kvs: [kv] } }] };
  for (const [own, expected] of [
    [[{ ...kv, createRevision: header.revision }], { stdout: "9\n", stderr: "", code: 0 }],
    [
      [],
      {
        stdout: "",
        stderr:
          "Error: mutex: session is expired\nHint: the lease of the lock ended while it waited. Try again, with a longer --ttl.\n",
        code: 1,
      },
    ],
  ] as const) {
    const at = await member(
      t,
      played(LeaseService.leaseGrant, { id: 7n, ttl: 60 }),
      // The transaction that joins the queue is safe to retry.
      played(KVService.txn, "timeout", behindAnother),
      played(KVService.range, { header }, { header: { revision: 9 }, kvs: [...own] }),
      played(KVService.deleteRange, { header, deleted: 1 }),
    );
    assert.deepEqual(await etcdctl(`${at} lock door printenv ETCD_LOCK_REV`), expected);
  }
});

test("lock and elect print nothing while another client is ahead in the queue", { skip }, async (t) => {
  const kvs = [{ key: utf8("door/1"), createRevision: 2 }];
  for (const command of ["lock door", "elect door me"]) {
    const at = await member(
      t,
      played(LeaseService.leaseGrant, { id: 7n, ttl: 60 }),
      played(KVService.txn, { header, succeeded: true, responses: [{}, { responseRange: { kvs } }] }),
      played(KVService.range, { header, kvs }),
    );
    // The command stops waiting here, because this member serves no watches.
    const { stdout, stderr } = await etcdctl(`${at} ${command}`);
    assert.equal(stdout, "");
    assert.match(stderr, /Unimplemented.*Watch/);
  }
});

test("make-mirror copies all pages at one revision", { skip }, async (t) => {
  const page = (key: string, more: boolean) => ({ header: { revision: 9 }, kvs: [{ key: utf8(key) }], more });
  const range = played(KVService.range, { header }, page("a", true), page("b", false));
  const destination = (await member(t, played(KVService.put, {}))).replace("--endpoints=", "");
  await etcdctl(`${await member(t, range)} make-mirror --dest-only-keys=keep ${destination}`);
  assert.deepEqual(
    range.requests.slice(1).map(({ revision }) => revision),
    [5, 5],
  );
});

test("make-mirror writes each revision in its own transaction, and resumes reading when the destination has caught up", {
  skip,
}, async (t) => {
  const value = new Uint8Array(300_000);
  const change = (modRevision: number) => ({ kv: { key: utf8("k"), value, modRevision } });
  const messages = Array.from({ length: 30 }, (_, i) => [change(2 * i + 2), change(2 * i + 3)]);
  const [watch, txn] = [playedWatch("PermissionDenied", messages), played(KVService.txn, {})];
  const destination = (await member(t, txn)).replace("--endpoints=", "");
  const range = played(KVService.range, { header: { revision: 61 } });
  await etcdctl(`${await member(t, watch, range)} make-mirror --rev=2 ${destination}`);
  assert.deepEqual([watch.requests[0]?.createRequest?.startRevision, txn.requests.length], [2, 60]);
});

test("watch requests progress when told to, and exits when there is no leader", { skip }, async (t) => {
  const watch = playedWatch("NoLeader");
  const { stderr } = await etcdctl(`${await member(t, watch)} watch k --progress-notify`);
  assert.match(stderr, /no leader/);
  assert.equal(watch.requests[0]?.createRequest?.progressNotify, true);
});

test("lock does not report a lock whose key was deleted immediately", { skip }, async (t) => {
  const at = await member(
    t,
    played(LeaseService.leaseGrant, { id: 7n, ttl: 60 }),
    played(KVService.txn, { header, succeeded: true }),
    played(KVService.range, { header }),
  );
  assert.deepEqual(await etcdctl(`${at} lock door`), { stdout: "", stderr: "Error: lock lost on init\n", code: 1 });
});

test("elect exits with an error when its lease is gone", { skip }, async (t) => {
  const open = (call: ServerCall): void => void call.send(LeaseKeepAliveResponse.encode({ id: 7n, ttl: 0 }));
  const at = await member(
    t,
    { path: LeaseService.leaseKeepAlive.path, method: { kind: "stream", clientStreams: true, open } },
    played(LeaseService.leaseGrant, { id: 7n, ttl: 60 }),
    played(KVService.txn, { header, succeeded: true }),
    played(KVService.range, { header }),
  );
  const { stderr, code } = await etcdctl(`${at} elect office me`);
  assert.deepEqual([stderr, code], ["Error: elect: session expired\n", 1]);
});

/** Runs etcdctl until the test ends, without reading its stdout. */
function unread(t: TestContext, line: string) {
  const program = [join(repository, "dist/cli/etcdctl.js"), ...line.split(" ")];
  const child = spawn(process.execPath, program, { env: {}, timeout: 30_000, killSignal: "SIGKILL" });
  t.after(() => child.kill("SIGKILL"));
  return child;
}

test("lease keep-alive keeps renewing while its output is not read, and buffers a bounded number of lines", {
  skip,
}, async (t) => {
  const replies = 60_000;
  const renewed = Promise.withResolvers<void>();
  const open = (call: ServerCall): void => {
    call.onMessage = () => {
      call.onMessage = () => {
        renewed.resolve();
        call.send(LeaseKeepAliveResponse.encode({ id: 7n, ttl: 0 }));
      };
      // Sends as many responses as days of renewals would produce. The last TTL makes a renewal due within a second.
      for (let i = 1; i <= replies; i++)
        call.send(LeaseKeepAliveResponse.encode({ id: 7n, ttl: i < replies ? 60 : 3 }));
    };
  };
  const method = { kind: "stream", clientStreams: true, open } as const;
  const at = await member(t, { path: LeaseService.leaseKeepAlive.path, method });
  const child = unread(t, `${at} lease keep-alive 7`);
  await Promise.race([renewed.promise, once(child, "exit").then(() => assert.fail("no second renewal"))]);
  const lines = (await text(child.stdout)).trimEnd().split("\n");
  assert.equal(lines.pop(), "lease 0000000000000007 expired or revoked.");
  assert.deepEqual(new Set(lines), new Set(["lease 0000000000000007 keepalived with TTL(60)"]));
});

for (const command of ["lock door", "elect office me"])
  test(`${command} keeps its lease while its output is not read`, { skip }, async (t) => {
    const renewed = Promise.withResolvers<void>();
    // Larger than a pipe's buffer.
    const own = { key: utf8("key"), value: new Uint8Array(2 << 20), createRevision: header.revision };
    let isPrinting = false;
    const open = (call: ServerCall): void => {
      let renewals = 0;
      call.onMessage = () => {
        // The first renewal may have been sent before the printing began.
        if (isPrinting && ++renewals === 2) renewed.resolve();
        call.send(LeaseKeepAliveResponse.encode({ id: 7n, ttl: 3 }));
      };
    };
    const at = await member(
      t,
      { path: LeaseService.leaseKeepAlive.path, method: { kind: "stream", clientStreams: true, open } },
      played(LeaseService.leaseGrant, { id: 7n, ttl: 60 }),
      played(KVService.txn, {
        header,
        succeeded: true,
        responses: [{}, { responseRange: { kvs: [{ createRevision: 2 }] } }],
      }),
      // The earlier waiter's key is gone.
      played(KVService.range, { header }, { header, kvs: [own] }),
    );
    const child = unread(t, `${at} ${command}`);
    await once(child.stdout, "readable");
    assert.ok(child.stdout.readableLength > 0);
    isPrinting = true;
    await Promise.race([renewed.promise, once(child, "exit").then(() => assert.fail("no renewal"))]);
  });

test("make-mirror keeps mirroring while its output is not read", { skip }, async (t) => {
  // A named pipe that another writer has filled. Node's own pipes are sockets, which accept a few more short lines.
  const folder = scratchFolder(t);
  const pipe = join(folder, "stdout");
  assert.equal(spawnSync("mkfifo", [pipe]).status, 0);
  const fd = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK);
  writeSync(fd, new Uint8Array(2 << 20));
  // Makes half a minute pass at once, and prints to stderr when a report was made.
  const preload = `import { writeSync } from "node:fs";
    const wait = setTimeout;
    const report = (callback) => wait(() => (callback(), writeSync(2, ".")), 10);
    globalThis.setTimeout = (callback, ms) => (ms > 25_000 ? report(callback) : wait(callback, ms));`;
  const watched = Promise.withResolvers<ServerCall>();
  const open = (call: ServerCall): void => {
    call.send(WatchResponse.encode({ created: true }));
    watched.resolve(call);
  };
  const source = await member(t, played(KVService.range, { header: { revision: 1 } }), {
    path: WatchService.watch.path,
    method: { kind: "stream", clientStreams: true, open },
  });
  const txn = played(KVService.txn, {});
  const destination = (await member(t, txn)).replace("--endpoints=", "");
  const program = [
    `--import=data:text/javascript,${encodeURIComponent(preload)}`,
    join(repository, "dist/cli/etcdctl.js"),
  ];
  const stdout = openSync(pipe, "w");
  const child = spawn(process.execPath, [...program, source, "make-mirror", "--rev=2", destination], {
    stdio: ["ignore", stdout, "pipe"],
  });
  closeSync(stdout);
  t.after(() => child.kill("SIGKILL"));
  let reports = "";
  child.stderr!.on("data", (dots) => (reports += dots));
  await until(() => reports.length >= 5);
  (await watched.promise).send(WatchResponse.encode({ events: [{ kv: { key: utf8("k"), modRevision: 2 } }] }));
  await until(() => txn.requests.length === 1);
  let printed = "";
  const reader = new Socket({ fd });
  t.after(() => reader.destroy());
  reader.on("data", (chunk) => (printed += String(chunk).replaceAll("\0", "")));
  await until(() => printed.endsWith("1\n"));
  assert.match(printed, /^(0\n){5,}(1\n)+$/);
});

test("lease keep-alive rejects an output format that it does not support, as other commands do", {
  skip,
}, async (t) => {
  const open = (call: ServerCall): void => void call.send(LeaseKeepAliveResponse.encode({ id: 7n, ttl: 60 }));
  const method = { kind: "stream", clientStreams: true, open } as const;
  const at = await member(t, { path: LeaseService.leaseKeepAlive.path, method });
  const { stderr, code } = await etcdctl(`${at} lease keep-alive 7 -w table`);
  assert.deepEqual([stderr, code], ["Error: table not supported as output format\n", 4]);
});
