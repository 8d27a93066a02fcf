/** What doctor and the metrics say of certificates, in a cluster that lives on its open connections. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, beforeEach, test } from "node:test";
import { pastClients, SIDE_BY_SIDE_MS } from "../../../src/apps/doctor/past-clients.ts";
import { reportText } from "../../../src/apps/doctor/printer.ts";
import { diagnose, type Report } from "../../../src/apps/doctor/report.ts";
import { Surveyor } from "../../../src/apps/doctor/surveyor.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { NodeRandom } from "../../../src/base/io/node/random.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { judgeClients, LISTED_MAX } from "../../../src/features/clients/certificates/connected-clients.ts";
import { chainOf, PortFiles } from "../../../src/features/clients/certificates/port-files.ts";
import { REMEMBERED_MAX, RecentClients } from "../../../src/features/clients/certificates/recent-clients.ts";
import { tlsSettings } from "../../../src/wire/tls/tls-settings.ts";
import { CertificateAuthority, type TestCertificate } from "../../support/certificate-authority.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { until } from "../../support/until.ts";

const LIMIT_MS = 60_000;
const DAY_MS = 86_400_000;
const folder = scratchFolder();
const [clients, oldClients, peers, oldPeers] = ["clients", "old clients", "peers", "old peers"].map(
  (name) => new CertificateAuthority(name),
) as [CertificateAuthority, CertificateAuthority, CertificateAuthority, CertificateAuthority];
const peer = (options: Parameters<CertificateAuthority["issue"]>[0] = {}): TestCertificate =>
  peers.issue({ commonName: "peer", ...options });
const admin = clients.issue({ commonName: "root" });
let cluster: LocalCluster;

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

function pair(name: string, { cert, key }: TestCertificate): { certFile: string; keyFile: string } {
  return { certFile: write(`${name}.crt`, cert), keyFile: write(`${name}.key`, key) };
}

/** Writes valid files. Only m2 has peer certificates of its own, one to serve and one to dial. */
function resetFiles() {
  const dialing = pair("m2-dial", peer());
  const shared = { ...DEFAULT_SERVER_CONFIG.peerTls, clientCertAuth: true };
  const peerTls = {
    ...{ ...shared, ...pair("peer", peer()), allowedCNs: ["peer"] },
    ...{
      trustedCaFile: write("peers", peers.cert + oldPeers.cert),
      crlFile: write("peer-crl", peers.revocationList([])),
    },
  };
  return {
    peerTls,
    own: { ...peerTls, ...pair("m2", peer()), clientCertFile: dialing.certFile, clientKeyFile: dialing.keyFile },
    joinCert: pair("join", admin),
    clientTls: {
      ...{ ...shared, ...pair("server", clients.issue({ commonName: "server" })) },
      trustedCaFile: write("clients", clients.cert + oldClients.cert),
      crlFile: write("client-crl", clients.revocationList([])),
    },
  };
}

function optionsOf({ cert, key }: TestCertificate, endpoints = cluster.members.map(({ clientUrl }) => clientUrl)) {
  return { endpoints, tls: { ca: clients.cert, cert, key }, timeoutMs: LIMIT_MS, dialTimeoutMs: LIMIT_MS };
}

async function doctor(certificate = admin): Promise<{ text: string; codes: string[]; status: string; report: Report }> {
  const surveyor = new Surveyor(optionsOf(certificate));
  const report = diagnose(await surveyor.survey({ skipHashes: true }).finally(() => surveyor.close()));
  const codes = report.findings.flatMap(({ check, code }) => (check === "certificates" ? code : []));
  const { status } = report.checks.find(({ name }) => name === "certificates")!;
  return { text: reportText(report).replace(/\s+/g, " "), codes, status, report };
}

before(async () => {
  const { peerTls, clientTls, own, joinCert } = resetFiles();
  cluster = await LocalCluster.start(3, { peerTls, clientTls, electionTimeoutMs: 2000, bcryptCost: 4 });
  await cluster.stopMember(2);
  await cluster.startMember(2, { peerTls: own, joinCert: joinCert.certFile, joinKey: joinCert.keyFile });
});
beforeEach(() => void resetFiles());
after(() => cluster.close());

