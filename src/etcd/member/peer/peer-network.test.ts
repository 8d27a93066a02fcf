import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { after, test } from "node:test";
import { CLUSTER_ID, type PeerNode, startPeerNode } from "../../../../test/support/peer-node.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../../../../test/support/test-certificates.ts";
import { until } from "../../../../test/support/until.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { Entry, Message, MessageType } from "../../raft/types.ts";
import { MessageStreamEncoder } from "./format/message-stream.ts";
import { requestHeaders } from "./peer-headers.ts";
import { SNAPSHOT_PATH } from "./snapshot-body.ts";

const nodes: PeerNode[] = [];
after(async () => {
  for (const node of nodes) await node.close();
});

/** Counts the established streams of all members in a test. */
class StreamCounter implements Logger {
  established = 0;
  info(message: string): void {
    if (message === "established TCP streaming connection with remote peer") this.established++;
  }
  debug(): void {}
  warn(): void {}
  error(): void {}
  with(): Logger {
    return this;
  }
}
let streams = new StreamCounter();

async function pair(options: Parameters<typeof startPeerNode>[1] = {}): Promise<[PeerNode, PeerNode]> {
  streams = new StreamCounter();
  const a = await startPeerNode(1n, { ...options, logger: streams });
  const b = await startPeerNode(2n ** 63n + 2n, { ...options, logger: streams });
  nodes.push(a, b);
  return [a, b];
}

/** Waits until both streams in each direction are established, as logged by both of their ends. */
function connect(a: PeerNode, b: PeerNode): Promise<void> {
  a.network.addPeer(b.id, [b.url]);
  b.network.addPeer(a.id, [a.url]);
  return until(() => streams.established === 8, "all streams are there");
}

function app(from: PeerNode, to: PeerNode, index: number, bytes = 10): Message {
  const entries = [Entry.create({ term: 1, index: index + 1, data: new Uint8Array(bytes).fill(index) })];
  return Message.create({
    type: MessageType.MsgApp,
    from: from.id,
    to: to.id,
    term: 1,
    logTerm: 1,
    index,
    commit: index,
    entries,
  });
}

function heartbeat(from: PeerNode, to: PeerNode, commit: number): Message {
  return Message.create({ type: MessageType.MsgHeartbeat, from: from.id, to: to.id, term: 1, commit });
}

function sortedByWay(messages: readonly Message[]): { apps: Message[]; others: Message[] } {
  return {
    apps: messages.filter((m) => m.type === MessageType.MsgApp),
    others: messages.filter((m) => m.type !== MessageType.MsgApp),
  };
}

