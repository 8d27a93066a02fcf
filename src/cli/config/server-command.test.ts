/** Features of the server's command line and configuration file that etcd lacks. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { FlagCase } from "../../../test/cli/flag-cases.ts";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { scratchFolder } from "../../../test/support/scratch-folder.ts";
import { runServerCommand as run } from "../../../test/support/server-command.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { OPTIONS } from "../../etcd/member/config/options/option-table.ts";
import { givenSettings } from "../../etcd/member/config/start-options.ts";
import { welcomeText } from "../welcome.ts";

const file = (text: string, ...args: string[]): FlagCase => ({ args: ["--config-file=FILE", ...args], file: text });
const flags = (...args: string[]): FlagCase => ({ args });
const variables = (environment: Record<string, string>): FlagCase => ({ args: [], environment });
const check = (given: FlagCase): ReturnType<typeof run> => run({ ...given, args: ["--check-config", ...given.args] });

function configOf(given: FlagCase): ServerConfig {
  const { command, stderr, lines } = run(given);
  assert.ok(command.kind === "start", stderr + JSON.stringify(lines));
  return command.config;
}

test("one option table entry provides the flag, the variable, the configuration key, the help and the validation", () => {
  for (const given of [
    flags("--audit-log-max-size=1MiB"),
    variables({ ETCD_AUDIT_LOG_MAX_SIZE: "1Mi" }),
    file("audit-log-max-size: 1 MiB"),
  ])
    assert.equal(configOf(given).auditLogMaxBytes, 1 << 20);
  assert.match(run(flags("-h")).stdout, /\nAudit log \(etcd-ts only\):\n {2}--audit-log-path ''/);
  assert.match(check(flags("--audit-log-max-size=100")).stderr, /error: --audit-log-max-size must be 0 or/);
  assert.throws(() => givenSettings({ config: { auditLogMaxBytes: 100 } }), /config.auditLogMaxBytes must be 0 or/);
});

test("option names and fields are unique, and every option that another one depends on exists", () => {
  const names = new Set(OPTIONS.map(({ name }) => name));
  assert.equal(names.size, OPTIONS.length);
  assert.equal(new Set(OPTIONS.map(({ field }) => field)).size, OPTIONS.length);
  for (const { needs } of OPTIONS) assert.ok(needs === undefined || names.has(needs), needs);
});

test("values such as sizes with units mean the same as etcd's forms, in flags and in files", () => {
  const [a, b] = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  for (const [name, natural, strict] of [
    ["quota-backend-bytes", "8GiB", "8589934592"],
    ["quota-backend-bytes", "8Gi", "8589934592"],
    ["max-request-bytes", "8MB", "8000000"],
    ["bootstrap-defrag-threshold-megabytes", "1GiB", "1024"],
    ["election-timeout", "5s", "5000"],
    ["auth-token-ttl", "10m", "600"],
    ["corrupt-check-time", "1d", "24h"],
    ["auto-compaction-retention", "2d", "48h0m0s"],
    ["auto-compaction-retention", "1000", "1000"],
    ["snapshot-count", "5", "5"],
    ["pre-vote", "no", "false"],
    ["name", "007", "007"],
    ["name", "no", "no"],
    ["log-outputs", "stdout", "stdout"],
    ["listen-peer-urls", `${a}/, ${b},`, `${a},${b}`],
    ["listen-peer-urls", `${a} ${b}`, `${a},${b}`],
    ["initial-cluster", `a=${a}/, b=${b},`, `a=${a},b=${b}`],
  ]) {
    const expected = configOf(flags(`--${name}=${strict}`));
    const forms = [file(`${name}: ${natural}`), file(`{"${name}": "${natural}"}`)];
    if (name !== "pre-vote") forms.push(flags(`--${name}=${natural}`));
    for (const given of forms) assert.deepEqual(configOf(given), expected);
  }
  assert.deepEqual(configOf(file(`listen-peer-urls:\n- ${a}\n- ${b}`)), configOf(file(`listen-peer-urls: ${a},${b}`)));
});

test("a setting without effect is reported, fails --check-config, and does not prevent startup", () => {
  const cases: [FlagCase, RegExp][] = [
    [file("snapshot-cuont: 5"), /snapshot-cuont has no effect.*did you mean snapshot-count/],
    [file("client-cert-auth: false"), /write client-cert-auth under client-transport-security/],
    [file("peer-transport-security: {name: a}"), /write name at the top level/],
    [file("max_wals: 1"), /write max-wals/],
    [file("raft-read-timeout: 9s"), /a file cannot set --raft-read-timeout/],
    [file("experimental-max-learners: 2"), /is now max-learners/],
    [file("name: a\nname: b"), /name has no effect: the key is repeated/],
    [file("name: a\n---\nmax-wals: 1"), /only the first YAML document/],
    [file("grpc-keepalive-timeout: 20"), /20 is read as nanoseconds/],
    [file("", "--force-new-cluster"), /--force-new-cluster has no effect/],
    [{ ...file(""), environment: { ETCD_NAME: "a" } }, /ETCD_NAME has no effect/],
    [variables({ ETCD_MAXWALS: "1" }), /did you mean ETCD_MAX_WALS/],
    [variables({ ETCD_INITIAL_CLUSTER_TOKEN: "d\r" }), /ETCD_INITIAL_CLUSTER_TOKEN has a carriage return/],
    [flags('--name="a"'), /--name has stray quotes/],
    [flags("--config=a.yml"), /did you mean --config-file/],
    [flags("--name=a", "--name=b"), /--name is given more than once/],
    [flags("--audit-log-reads"), /it needs --audit-log-path/],
  ];
  for (const [given, warning] of cases) {
    const [started, checked] = [run(given), check(given)];
    assert.equal(started.command.kind, "start");
    assert.match(JSON.stringify(started.lines.filter(({ level }) => level === "warn")), warning);
    assert.deepEqual(checked.command, { kind: "exit", status: 1 });
    assert.match(checked.stderr, warning);
  }
});

test("--check-config prints the effective settings and opens no log", () => {
  const given = file("name: a\nlog-outputs: [/nonexistent/log]\n---\n# end\n");
  const { command, stdout, lines } = check({ ...given, environment: { ETCD_SERVICE_HOST: "h" } });
  assert.deepEqual([command, lines], [{ kind: "exit", status: 0 }, []]);
  for (const line of ["--data-dir=a.etcd", "--quota-backend-bytes=2147483648", "--grpc-keepalive-timeout=20s"])
    assert.ok(stdout.split("\n").includes(line), line);
  assert.doesNotMatch(stdout, /undefined|\[object/);
});

test("errors name the cause in the user's terms, and suggest the right word", () => {
  const cases: [FlagCase, RegExp][] = [
    [file("quota-backend-bytes: lots"), /quota-backend-bytes: expected a number of bytes or a size.*not "lots"/],
    [file("peer-transport-security: x"), /peer-transport-security: expected a section/],
    [file("name:\u00a0a\nmax-wals: 1"), /line 1 has a no-break space/],
    [file('// note\n{"name": "a"}'), /line 1 has a comment/],
    [file(""), /it is empty/],
    [variables({ ETCD_MAX_WALS: "5\r" }), /ETCD_MAX_WALS: parse error .*carriage return/],
    [file("ETCD_NAME=a"), /must be YAML or JSON/],
    [flags("--auto-compaction-retention=soon"), /error: .*soon/],
    [flags("--cert-file=gone.pem"), /cert-file: open gone.pem/],
    [flags("--listen-peer-urls=https://127.0.0.1:1"), /certificate or key file is not set/],
    [flags("--initial-cluster=b=http://b:1"), /no member with the name "default"/],
    [flags("--datadir=d"), /Did you mean --data-dir\?/],
    [flags("--corrupt-check-time=5"), /takes a duration with a unit/],
    [flags("--pre-vote", "false"), /Did you mean --pre-vote=false/],
    [flags("gatway"), /"etcd gateway"/],
    [flags("version"), /"etcd --version"/],
    [flags("snapshot", "save"), /"etcdctl snapshot"/],
    ...["Restart=always", "User=etcd", "Nice=-10", "EnvironmentFile=/etc/etcd.conf", "[Install]"].map(
      (line): (typeof cases)[number] => [flags(line), /valid flag\. .*systemd unit, remove the backslash.*\n$/],
    ),
    [flags("ETCD_NAME=a"), /Set an environment variable before/],
    [flags(" ", "--name=a"), /A backslash continues/],
    [flags("restart"), /Use the service manager/],
    [flags("stop"), /Use the service manager/],
    [flags("restored"), /is not a valid flag\n$/],
    [flags("data-dir=a.conf"), /"etcd --data-dir"/],
  ];
  for (const [given, error] of cases) {
    const { command, stderr } = check(given);
    assert.ok(command.kind === "exit" && command.status > 0);
    assert.match(stderr, error);
  }
});

test("--check-config loads the credentials that a member needs only to rejoin", (t) => {
  const folder = scratchFolder(t);
  const saved = (name: string, content: string | Uint8Array): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const authority = new CertificateAuthority("ca");
  const [own, other] = [authority.issue(), authority.issue()];
  const [cert, key, der] = [
    saved("crt", own.cert),
    saved("key", own.key),
    saved("der", new X509Certificate(own.cert).raw),
  ];
  const errorsOf = (...args: string[]): string =>
    run(flags("--check-config", "--join=https://127.0.0.1:1", ...args), readFileSync).stderr;
  assert.match(errorsOf(`--join-cert=${cert}`, `--join-key=${key}`, `--join-cacert=${cert}`), /configuration is valid/);
  assert.match(errorsOf(`--join-cert=${cert}`, `--join-key=${saved("other", other.key)}`), /join-key.*does not match/);
  assert.match(errorsOf(`--join-cert=${der}`, `--join-key=${key}`), /join-cert.*DER/);
  assert.match(errorsOf(`--join-cacert=${der}`), /join-cacert.*DER/);
  assert.match(
    errorsOf("--join-user=root", `--join-password-file=${saved("empty", "")}`),
    /error: .*join-password-file/,
  );
});

test("secrets reach neither the log nor the output of --check-config", () => {
  for (const given of [
    flags("--discovery-password", "hunter2", "--discovery-user=u:hunter2"),
    flags("--advertise-client-urls=http://u:hunter2@h:1"),
    variables({ ETCD_DISCOVERY_PASSWORD: "hunter2\r", ETCD_ROOT_PASSWORD: "hunter2" }),
    file("discovery-password: hunter2\ndiscovery-config: {client: {auth: {password: hunter2}}}"),
  ])
    for (const { stdout, stderr, lines } of [run(given), check(given)])
      assert.doesNotMatch(stdout + stderr + JSON.stringify(lines), /hunter2/);
});

test("the welcome message of npm start shows a reachable address, the data directory and a command", () => {
  const text = welcomeText(configOf(file("listen-client-urls: http://0.0.0.0:0\ndata-dir: /d")), 7);
  assert.match(text, /Address: +http:\/\/127.0.0.1:7\n.*: +\/d\n.*etcdctl.js --endpoints=http:\/\/127.0.0.1:7 put/);
});

test("a member with a configuration file logs one note about flags, and warnings name what the user gave", () => {
  const notes = (given: FlagCase) => run(given).lines.filter((line) => "config-file" in line).length;
  assert.deepEqual([notes(file("name: a")), notes({ args: [] })], [1, 0]);
  const warning = (given: FlagCase) => run(given).lines.find((line) => "setting" in line)?.msg;
  assert.equal(warning(file("join-replace: true")), "join-replace has no effect: it needs join");
  assert.match(String(warning({ args: [], environment: { ETCD_JOIN_REPLACE: "true" } })), /^ETCD_JOIN_REPLACE has no/);
});
