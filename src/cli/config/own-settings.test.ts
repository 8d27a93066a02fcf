/** Warnings about a member's settings and files that cannot work or have no effect. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority, type TestCertificateOptions } from "../../../test/support/certificate-authority.ts";
import { runServerCommand } from "../../../test/support/server-command.ts";
import { remedyText } from "../../base/remedy/problem.ts";
import { ListenError } from "../../start/listeners/listeners.ts";
import { listenAdvice } from "../failure/system-advice.ts";

const folder = mkdtempSync(join(tmpdir(), "own-settings-"));
after(() => rmSync(folder, { recursive: true }));
const authority = new CertificateAuthority("test CA");
let files = 0;

function write(text: string): string {
  const path = join(folder, String(++files));
  writeFileSync(path, text);
  return path;
}

const run = (args: string[]): ReturnType<typeof runServerCommand> => runServerCommand({ args }, readFileSync);
const check = (args: string[]): string => run(["--check-config", ...args]).stderr;
const clients = (listen: string, advertise: string): string[] => [
  `--listen-client-urls=${listen}`,
  `--advertise-client-urls=${advertise}`,
];
const PEER = "https://127.0.0.1:2380";
const PEER_URLS = [
  `--listen-peer-urls=${PEER}`,
  `--initial-advertise-peer-urls=${PEER}`,
  `--initial-cluster=default=${PEER}`,
];

function peers(options: TestCertificateOptions = {}, issuer = authority): string[] {
  const { cert, key } = issuer.issue(options);
  const chain = issuer === authority ? cert : `${cert}\n${issuer.cert}`;
  return [
    ...PEER_URLS,
    `--peer-cert-file=${write(chain)}`,
    `--peer-key-file=${write(key)}`,
    `--peer-trusted-ca-file=${write(authority.cert)}`,
  ];
}

test("a setting that cannot work is reported at startup and by --check-config, and does not prevent startup", () => {
  const local = "http://127.0.0.1:2379";
  const cases: [string[], RegExp][] = [
    [clients(`http://0.0.0.0:2379,${local}`, local), /overlaps .*remove http:\/\/127.0.0.1:2379/],
    [clients(`http://localhost:2379,${local}`, local), /overlaps/],
    [["--listen-metrics-urls=http://[::]:2379"], /--listen-client-urls overlaps .*--listen-metrics-urls/],
    [clients("http://0.0.0.0:2379", "http://0.0.0.0:2379"), /other machines cannot dial/],
    [clients("http://0.0.0.0:2379", "https://10.0.0.1:2379"), /serves that port with http\./],
    [clients(local, "http://127.0.0.1:2380"), /is the port of --listen-peer-urls/],
    [clients(local, "http://127.0.0.1:2479"), /only with another port/],
    [["--name=a", "--initial-advertise-peer-urls=http://10.0.0.1:2380"], /--listen-peer-urls has only loopback/],
    [["--initial-cluster=default=http://localhost:2380,b=http://localhost:2380"], /to both/],
    [
      ["--initial-advertise-peer-urls=http://127.0.0.1:2380", "--initial-cluster=default=https://127.0.0.1:2380"],
      /first start fails/,
    ],
    [["--quota-backend-bytes=8"], /less than an empty database/],
    [["--quota-backend-bytes=20000"], /little or no room for keys/],
    [["--max-request-bytes=10"], /never serves/],
    [["--max-txn-ops=0"], /refuses every transaction/],
    [["--max-request-bytes=0"], /refuses every write/],
    [["--auto-compaction-mode=revision", "--auto-compaction-retention=1h"], /is a duration/],
    [["--auth-token-ttl=60", `--auth-token=jwt,sign-method=HS256,priv-key=${write("secret")}`], /a JWT lasts/],
    [[...peers(), "--peer-auto-tls"], /peer-cert-file takes its place/],
    [[...peers().slice(0, -1), "--peer-skip-client-san-verification"], /not asked for a certificate/],
    [peers({ clientAuth: false }), /lacks the extended key usage clientAuth/],
    [peers({ serverAuth: false }), /lacks the extended key usage serverAuth/],
    [peers({ hosts: ["other"] }), /does not name 127.0.0.1.*names are: other/],
    [peers({ notAfterMs: Date.now() - 5000 }), /expired on/],
    [
      [`--join-cert=${write(new CertificateAuthority("join").issue({ notAfterMs: Date.now() - 5000 }).cert)}`],
      /join-cert expired on/,
    ],
    [peers({ notBeforeMs: Date.now() + 3_600_000 }), /is not valid before/],
    [peers({}, new CertificateAuthority("other CA")), /is not signed by a CA in --peer-trusted-ca-file/],
  ];
  for (const [args, warning] of cases) {
    const { command, lines } = run(args);
    assert.equal(command.kind, "start");
    assert.match(JSON.stringify(lines.filter(({ level }) => level === "warn")), warning);
    assert.match(check(args), warning);
  }
});

test("NAT, port mappings, names and intermediate CAs get no warning", () => {
  for (const args of [
    clients("http://0.0.0.0:2379", "http://localhost:12379"),
    clients("http://10.0.0.1:2379,http://127.0.0.1:2379", "http://203.0.113.1:443"),
    clients("http://10.0.0.1:2379", "http://etcd.example:2379"),
    clients("http://127.0.0.1:0,http://0.0.0.0:0", "http://127.0.0.1:0"),
    [...clients("http://localhost:2379,https://localhost:2379", "https://localhost:2379"), "--auto-tls"],
    ["--auto-compaction-mode=revision", "--auto-compaction-retention=1000", "--quota-backend-bytes=-1"],
    [...peers(), "--peer-skip-client-san-verification", "--peer-cert-allowed-cn=a"],
    peers({}, new CertificateAuthority("intermediate", authority)),
  ])
    assert.equal(check([...args, `--data-dir=${folder}/data`]), "The configuration is valid.\n", args.join(" "));
  assert.ok(!readdirSync(folder).includes("data"));
});

test("--check-config reports the files that startup would fail to load", () => {
  const cases: [string[], RegExp][] = [
    [[...peers(), `--peer-key-file=${write(authority.issue().key)}`], /error: tls: private key does not match/],
    [[...peers(), `--peer-trusted-ca-file=${write("text")}`], /error: .*holds no PEM certificate/],
    [[...peers(), `--peer-crl-file=${write("text")}`], /error: peer-crl-file: .*no revocation list/],
    [["--cipher-suites=NONE"], /error: .*NONE/],
    [[`--auth-token=jwt,sign-method=RS256,priv-key=${write(authority.key)}`], /error: auth-token: .*not a valid RSA/],
    [["--auth-token=jwt"], /error: auth-token: sign-method must be/],
    [[`--auth-root-password-file=${write("")}`], /error: --auth-root-password-file/],
    [[`--auth-root-password-file=${folder}/none`], /error: auth-root-password-file: open/],
  ];
  for (const [args, error] of cases) assert.match(check(args), error);
});

test("a port conflict between the member's own URLs is not blamed on another process", () => {
  const { command } = run(clients("http://0.0.0.0:2379,http://127.0.0.1:2379", "http://127.0.0.1:2379"));
  assert.ok(command.kind === "start");
  const cause = Object.assign(new Error("in use"), { code: "EADDRINUSE" });
  const { config } = command;
  const advice = (url: (typeof config.listenPeerUrls)[number]): string =>
    remedyText(listenAdvice(new ListenError("", { cause, url }), config).remedy);
  assert.match(advice(config.listenClientUrls[1]!), /0\.0\.0\.0:2379 .*overlaps/);
  assert.doesNotMatch(advice(config.listenPeerUrls[0]!), /overlaps/);
});
