import assert from "node:assert/strict";
import { test } from "node:test";
import { runServerCommand } from "../../../test/support/server-command.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { AccessLevel, presumedAccessLevel, sourceDialConfig, standbyExposure } from "./standby-access.ts";
import { unusedProtection } from "./unused-protection.ts";

const clients = (urls: string): string => `--listen-client-urls=${urls} --advertise-client-urls=https://a:2379`;
const HTTPS = clients("https://0.0.0.0:2379");
const FILES = "--cert-file=c --key-file=k";
const MUTUAL = `${FILES} --trusted-ca-file=ca --client-cert-auth`;
const PEER_HTTPS = "--listen-peer-urls=https://0.0.0.0:2380";
const PEER_FILES = "--peer-cert-file=c --peer-key-file=k";
const PEER_MUTUAL = `${PEER_FILES} --peer-trusted-ca-file=ca --peer-client-cert-auth`;
const FOLLOW = "--follow=https://10.0.0.1:2379";
const JOIN_CERT = "--join-cert=c --join-key=k";

function configOf(flags: string): ServerConfig {
  const { command } = runServerCommand({ args: flags.split(" ") });
  assert.ok(command.kind === "start", flags);
  return command.config;
}

const refusalOf = (flags: string): string | undefined =>
  unusedProtection(configOf(flags)) ?? standbyExposure(configOf(flags));

test("a TLS setting that protects nothing is refused, also by --check-config", () => {
  const cases: [string, RegExp][] = [
    [`--follow=http://127.0.0.1:2379 ${clients("http://0.0.0.0:12379")}`, /--follow has a local URL/],
    [`--follow=https://localhost:2379 ${HTTPS} --auto-tls`, /--follow has a local URL/],
    [MUTUAL, /^--client-cert-auth protects nothing: no URL in --listen-client-urls uses https/],
    [`${MUTUAL} --listen-metrics-urls=https://0.0.0.0:2381`, /^--client-cert-auth .*no URL/],
    [`${FILES} --client-cert-allowed-hostname=a`, /^--client-cert-allowed-hostname .*no URL/],
    [`${clients("https://0.0.0.0:2379,http://0.0.0.0:4001")} ${FILES} --trusted-ca-file=ca`, /admits everybody/],
    [`${HTTPS} --auto-tls --trusted-ca-file=ca`, /^--trusted-ca-file .*with --auto-tls/],
    [`${HTTPS} ${FILES} --client-cert-auth`, /Name it in --trusted-ca-file/],
    [`${HTTPS} ${FILES} --client-crl-file=crl`, /^--client-crl-file .*no CA/],
    [`${HTTPS} ${FILES} --client-cert-allowed-hostname=a`, /^--client-cert-allowed-hostname .*no CA/],
    [`${clients("https://0.0.0.0:2379,http://0.0.0.0:4001")} ${MUTUAL}`, /http:\/\/0.0.0.0:4001 admits everybody/],
    [`${HTTPS} ${MUTUAL} --listen-client-http-urls=http://10.0.0.1:4001`, /http:\/\/10.0.0.1:4001 admits everybody/],
    [PEER_MUTUAL, /^--peer-client-cert-auth .*no URL in --listen-peer-urls/],
    [`${PEER_HTTPS},http://10.0.0.1:7001 ${PEER_MUTUAL}`, /admits everybody/],
    [`${PEER_HTTPS} --peer-auto-tls --peer-client-cert-auth`, /with --peer-auto-tls/],
    [`${PEER_HTTPS} --peer-auto-tls --peer-trusted-ca-file=ca`, /with --peer-auto-tls/],
    [`${PEER_HTTPS} ${PEER_FILES} --peer-cert-allowed-cn=a`, /Name it in --peer-trusted-ca-file/],
    [`${FOLLOW} ${JOIN_CERT}`, /asks its own clients for no certificate/],
    [`${FOLLOW} ${JOIN_CERT} ${HTTPS} ${FILES}`, /asks its own clients for no certificate/],
    [`${FOLLOW} ${clients("http://0.0.0.0:2379")}`, /--follow uses TLS, and http:\/\/0.0.0.0:2379 does not/],
  ];
  for (const [flags, reason] of cases) {
    assert.match(refusalOf(flags) ?? "", reason, flags);
    assert.match(
      runServerCommand({ args: ["--check-config", ...flags.split(" ")] }).stderr,
      /protects nothing|less protected/,
    );
  }
});

