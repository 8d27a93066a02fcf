import assert from "node:assert/strict";
import { test } from "node:test";
import type { FlagCase } from "../../../test/cli/flag-cases.ts";
import { runServerCommand } from "../../../test/support/server-command.ts";

const file = (text: string, ...args: string[]): FlagCase => ({ args: ["--config-file=FILE", ...args], file: text });
const CLIENT_URL = "listen-client-urls: https://127.0.0.1:1\n";
const PEER_URL = "listen-peer-urls: https://127.0.0.1:2\n";
const CLIENTS = `${CLIENT_URL}client-transport-security:\n  cert-file: c\n  trusted-ca-file: ca\n`;
const PEERS = `${PEER_URL}peer-transport-security:\n  cert-file: c\n`;

test("a security setting that would be ignored stops the start, and the message says where it belongs", () => {
  const cases: [FlagCase, RegExp][] = [
    [file("client-cert-auth: true"), /write client-cert-auth under client-transport-security/],
    [file(`${CLIENTS}${PEERS}trusted-ca-file: ca`), /trusted-ca-file has no effect/],
    [file(`${PEERS}  peer-client-cert-auth: true`), /write client-cert-auth under peer-transport-security/],
    [
      file(`${PEERS.replace(":2", ":2,http://10.0.0.1:3")}  trusted-ca-file: ca\n  peer-client-cert-auth: true`),
      /write client-cert-auth under peer-transport-security/,
    ],
    [file("peer-cert-allowed-cn: a"), /write allowed-cn under peer-transport-security/],
    [file(`${CLIENT_URL}client-transport-security.auto-tls: true`), /write auto-tls under client-transport-security/],
    [file(`${PEER_URL}peer-transport-security: {certfile: a}`), /did you mean cert-file/],
    [file(`${CLIENT_URL}client-transport-security: {ca-file: ca}`), /ca-file has no effect/],
    [file("client-transport-securty: {client-cert-auth: true}"), /did you mean client-transport-security/],
    [file(`${CLIENTS}client-transport-security: {key-file: k}`), /the key is repeated/],
    [file(`name: a\n---\n${CLIENTS}`), /only the first YAML document/],
    [file("backup-url: /b\nbackup-recipients: age1a"), /did you mean backup-recipient/],
    [file("name: a", "--client-cert-auth"), /--client-cert-auth has no effect/],
    [file("name: a", "--listen-peer-urls=https://10.0.0.1:2"), /--listen-peer-urls has no effect/],
    [file("listen_client_urls: https://10.0.0.1:1"), /write listen-client-urls/],
    [{ ...file(CLIENTS), environment: { ETCD_PEER_CLIENT_CERT_AUTH: "true" } }, /ETCD_PEER_CLIENT_CERT_AUTH has no/],
    [{ args: [], environment: { ETCD_CLIENT_CERT_AUHT: "true" } }, /did you mean ETCD_CLIENT_CERT_AUTH/],
  ];
  for (const [given, advice] of cases) {
    const { command, lines } = runServerCommand(given);
    assert.deepEqual(command, { kind: "exit", status: 1 }, JSON.stringify(given));
    assert.match(String(lines.at(-1)!.error), advice);
  }
});

test("an ignored setting that asks for no protection, or for one that is in effect, does not", () => {
  const cases: FlagCase[] = [
    file("client-cert-auth: false\ncert-file:\nproxy-failure-wait: 5000"),
    file(`${PEERS}  trusted-ca-file: ca\n  peer-client-cert-auth: true`),
    file(`${CLIENTS}client-cert-auth: true\ntrusted-ca-file: ca`),
    file(`${PEERS}  peer-auto-tls: true`),
    file("cert-file: c\nkey-file: k\ntrusted-ca-file: ca\npeer-auto-tls: true"),
    file("backup-recipients: age1a"),
    file(
      CLIENTS,
      "--client-cert-auth",
      "--listen-client-urls=https://10.0.0.1:1",
      "--listen-peer-urls=http://10.0.0.1:2",
    ),
    file(`${CLIENTS}  ca-file: ca`),
    { ...file(CLIENTS), environment: { ETCD_CLIENT_CERT_AUTH: "true", ETCD_AUTO_TLS: "false" } },
    { args: [], environment: { ETCD_CERT: "c", ETCD_CA_FILE: "ca", ETCD_KEY: "k", ETCD_ROOT_PASSWORD: "p" } },
  ];
  for (const given of cases) assert.equal(runServerCommand(given).command.kind, "start", JSON.stringify(given));
});

test("only values that are known to be harmless are logged", () => {
  const cases: FlagCase[] = [
    { args: [], environment: { ETCD_S3_ACCESS: "hunter2", ETCD_DISCOVERY_PASSWORD: "hunter2" } },
    { args: ["--discovery-password", "two", "hunter2"] },
    { args: ["--discovery-password", "--hunter2"] },
    { args: ["--discovery-user=root:hunter2"] },
    { args: ["--backup-url=s3://bucket?region=a&access=hunter2"] },
    { args: ["--backup-url=s3://hunter2@bucket"] },
    { args: ["--backup-url=s3://id:a/hunter2@bucket"] },
  ];
  for (const given of cases)
    for (const check of [[], ["--check-config"]]) {
      const { lines, stderr, stdout } = runServerCommand({ ...given, args: [...check, ...given.args] });
      assert.doesNotMatch(JSON.stringify(lines) + stderr + stdout, /hunter2/);
    }
});
