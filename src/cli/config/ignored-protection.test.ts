import assert from "node:assert/strict";
import { test } from "node:test";
import type { FlagCase } from "../../../test/cli/flag-cases.ts";
import { runServerCommand } from "../../../test/support/server-command.ts";

const file = (text: string, ...args: string[]): FlagCase => ({ args: ["--config-file=FILE", ...args], file: text });
const CLIENTS = "client-transport-security:\n  client-cert-auth: true\n  trusted-ca-file: ca\n";

test("a security setting that would be ignored stops the start, and the message says where it belongs", () => {
  const cases: [FlagCase, RegExp][] = [
    [file("client-cert-auth: true"), /write client-cert-auth under client-transport-security/],
    [file(`${CLIENTS}peer-transport-security:\n  key-file: k\ntrusted-ca-file: ca`), /trusted-ca-file has no effect/],
    [file("peer-cert-allowed-cn: a"), /write allowed-cn under peer-transport-security/],
    [file("client-transport-security.auto-tls: true"), /write auto-tls under client-transport-security/],
    [file("peer-transport-security: {certfile: a}"), /did you mean cert-file/],
    [file("client-transport-security: {ca-file: ca}"), /ca-file has no effect/],
    [file("client-transport-securty: {client-cert-auth: true}"), /did you mean client-transport-security/],
    [file(`${CLIENTS}client-transport-security: {key-file: k}`), /the key is repeated/],
    [file(`name: a\n---\n${CLIENTS}`), /only the first YAML document/],
    [file("backup-recipients: age1a"), /did you mean backup-recipient/],
    [file("name: a", "--client-cert-auth"), /--client-cert-auth has no effect/],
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
    file(CLIENTS, "--client-cert-auth"),
    file(`${CLIENTS}  ca-file: ca`),
    { ...file(CLIENTS), environment: { ETCD_CLIENT_CERT_AUTH: "true", ETCD_AUTO_TLS: "false" } },
    { args: [], environment: { ETCD_CERT: "c", ETCD_CACERT: "ca", ETCD_KEY: "k", ETCD_ROOT_PASSWORD: "p" } },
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
