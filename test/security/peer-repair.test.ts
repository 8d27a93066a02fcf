/** Who gets the database at the peer port, and how a member of a protected cluster still repairs itself from a peer. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { EtcdClient } from "../../src/client/index.ts";
import type { ServerConfig, TlsConfig } from "../../src/etcd/member/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { requestDatabase } from "../../src/etcd/member/peer/database-request.ts";
import { DatabaseTickets } from "../../src/etcd/member/peer/database-tickets.ts";
import { NodeDialer } from "../../src/etcd/member/peer/node-dialer.ts";
import type { PeerNetwork } from "../../src/etcd/member/peer/peer-network.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { recordingLogger } from "../support/collected-log.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const timeout = 180_000;
const folder = scratchFolder();
const [clients, peers] = [new CertificateAuthority("clients"), new CertificateAuthority("peers")];
let files = 0;

function write(text: string): string {
  writeFileSync(join(folder, String(++files)), text);
  return join(folder, String(files));
}

function tlsOf(authority: CertificateAuthority): TlsConfig {
  const { cert, key } = authority.issue({ commonName: "member" });
  const paths = { certFile: write(cert), keyFile: write(key), trustedCaFile: write(authority.cert) };
  return { ...DEFAULT_SERVER_CONFIG.clientTls, ...paths, clientCertAuth: true };
}

const clientTls = tlsOf(clients);
const LOGIN = { joinUser: "root", joinPasswordFile: write("secret") };
const CASES: readonly (readonly [what: string, config: Partial<ServerConfig>, users: boolean])[] = [
  ["users, and a CA for peers alone", { clientTls, peerTls: tlsOf(peers) }, true],
  ["users, one CA, and a list of peers", { clientTls, peerTls: { ...clientTls, allowedCNs: ["member"] } }, true],
  ["no users, and one CA, as under kubeadm", { clientTls, peerTls: clientTls }, false],
  ["users, and one CA", { clientTls, peerTls: clientTls }, true],
  ["users, and no TLS", {}, true],
  ["client certificates, and peers without TLS", { clientTls }, false],
  ["users, a login, and a peer that cannot dial back", LOGIN, true],
];

function networkOf(server: NonNullable<LocalCluster["members"][number]["server"]>): PeerNetwork {
  return server.running.member.peers as PeerNetwork;
}

describe("a protected cluster", { concurrency: 3 }, () => {
  for (const [what, config, hasUsers] of CASES) {
    const hasQuorum = config === LOGIN;
    test(`with ${what}, a member repairs itself ${hasQuorum ? "through the client port" : "without a quorum"}`, {
      timeout,
    }, async (t) => {
      const lines: string[] = [];
      const logger = recordingLogger((message, fields) => void lines.push(`${message} ${fields?.method as string}`));
      const shortLog = { autoMaintenance: true, snapshotCount: 10, walSegmentBytes: 64 * 1024, bcryptCost: 4 };
      const cluster = await LocalCluster.start(3, { ...shortLog, ...config }, logger);
      t.after(() => cluster.close());
      const member = cluster.members[0]!;
      const { cert, key } = clients.issue();
      const options = {
        ...{ endpoints: member.clientUrl, timeoutMs: timeout },
        tls: config.clientTls && { ca: clients.cert, cert, key },
      };
      {
        await using client = new EtcdClient(options);
        await client.put("key", "value");
        // Without its first segment, the WAL cannot rebuild the database.
        const { wal } = member.server!.running.member.stored;
        const first = wal.durableSegments[0]!.path;
        while (wal.durableSegments[0]!.path === first) await client.put("other", "x".repeat(10_000));
        for (let i = 0; i < 20; i++) await client.put("other", "x");
        rmSync(first);
        if (hasUsers) {
          await client.auth.addUser("root", "secret");
          await client.auth.grantRole("root", "root");
          await client.auth.enable();
        }
      }
      // The other members' requests for a ticket fail, as behind a Service that forwards only to ready pods.
      if (hasQuorum)
        for (const { server } of cluster.members)
          t.mock.method(networkOf(server!), "isTicketGenuine", async () => false);
      else await cluster.stopMember(2);
      await cluster.stopMember(0);
      rmSync(join(member.dataDir, "member/snap/db"));
      await cluster.startMember(0);
      await using client = new EtcdClient({
        ...options,
        auth: hasUsers ? { username: "root", password: "secret" } : undefined,
      });
      assert.equal((await client.get("key"))?.value, "value");
      assert.ok(lines.includes("repaired this member peer"));
      assert.equal(
        lines.some((line) => line.startsWith("sending the database to a member")),
        !hasQuorum,
      );
    });
  }
});

test("a caller gets nothing for a ticket that the member whose ID it gives has not issued", { timeout }, async (t) => {
  const cluster = await LocalCluster.start(3, { bcryptCost: 4 });
  t.after(() => cluster.close());
  await using client = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl, timeoutMs: timeout });
  const [source, claimed] = cluster.members.map(({ server }) => server!.running.member);
  const clock = new NodeClock();
  const dialer = new NodeDialer({ clock, dialTimeoutMs: timeout });
  t.after(() => dialer.close());
  const request = () =>
    requestDatabase({
      ...{ dialer, clock, timeoutMs: timeout, tickets: new DatabaseTickets() },
      local: { clusterId: claimed!.clusterId, memberId: claimed!.memberId, peerUrls: [] },
      source: source!.state.cluster.member(source!.memberId)!,
    });
  // Without users, the same request succeeds.
  for await (const _ of (await request())!.chunks());
  await client.auth.addUser("root", "secret");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  assert.equal(await request(), undefined);
  await cluster.stopMember(1);
  assert.equal(await request(), undefined);
});