test("two members exchange messages both ways, in order on each stream", async () => {
  const [a, b] = await pair();
  await connect(a, b);
  const sent: Message[] = [];
  for (let i = 0; i < 500; i++) {
    const messages = [app(a, b, i, i % 50 === 0 ? 200_000 : 10), heartbeat(a, b, i)];
    sent.push(...messages);
    a.network.send(messages);
    if (i % 7 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  b.network.send([heartbeat(b, a, 7)]);
  await until(() => b.server.received.length === sent.length && a.server.received.length === 1, "all arrived");
  const expected = sortedByWay(sent);
  const received = sortedByWay(b.server.received);
  assert.deepEqual(received.others, expected.others);
  assert.deepEqual(
    received.apps.map((m) => m.index),
    expected.apps.map((m) => m.index),
  );
  for (const [i, message] of received.apps.entries()) assert.deepEqual({ ...message }, { ...expected.apps[i]! });
  const counters = a.network.metrics.of(b.id);
  assert.equal(counters.active, 1);
  assert.ok(counters.sentBytes > 2_000_000);
  assert.ok(b.network.metrics.of(a.id).receivedBytes > 2_000_000);
  assert.equal(counters.sentFailures, 0);
});

test("a member that the receiver does not know yet exchanges messages with it through POST requests", async () => {
  const [a, b] = await pair();
  a.network.addPeer(b.id, [b.url]);
  a.network.send([app(a, b, 4)]);
  await until(() => b.server.received.length === 1, "the message arrived");
  assert.deepEqual(b.server.received, [app(a, b, 4)]);
  // b has learned a's URL from the request.
  b.network.send([heartbeat(b, a, 1)]);
  await until(() => a.server.received.length === 1, "the answer arrived");
  assert.equal(b.network.activeSinceMs(a.id), undefined);
});

test("a lost connection is reported and re-established when the peer returns, and messages flow again", async () => {
  const [a, b] = await pair();
  await connect(a, b);
  assert.ok(!a.network.isCutOff(b.id));
  await b.close();
  await until(() => a.network.isCutOff(b.id), "cut off");
  await until(() => a.network.isRefusing(b.id) && a.server.unreachable.includes(b.id), "the refusal is reported");
  a.server.unreachable.length = 0;
  await until(() => a.network.activeSinceMs(b.id) === undefined, "inactive");
  assert.equal(a.network.metrics.of(b.id).active, 0);
  assert.ok(a.network.metrics.of(b.id).disconnected >= 1);
  a.network.send([app(a, b, 1)]);
  await until(() => a.server.unreachable.includes(b.id), "reported");

  // Restart b at the same address, with a new PeerNetwork.
  const again = await startPeerNode(b.id);
  nodes.push(again);
  a.network.updatePeer(b.id, ["http://127.0.0.1:9", again.url]);
  again.network.addPeer(a.id, [a.url]);
  await until(() => a.network.activeSinceMs(b.id) !== undefined, "active again, by the second URL");
  assert.ok(!a.network.isCutOff(b.id) && !a.network.isRefusing(b.id));
  await until(() => {
    a.network.send([heartbeat(a, b, 1)]);
    return again.server.received.length > 0;
  }, "messages arrive");
});

test("only the last stream that a peer requested while this member was frozen is opened", async () => {
  streams = new StreamCounter();
  const node = await startPeerNode(1n, { logger: streams });
  nodes.push(node);
  node.network.addPeer(5n, ["http://127.0.0.1:9"]);
  const request = [
    "GET /raft/stream/message/5 HTTP/1.1",
    "Host: a",
    "X-Server-From: 5",
    "X-Server-Version: 3.7.5",
    "X-Min-Cluster-Version: 3.0.0",
    `X-Etcd-Cluster-ID: ${CLUSTER_ID.toString(16)}`,
    "X-Raft-To: 1",
    "\r\n",
  ].join("\r\n");
  // Block the event loop until the child process has disconnected.
  const askAndLeave = `for (let i = 0; i < 5; i++) {
    const socket = require("net").connect(${node.port}, "127.0.0.1", () => socket.write(${JSON.stringify(request)}, () => socket.destroy()));
  }`;
  execFileSync(process.execPath, ["-e", askAndLeave]);
  const last = createConnection(node.port, "127.0.0.1", () => last.write(request));
  await once(last, "data");
  assert.equal(streams.established, 1);
  last.destroy();
});

test("a removed member learns of its removal from either stream and from POST requests", async () => {
  const [a, b] = await pair();
  b.server.removed.add(a.id);
  a.network.addPeer(b.id, [b.url]);
  await until(() => a.server.removals >= 2, "told by the streams");
  const before = a.server.removals;
  a.network.send([heartbeat(a, b, 1)]);
  await until(() => a.server.removals > before, "told by the pipeline");
  assert.deepEqual(b.server.received, []);
});

test("a member that forwards a removed member's proposal does not consider itself removed", async () => {
  const [a, b] = await pair();
  b.server.removed.add(5n);
  a.network.addPeer(b.id, [b.url]);
  a.network.send([Message.create({ type: MessageType.MsgProp, from: 5n, to: b.id, entries: [Entry.create({})] })]);
  await until(() => a.server.unreachable.length > 0, "refused");
  assert.deepEqual([a.server.removals, b.server.received], [0, []]);
});

for (const [reason, body] of Object.entries({
  "the message was for the member that was at this URL before":
    '{"message":"cannot process message to mismatch member"}',
  "it is that of a proxy": "RBAC: access denied",
})) {
  test(`a 403 does not stop the member if ${reason}`, async () => {
    const [a, b] = await pair();
    const successor = createHttpServer((_request, response) => {
      response.writeHead(403, { "Content-Type": "application/json" });
      response.end(body);
    });
    await new Promise<void>((resolve) => successor.listen(0, "127.0.0.1", resolve));
    try {
      a.network.addPeer(b.id, [`http://127.0.0.1:${(successor.address() as AddressInfo).port}`]);
      a.network.send([heartbeat(a, b, 1)]);
      await until(() => a.server.unreachable.length > 0, "refused");
      assert.equal(a.server.removals, 0);
    } finally {
      a.network.removePeer(b.id);
      successor.closeAllConnections();
      successor.close();
    }
  });
}

test("members of another cluster are not connected, and log etcd's error", async () => {
  const errors = new Map<string, unknown>();
  const logger: Logger = {
    ...SILENT_LOGGER,
    warn: (message, fields) => void errors.set(message, fields?.error),
    with: () => logger,
  };
  const a = await startPeerNode(1n, { logger });
  const b = await startPeerNode(2n, { clusterId: 99n });
  nodes.push(a, b);
  a.network.addPeer(b.id, [b.url]);
  b.network.addPeer(a.id, [a.url]);
  a.network.send([heartbeat(a, b, 1)]);
  await until(() => a.server.unreachable.length > 0, "refused");
  assert.equal(a.network.activeSinceMs(b.id), undefined);
  assert.deepEqual(b.server.received, []);
  const message = "request sent was ignored by remote peer due to cluster ID mismatch";
  await until(() => errors.has(message), "the stream is refused");
  assert.equal(errors.get(message), "cluster ID mismatch");
});

async function* chunks(count: number, bytes: number): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < count; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    yield new Uint8Array(bytes).fill(i);
  }
}

