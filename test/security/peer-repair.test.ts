/** Who gets the database at the peer port, and how a member of a protected cluster still repairs itself from a peer. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import type { ServerConfig, TlsConfig } from "../../src/server/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/server/config/default-config.ts";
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
const CASES: readonly (readonly [
  what: string,
  config: Partial<ServerConfig>,
  port: "peer" | "client",
  users: boolean,
])[] = [
  ["users, and a CA for peers alone", { clientTls, peerTls: tlsOf(peers) }, "peer", true],
  [
    "users, one CA, and a list of peers",
    { clientTls, peerTls: { ...clientTls, allowedCNs: ["member"] } },
    "peer",
    true,
  ],
  ["no users, and one CA, as under kubeadm", { clientTls, peerTls: clientTls }, "peer", false],
  ["users, and one CA", { clientTls, peerTls: clientTls, ...LOGIN }, "client", true],
  ["users, and no TLS", LOGIN, "client", true],
  ["client certificates, and peers without TLS", { clientTls }, "client", false],
];

describe("a protected cluster", { concurrency: 3 }, () => {
  for (const [what, config, port, hasUsers] of CASES)
    test(`with ${what}, a member repairs itself through the ${port} port`, { timeout }, async (t) => {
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
        port === "peer",
      );
    });
});
