/** doctor finds out by itself whether a client's certificate opens the peer port of stock etcd. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { diagnose } from "../../src/apps/doctor/report.ts";
import { Surveyor } from "../../src/apps/doctor/surveyor.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { CertificateAuthority, type TestCertificate } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { missing, reference, startMember, temporaryFolder } from "./reference.ts";

const [clients, peers] = [new CertificateAuthority("clients"), new CertificateAuthority("peers")];

for (const [title, peerCa, flags, isExposed] of [
  ["one CA", clients, [], true],
  ["one CA and a list of names", clients, ["--peer-cert-allowed-cn=member"], false],
  ["two CAs", peers, [], false],
] as const)
  test(`stock etcd with ${title}`, { skip: missing("etcd") }, async (t) => {
    const { path, remove } = temporaryFolder("peer-access");
    const file = (name: string, text: string): string => {
      writeFileSync(join(path, name), text);
      return `--${name}=${join(path, name)}`;
    };
    const side = (prefix: string, ca: CertificateAuthority): string[] => {
      const { cert, key } = ca.issue({ commonName: "member", hosts: ["127.0.0.1"] });
      const files = Object.entries({ cert, key, "trusted-ca": ca.cert });
      return [...files.map(([name, text]) => file(`${prefix}${name}-file`, text)), `--${prefix}client-cert-auth`];
    };
    const clientPort = await freePort();
    const [url, peerUrl] = [`https://127.0.0.1:${await freePort()}`, `https://127.0.0.1:${await freePort()}`];
    const args = [
      ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, ...side("", clients)],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`, ...side("peer-", peerCa)],
      ...[`--initial-cluster=default=${peerUrl}`, `--listen-metrics-urls=http://127.0.0.1:${clientPort}`, ...flags],
    ];
    const member = await startMember({ command: [reference("etcd")!], dataDir: join(path, "data"), args, clientPort });
    t.after(() => member.stop("SIGKILL").then(remove));
    const options = ({ cert, key }: TestCertificate) => ({ endpoints: [url], tls: { ca: clients.cert, cert, key } });
    const isReported = async (commonName: string): Promise<boolean> => {
      const surveyor = new Surveyor(options(clients.issue({ commonName, hosts: ["127.0.0.1"] })));
      const { findings } = diagnose(await surveyor.survey().finally(() => surveyor.close()));
      return findings.some(({ code }) => code === "clients-pass-as-peers");
    };
    const root = new EtcdClient(options(clients.issue({ commonName: "root" })));
    t.after(() => root.close());
    assert.equal(await isReported("root"), false, "it has never had users");
    await root.auth.addUser("root", "secret");
    await root.auth.grantRole("root", "root");
    assert.equal(await isReported("root"), false, "authentication is off");
    await root.auth.enable();
    assert.equal(await isReported("root"), isExposed);
    assert.equal(await isReported("application"), isExposed);
    assert.equal(await isReported("member"), false, "a member's certificate is meant to pass");
  });