function snapshotMessage(from: PeerNode, to: PeerNode, index: number): Message {
  return Message.create({
    type: MessageType.MsgSnap,
    from: from.id,
    to: to.id,
    term: 3,
    snapshot: { data: new Uint8Array(5000).fill(7), metadata: { confState: undefined, index, term: 2 } },
  });
}

test("a snapshot arrives with its database, and its sender learns whether it was stored", async () => {
  const [a, b] = await pair();
  await connect(a, b);
  const message = snapshotMessage(a, b, 77);
  const stored = await a.network.sendSnapshot(message, { totalBytes: 40 * 100_000, chunks: chunks(40, 100_000) });
  assert.equal(stored, true);
  assert.deepEqual(b.server.received, [message]);
  const database = b.server.databases.get(77)!;
  assert.equal(database.length, 4_000_000);
  for (let i = 0; i < 40; i++) assert.ok(database.subarray(i * 100_000, (i + 1) * 100_000).every((byte) => byte === i));
  const sender = a.network.metrics.of(b.id);
  const receiver = b.network.metrics.of(a.id);
  assert.deepEqual([sender.snapshotsSent, sender.snapshotSendsInFlight, sender.snapshotSendSeconds.count], [1, 0, 1]);
  assert.deepEqual(
    [receiver.snapshotsReceived, receiver.snapshotReceivesInFlight, receiver.snapshotReceiveSeconds.count],
    [1, 0, 1],
  );

  b.server.refusal = new Error("disk full");
  assert.equal(await a.network.sendSnapshot(message, { totalBytes: 9, chunks: chunks(3, 3) }), false);
  assert.equal(b.server.received.length, 1);
  assert.equal(sender.snapshotSendFailures, 1);
  assert.equal(receiver.snapshotReceiveFailures, 1);
  await until(() => a.server.unreachable.includes(b.id), "reported");

  b.server.refusal = undefined;
  b.server.databases.clear();
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield* chunks(5, 100_000);
    throw new Error("the disk of the sender failed");
  }
  assert.equal(await a.network.sendSnapshot(message, { totalBytes: 9, chunks: broken() }), false);
  await until(() => receiver.snapshotReceivesInFlight === 0, "the receiver gave up");
  assert.equal(b.server.databases.size, 0);
  assert.equal(b.server.received.length, 1, "raft hears of no half database");
  assert.equal(await a.network.sendSnapshot({ ...message, to: 5n }, { totalBytes: 0, chunks: chunks(0, 0) }), false);
});