test("ordinary set-ups are not refused", () => {
  const cases = {
    "kubeadm and k3s": `${HTTPS} ${MUTUAL} ${PEER_HTTPS} ${PEER_MUTUAL} --listen-metrics-urls=http://0.0.0.0:2381`,
    "local URLs without TLS": `${clients("https://10.0.0.1:2379,http://127.0.0.1:2379,http://localhost:1,http://[::1]:2,unix://s:0")} ${MUTUAL}`,
    "encryption alone": `${HTTPS} --auto-tls ${PEER_HTTPS} --peer-auto-tls`,
    "auto-TLS beside files": `${HTTPS} ${MUTUAL} --auto-tls`,
    "clients move to TLS": `${clients("https://0.0.0.0:2379,http://0.0.0.0:4001")} ${FILES}`,
    "peers move to TLS": `${PEER_HTTPS},http://0.0.0.0:7001 ${PEER_FILES} --peer-trusted-ca-file=ca`,
    "TLS for metrics alone": `${FILES} --trusted-ca-file=ca --listen-metrics-urls=https://0.0.0.0:2381`,
    "a standby that demands certificates": `${FOLLOW} ${JOIN_CERT} ${HTTPS} ${MUTUAL}`,
    "a local standby of a source with passwords": `${FOLLOW} --join-cacert=ca`,
    "a protected standby of a local URL": `--follow=http://127.0.0.1:2379 ${HTTPS} ${MUTUAL}`,
    "a local standby of a local URL": "--follow=http://127.0.0.1:2379",
    "a standby of an open source": `--follow=http://10.0.0.1:2379 ${clients("http://0.0.0.0:2379")}`,
  };
  for (const [name, flags] of Object.entries(cases)) assert.equal(refusalOf(flags), undefined, name);
});

test("an unused file beside http URLs gets a warning", () => {
  const files = ["cert-file=c", "trusted-ca-file=ca", "auto-tls"];
  for (const flag of [...files, ...files.map((name) => `peer-${name}`), "client-crl-file=crl", "peer-crl-file=crl"]) {
    assert.equal(refusalOf(`--${flag}`), undefined, flag);
    const warned = runServerCommand({ args: [`--${flag}`] }).lines.filter((line) => "setting" in line);
    assert.deepEqual(
      warned.map(({ msg }) => msg),
      [`--${flag.split("=")[0]} protects no listener: their URLs say http, not https`],
    );
  }
});

test("a standby shows its source its own certificate only if it demands certificates itself", () => {
  const presented = (flags: string): string =>
    sourceDialConfig(configOf(`${FOLLOW} ${HTTPS} ${flags}`)).clientTls.certFile;
  assert.deepEqual([presented(FILES), presented(MUTUAL)], ["", "c"]);
});

test("a standby whose record knows no protection presumes certificates if it could have presented one", () => {
  const levelOf = (flags: string): AccessLevel => presumedAccessLevel(configOf(flags));
  assert.equal(levelOf(`${FOLLOW} ${HTTPS} ${FILES}`), AccessLevel.Certificates);
  assert.equal(levelOf(`--follow=http://10.0.0.1:2379 ${JOIN_CERT}`), AccessLevel.Certificates);
  assert.equal(levelOf(`--follow=http://10.0.0.1:2379 ${HTTPS} ${FILES}`), AccessLevel.Open);
  assert.equal(levelOf(FOLLOW), AccessLevel.Encrypted);
});
