/**
 * The peer URLs of a real member and of ours give the same responses to the same requests, and a real member
 * understands our requests. Needs etcd and etcdctl in $ETCD_TS_REFERENCE (default $HOME/.cache/etcd-ts-reference).
 */
import assert from "node:assert/strict";
import { request } from "node:http";
import { after, before, describe, test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { LeaseInternalRequest } from "../../src/base/proto/generated/lease.ts";
import { LeaseKeepAliveRequest } from "../../src/base/proto/generated/rpc.ts";
import { MessageStreamEncoder } from "../../src/etcd/member/peer/format/message-stream.ts";
import { NodeDialer } from "../../src/etcd/member/peer/node-dialer.ts";
import { PeerRequests } from "../../src/etcd/member/peer/peer-requests.ts";
import { Message, MessageType } from "../../src/etcd/raft/types.ts";
import { type Kind, ProcessCluster } from "./process-cluster.ts";
import { etcdctl, eventually, missing } from "./reference.ts";

interface Answer {
  readonly status: number;
  readonly body: string;
  readonly headers: Record<string, string | string[] | undefined>;
}

function ask(
  url: string,
  method: string,
  path: string,
  headers: Record<string, string>,
  body: Uint8Array | string,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const length = body.length > 0 || method === "POST" ? { "Content-Length": String(Buffer.byteLength(body)) } : {};
    const sent = request(`${url}${path}`, { method, headers: { ...headers, ...length }, agent: false }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      // Real etcd aborts some responses.
      response.on("error", () => undefined);
      response.on("close", () =>
        resolve({
          status: response.statusCode!,
          body: Buffer.concat(chunks).toString("latin1"),
          headers: response.headers,
        }),
      );
    });
    sent.setTimeout(5000, () =>
      sent.destroy(
        new Error(
          `no answer to ${method} ${path} ${JSON.stringify(headers)} ${Buffer.from(body).toString("hex")} of ${url}`,
        ),
      ),
    );
    sent.on("error", reject);
    sent.end(body);
  });
}

const COMPARED_HEADERS = ["content-type", "x-etcd-cluster-id", "x-server-version", "allow", "x-content-type-options"];