test("messages to a peer that reads nothing are dropped beyond a limit, and the sender continues", async () => {
  // Accepts connections, but never reads or responds.
  const deaf = createServer(() => undefined);
  await new Promise<void>((resolve) => deaf.listen(0, "127.0.0.1", resolve));
  const { port } = deaf.address() as { port: number };
  const a = await startPeerNode(1n);
  nodes.push(a);
  a.network.addPeer(2n, [`http://127.0.0.1:${port}`]);
  for (let i = 0; i < 500; i++)
    a.network.send([Message.create({ type: MessageType.MsgHeartbeat, from: 1n, to: 2n, term: 1 })]);
  assert.equal(a.server.unreachable.length, 0, "raft hears of it in a later turn");
  await until(() => a.server.unreachable.length > 0, "told");
  assert.ok(a.network.metrics.of(2n).sentFailures >= 400);
  a.network.stop();
  deaf.close();
});

test("members connect with TLS, and reject untrusted certificates", async () => {
  const material = { key: SERVER_KEY, cert: SERVER_CERTIFICATE, ca: CA_CERTIFICATE };
  const tls = { material: () => material, requestCert: true, rejectUnauthorized: true };
  const [a, b] = await pair({ tls, dial: () => material });
  await connect(a, b);
  a.network.send([app(a, b, 3)]);
  await until(() => b.server.received.length === 1, "the message arrived");
  const database = { totalBytes: 4_000_000, chunks: chunks(40, 100_000) };
  assert.equal(await a.network.sendSnapshot(snapshotMessage(a, b, 78), database), true);
  assert.equal(b.server.databases.get(78)?.length, 4_000_000);

  const [c, d] = await pair({ tls, dial: () => ({ ca: CA_CERTIFICATE }) });
  c.network.addPeer(d.id, [d.url]);
  d.network.addPeer(c.id, [c.url]);
  c.network.send([heartbeat(c, d, 1)]);
  await until(() => c.server.unreachable.length > 0, "refused");
  assert.deepEqual(d.server.received, []);
});

test("after stop(), nothing is sent, received or dialed", async () => {
  const [a, b] = await pair();
  await connect(a, b);
  a.network.stop();
  await until(() => b.network.activeSinceMs(a.id) === undefined, "the peer noticed");
  a.network.send([heartbeat(a, b, 1)]);
  a.network.addPeer(9n, ["http://127.0.0.1:9"]);
  b.network.send([heartbeat(b, a, 1)]);
  await until(() => b.server.unreachable.includes(a.id), "the peer was told");
  assert.deepEqual(a.server.received, []);
  assert.deepEqual(b.server.received, []);
});

test("a stopping member does not wait for the rest of an incoming snapshot", async () => {
  const [a, b] = await pair();
  await connect(a, b);
  const chunks = (async function* () {
    yield new Uint8Array(100_000);
    await new Promise(() => undefined);
  })();
  const delivered = a.network.sendSnapshot(snapshotMessage(a, b, 7), { totalBytes: 200_000, chunks });
  await until(() => b.network.metrics.of(a.id).snapshotReceivesInFlight === 1, "it is being received");
  b.network.stop();
  assert.equal(await delivered, false);
  await until(() => b.network.metrics.of(a.id).snapshotReceivesInFlight === 0, "it has ended");
});

test("a stopped member does not accept a snapshot whose message was still in flight", async () => {
  const [a, b] = await pair();
  const { port } = new URL(b.url);
  const socket = createConnection({ host: "127.0.0.1", port: Number(port) });
  const message = new MessageStreamEncoder().encode([snapshotMessage(a, b, 7)]);
  const head = [
    `POST ${SNAPSHOT_PATH} HTTP/1.1`,
    "host: b",
    `content-length: ${message.length}`,
    ...Object.entries(requestHeaders({ memberId: a.id, clusterId: CLUSTER_ID, peerUrls: [a.url] })).map(
      ([name, value]) => `${name}: ${value}`,
    ),
  ];
  socket.write(`${head.join("\r\n")}\r\n\r\n`);
  await until(() => {
    b.network.send([heartbeat(b, a, 1)]);
    return a.server.received.length > 0;
  }, "its sender is known");
  b.network.stop();
  socket.on("error", () => undefined).end(message);
  await once(socket.resume(), "close");
  assert.equal(b.server.databases.size, 0);
});

test("a removed member still receives the last messages sent to it, which commit its removal", async () => {
  const [a, b] = await pair();
  await connect(a, b);
  for (const index of [4, 5]) a.network.send([app(a, b, index), heartbeat(a, b, index)]);
  a.network.removePeer(b.id);
  await until(() => b.server.received.length === 4, "it heard of all");
});