test("doctor shows who needs a CA before it is dropped, and who is rejected afterwards", async () => {
  pair("m2", oldPeers.issue({ commonName: "peer" }));
  pair("join", oldClients.issue({ commonName: "root" }));
  const shop = new EtcdClient(
    optionsOf(oldClients.issue({ commonName: "shop\u001b[2J" }), [cluster.members[0]!.clientUrl]),
  );
  await shop.put("key", "value");
  const early = await doctor();
  assert.deepEqual(early.codes, []);
  assert.match(early.text, /"old peers" \(.{24}\): needed by the peer certificate of m2 /);
  assert.match(
    early.text,
    /"old clients" \(.{24}\): needed by the join certificate of m2; 1 client connection \("shop/,
  );
  assert.ok(!early.text.includes("\u001b"));

  write("peers", peers.cert);
  write("clients", clients.cert);
  const late = await doctor();
  assert.deepEqual(late.codes, ["certificate-rejected", "cannot-rejoin", "client-certificate-rejected"]);
  assert.match(
    late.text,
    /of member m2 .* issued by "CN=old peers", .* valid from .* dialed by m0, m1: .*unknown authority/,
  );
  assert.match(late.text, /"shop.* issued by "CN=old clients".* from 127.0.0.1 to m0: .*unknown authority/);
  await shop.put("key", "its connection is still open");

  await shop.close();
  const closed = async (): Promise<boolean> => (await doctor()).codes.at(-1) !== "client-certificate-rejected";
  await until(closed, "a past client is no finding", LIMIT_MS);
  resetFiles();
  const left = await doctor();
  assert.deepEqual([left.codes, left.status], [[], "passed"]);
  assert.match(left.text, /"old clients" \(.{24}\): needed by 1 recent client \("shop.* at 127.0.0.1, last seen 2/);
  assert.ok(!left.text.includes("\u001b"));

  const again = optionsOf(clients.issue({ commonName: "shop\u001b[2J" }), [cluster.members[1]!.clientUrl]);
  await using renewedShop = new EtcdClient(again);
  await renewedShop.put("key", "at another member");
  const renewed = await doctor();
  assert.deepEqual([renewed.codes, renewed.status], [[], "passed"]);
  assert.equal(renewed.text.match(/"old \w+" \(.{24}\): needed by no member or recent client/g)?.length, 2);
});

test("doctor names each cause for which peers would reject a member, in both directions", async () => {
  const revoked = peer();
  write("peer-crl", peers.revocationList([revoked]));
  const cases: [server: TestCertificate, RegExp, client: TestCertificate, RegExp][] = [
    [
      peer({ notBeforeMs: Date.now() + DAY_MS }),
      /NOT_YET_VALID/,
      peer({ notAfterMs: Date.now() - 1000 }),
      /HAS_EXPIRED/,
    ],
    [peer({ serverAuth: false }), /key usage/, peer({ clientAuth: false }), /key usage/],
    [revoked, /revoked/, revoked, /revoked/],
    [peer({ commonName: "x" }), /authentication failed/, peer({ commonName: "x" }), /authentication failed/],
    [peer({ hosts: ["10.0.0.9"] }), /not 127.0.0.1/, peer({ hosts: ["10.0.0.9"] }), /may lack the address/],
  ];
  for (const [server, asServer, client, asClient] of cases) {
    pair("m2", server);
    pair("m2-dial", client);
    const findings = (await doctor()).report.findings.filter(({ code }) => code === "certificate-rejected");
    assert.deepEqual(
      findings.map(({ summary }) => summary.split(" ").at(-1)),
      ["m2"],
    );
    const line = (start: string): string => findings[0]!.evidence.find((each) => each.startsWith(start)) ?? "";
    assert.match(line("dialed by m0"), asServer);
    assert.match(line("dialing m0"), asClient);
  }
});

test("files that a restart could not load are a finding, and the metrics keep the certificate in use", async () => {
  const surveyor = new Surveyor(optionsOf(admin));
  const expiries = async (): Promise<[string | undefined, number][]> => {
    const metrics = await surveyor.metrics(cluster.members[2]!.clientUrl);
    assert.ok(metrics.ok);
    const samples = metrics.value.get("etcd_ts_certificate_not_after_timestamp_seconds")!;
    return samples.map(({ labels, value }) => [labels.file, Math.round((1000 * value - Date.now()) / DAY_MS)]);
  };
  pair("m2", peer({ notAfterMs: Date.now() + 77 * DAY_MS }));
  const inUse = await expiries();
  assert.deepEqual(Object.fromEntries(inUse), {
    ...{ "cert-file": 500, "trusted-ca-file": 1000, "join-cert": 500 },
    ...{ "peer-cert-file": 77, "peer-client-cert-file": 500, "peer-trusted-ca-file": 1000 },
  });
  write("m2.crt", peer().cert);
  assert.deepEqual(await expiries(), inUse);
  const { codes, text } = await doctor();
  assert.deepEqual(codes, ["tls-files-unusable"]);
  assert.match(text, /m2 would not start again .* private key does not match/);
});

test("doctor offers no recovery if the members reject its own certificate", async () => {
  const surveyor = new Surveyor({ ...optionsOf(peer()), dialTimeoutMs: 5000 });
  const survey = await surveyor.survey().finally(() => surveyor.close());
  // On a busy machine, the same failure takes long enough to look like a member without a quorum.
  const statusFailure = { ok: false, kind: "timeout", reason: "timed out" } as const;
  const slow = { ...survey, endpoints: survey.endpoints.map((each) => ({ ...each, statusFailure })) };
  for (const each of [survey, slow]) assert.doesNotMatch(reportText(diagnose(each)), /etcdutl|^Passed.*certificates/m);
});

test("peer ports that doctor cannot reach leave nothing unchecked", async () => {
  const surveyor = new Surveyor(optionsOf(admin));
  const survey = await surveyor.survey({ skipHashes: true }).finally(() => surveyor.close());
  const closed = { isOpen: false, certificates: { ok: false, kind: "timeout", reason: "timed out" } } as const;
  const members = survey.members.map((each) => ({ ...each, peerPorts: [{ ...each.peerPorts[0]!, ...closed }] }));
  assert.equal(diagnose({ ...survey, members }).checks.find(({ name }) => name === "certificates")!.status, "passed");
});

test("given only a member that is cut off, doctor finds the quorum and the cause, and offers no recovery", async () => {
  await cluster.stopMember(2);
  const { own } = resetFiles();
  pair("m2", new CertificateAuthority("dropped").issue({ commonName: "peer" }));
  pair("m2-dial", new CertificateAuthority("dropped").issue({ commonName: "peer" }));
  const started = cluster.startMember(2, { peerTls: own });
  const surveyor = new Surveyor(optionsOf(admin, [cluster.members[2]!.clientUrl]));
  let text = "";
  const findsCause = async (): Promise<boolean> => {
    text = reportText(diagnose(await surveyor.survey({ skipHashes: true })));
    return /peer certificate of member m2 \[certificate-rejected]/.test(text);
  };
  await until(findsCause, "doctor finds the cause", LIMIT_MS).finally(() => surveyor.close());
  assert.match(text, /2 of 3 voters available/);
  assert.doesNotMatch(text, /etcdutl/);
  resetFiles();
  await started;
});

test("many clients are counted by certificate, few are named, and the rest is left when the time is up", async () => {
  const [clock, config] = [new NodeClock(), { ...cluster.members[0]!.server!.running.member.config }];
  const host = { clock, config, random: new NodeRandom() };
  const files = new PortFiles(host, tlsSettings(config, "client", { ...host, logger: SILENT_LOGGER }));
  const chains = Array.from({ length: LISTED_MAX + 25 }, () =>
    chainOf([new X509Certificate(clients.issue().cert).raw]),
  );
  const open = Array.from({ length: 10_000 }, (_, at) => ({
    ...{ remoteAddress: `127.0.0.1:${at}`, localAddress: "" },
    tls: { peerCommonName: "", authorized: true, peerChain: chains[at % chains.length]! },
  }));
  const all = await judgeClients(open, files, { clock, budgetMs: LIMIT_MS });
  const counts = all.clients.map(({ connections, certificates, listed }) => [connections, certificates, listed.length]);
  assert.deepEqual([counts, all.uncheckedClients], [[[10_000, chains.length, LISTED_MAX]], 0]);
  assert.deepEqual(await judgeClients(open, files, { clock, budgetMs: 0 }), {
    clients: [],
    uncheckedClients: chains.length,
  });
});

test("a member remembers a bounded number of clients for a day, and reads an issuer once", async () => {
  let [nowMs, reads] = [0, 0];
  const recent = new RecentClients(Object.assign(new NodeClock(), { now: () => nowMs }));
  const [raw, issuer] = [admin.cert, clients.cert].map((pem) => new X509Certificate(pem).raw);
  const issuers = () => {
    reads++;
    return [{ raw: issuer! }];
  };
  for (; nowMs < REMEMBERED_MAX + 5; nowMs++) {
    const tls = { peerCommonName: "", authorized: true, peerChain: { raw: raw!, issuers } };
    const connection = { remoteAddress: `host${nowMs}:1`, localAddress: "", tls };
    recent.onConnect(connection);
    recent.onDisconnect(connection);
  }
  const list = () => recent.list({ anchorOf: (chain) => `${chain.issuers().length} issuer` }, Number.POSITIVE_INFINITY);
  const { clients: all } = await list();
  assert.deepEqual([all.length, all[0]!.host, all[0]!.anchor], [REMEMBERED_MAX, "host5", "1 issuer"]);
  assert.deepEqual([reads, recent.coveredMs], [1, nowMs - 4]);
  nowMs += DAY_MS;
  assert.deepEqual((await list()).clients, []);
});

test("a certificate that is in use beside a newer one of the same name counts until it stays away", () => {
  const summary = { commonName: "root", host: "h", issuer: "", serial: "", notBeforeMs: 0, notAfterMs: 0 };
  const newer = { ...summary, fingerprint: "new", firstConnectAgeMs: DAY_MS / 2, lastConnectAgeMs: 0 };
  const older = (absentMs: number) => ({ ...newer, fingerprint: "old", lastConnectAgeMs: absentMs, absentMs });
  assert.equal(pastClients([newer, older(500)], []).length, 1);
  assert.equal(pastClients([newer, older(SIDE_BY_SIDE_MS + 1)], []).length, 0);
  assert.equal(pastClients([{ ...newer, host: "other" }, older(SIDE_BY_SIDE_MS + 1)], []).length, 1);
});

test("bad requests are refused, and only a reader of all keys sees certificates", async () => {
  await using root = new EtcdClient(optionsOf(admin));
  const junk = { chains: [{ port: "peer", isServer: false, chain: ["AAAA"] }] } as const;
  await assert.rejects(root.maintenance.tryCertificates(junk), /a chain is not DER/);
  for (const name of ["root", "auditor"]) await root.auth.addUser(name, name);
  await root.auth.grantRole("root", "root");
  await root.auth.addRole("reader");
  await root.auth.grantRole("auditor", "reader");
  await root.auth.enable();
  await cluster.settle();
  const auditor = clients.issue({ commonName: "auditor" });
  const denied = await doctor(auditor);
  assert.deepEqual([denied.status, denied.report.authorities], ["incomplete", undefined]);
  assert.match(denied.text, /the CAs and the connected clients of m0: .*permission denied/);
  await root.auth.grantPermission("reader", "read", { prefix: "" });
  await cluster.settle();
  assert.equal((await doctor(auditor)).report.authorities?.length, 4);
});