describe("a peer URL", { skip: missing("etcd", "etcdctl"), timeout: 120_000 }, () => {
  const clusters = new Map<Kind, ProcessCluster>();
  const ids = new Map<Kind, { cluster: string; member: string }>();
  const dialer = new NodeDialer({ clock: new NodeClock(), dialTimeoutMs: 2000 });
  const requests = new PeerRequests({ dialer, clock: new NodeClock(), logger: SILENT_LOGGER, timeoutMs: 5000 });
  const urlOf = (kind: Kind): string => clusters.get(kind)!.members[0]!.address.peerUrl;

  before(async () => {
    for (const kind of ["real", "ours"] as const) {
      const cluster = await ProcessCluster.start([kind]);
      clusters.set(kind, cluster);
      const member = cluster.members[0]!;
      for (let i = 0; i < 5; i++) etcdctl(member.url, "put", "key", String(i));
      etcdctl(member.url, "compact", "3");
      const running = await requests.cluster([member.address.peerUrl]);
      ids.set(kind, { cluster: running!.clusterId.toString(16), member: member.id.toString(16) });
      await eventually("the storage version is set", () =>
        etcdctl(member.url, "endpoint", "status").includes("3.7.0") ? true : undefined,
      );
    }
  });
  after(async () => {
    dialer.close();
    for (const cluster of clusters.values()) await cluster.close();
  });

  test("of etcd-ts responds as one of etcd does", async () => {
    const answersOf = async (kind: Kind): Promise<string[]> => {
      const { cluster, member } = ids.get(kind)!;
      const peer = {
        "X-Server-From": "5",
        "X-Server-Version": "3.7.5",
        "X-Min-Cluster-Version": "3.0.0",
        "X-Etcd-Cluster-ID": cluster,
      };
      const other = { ...peer, "X-Etcd-Cluster-ID": "77" };
      const to = BigInt(`0x${member}`);
      const heartbeat = Message.encode({ type: MessageType.MsgHeartbeat, from: 5n, to, term: 1 });
      const list: [string, string, Record<string, string>, Uint8Array | string][] = [
        ["GET", "/members", {}, ""],
        ["POST", "/members", {}, ""],
        ["HEAD", "/members", {}, ""],
        ["GET", "/members/none", {}, ""],
        ["GET", "/version", {}, ""],
        ["POST", "/version", {}, ""],
        ["GET", "/downgrade/enabled", {}, ""],
        ["POST", "/downgrade/enabled", {}, ""],
        ["GET", "/members/hashkv", peer, '{"revision":0}'],
        ["GET", "/members/hashkv", {}, '{"revision":6}'],
        ["GET", "/members/hashkv", {}, '{"revision":2}'],
        ["GET", "/members/hashkv", {}, '{"revision":100}'],
        ["GET", "/members/hashkv", {}, "{"],
        ["GET", "/members/hashkv", other, "{}"],
        ["POST", "/members/hashkv", {}, "{}"],
        ["GET", "/members/promote/5", {}, ""],
        ["POST", "/members/promote/5", {}, ""],
        ["POST", "/members/promote/x", {}, ""],
        ["POST", `/members/promote/${to}`, {}, ""],
        ["GET", "/leases", {}, ""],
        ["POST", "/leases", {}, LeaseKeepAliveRequest.encode({ id: 9n })],
        ["POST", "/leases", {}, "\xff"],
        [
          "POST",
          "/leases/internal",
          {},
          LeaseInternalRequest.encode({ leaseTimeToLiveRequest: { id: 9n, keys: true } }),
        ],
        ["POST", "/leases/other", {}, ""],
        ["GET", "/raft", peer, ""],
        ["POST", "/raft", other, heartbeat],
        ["POST", "/raft", {}, heartbeat],
        ["POST", "/raft", { ...peer, "X-Server-Version": "2.1.0" }, heartbeat],
        ["POST", "/raft", { ...peer, "X-Min-Cluster-Version": "3.8.0" }, heartbeat],
        ["POST", "/raft", peer, "\xff\xff"],
        ["POST", "/raft", peer, heartbeat],
        ["GET", "/raft/snapshot", peer, ""],
        ["POST", "/raft/snapshot", other, ""],
        ["POST", "/raft/snapshot", peer, new Uint8Array(8).fill(255)],
        ["POST", "/raft/snapshot", peer, new MessageStreamEncoder().encode([Message.decode(heartbeat)])],
        ["POST", "/raft/stream/message/5", peer, ""],
        ["GET", "/raft/stream/message/5", other, ""],
        ["GET", "/raft/stream/message/5", peer, ""],
        ["GET", "/raft/stream/message/zz", peer, ""],
        ["GET", "/raft/stream/none/5", peer, ""],
        ["GET", "/raft/none", peer, ""],
        ["GET", "/", {}, ""],
        ["GET", "/health", {}, ""],
      ];
      const answers: string[] = [];
      for (const [method, path, headers, body] of list) {
        const answer = await ask(urlOf(kind), method, path, headers, body);
        const shown = COMPARED_HEADERS.map((name) => `${name}: ${String(answer.headers[name])}`).join(", ");
        const { members } = clusters.get(kind)!;
        const text = `${method} ${path} ${JSON.stringify(body)} -> ${answer.status} ${answer.body} (${shown})`;
        // Masks what differs between any two clusters.
        answers.push(
          [
            [members[0]!.address.peerUrl, "PEER"],
            [members[0]!.url, "CLIENT"],
            [String(to), "MEMBER"],
            [member, "MEMBER"],
            [cluster, "CLUSTER"],
          ].reduce(
            (out, [from, name]) => out.replaceAll(from!, name!),
            text.replace(/"\{\\"0\\".*?\}"/g, "").replace(/ \{"0":.*?\} ->/, " ->"),
          ),
        );
      }
      return answers;
    };
    const ours = await answersOf("ours");
    const real = await answersOf("real");
    const different = ours.flatMap((answer, i) => (answer === real[i] ? [] : [`ours: ${answer}`, `real: ${real[i]}`]));
    assert.equal(different.join("\n"), "");
  });

  for (const kind of ["real", "ours"] as const) {
    test(`of a member (${kind}) responds to our requests`, async () => {
      const urls = [urlOf(kind)];
      const { url } = clusters.get(kind)!.members[0]!;
      const running = await requests.cluster(urls);
      assert.deepEqual(
        running!.members.map((m) => [m.name, m.peerURLs, m.clientURLs]),
        [["m0", urls, [url]]],
      );
      assert.deepEqual(await requests.versions(urls), { server: "3.7.5", cluster: "3.7.0" });
      assert.equal(await requests.downgradeEnabled(urls), false);
      const hash = await requests.hashKv(urls, running!.clusterId, 6);
      assert.deepEqual([hash.revision, hash.hashRevision, hash.compactRevision], [6, 6, 3]);
      assert.match(etcdctl(url, "endpoint", "hashkv", "--rev", "6"), new RegExp(`\\b${hash.hash}\\b`));
      await assert.rejects(requests.hashKv(urls, running!.clusterId, 2), { kind: "Compacted" });
      await assert.rejects(requests.hashKv(urls, running!.clusterId, 50), { kind: "FutureRev" });
      await assert.rejects(requests.hashKv(urls, 1n, 2), { kind: "ClusterIDMismatch" });
      await assert.rejects(requests.renewLease(urls, 4n), { kind: "LeaseNotFound" });
      await assert.rejects(requests.leaseTimeToLive(urls, 4n, true), { kind: "LeaseNotFound" });
      await assert.rejects(requests.promoteMember(urls, 4n), { kind: "MemberNotFound" });
      await assert.rejects(requests.promoteMember(urls, running!.members[0]!.id), { kind: "MemberNotLearner" });
      const [, id] = /lease ([0-9a-f]+) granted/.exec(etcdctl(url, "lease", "grant", "100"))!;
      etcdctl(url, "put", "leased", "1", `--lease=${id}`);
      assert.equal(await requests.renewLease(urls, BigInt(`0x${id}`)), 100);
      assert.deepEqual(
        await requests.renewLeases(urls, [4n, BigInt(`0x${id}`)]),
        kind === "real" ? undefined : [0, 100],
      );
      const told = await requests.leaseTimeToLive(urls, BigInt(`0x${id}`), true);
      assert.deepEqual([told.grantedTTL, Buffer.from(told.keys).toString()], [100, "*\x06leased"]);
      assert.ok(told.ttl > 90 && told.ttl <= 100);
    });
  }
});
