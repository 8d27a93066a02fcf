/**
 * The server's output for flags, environment variables and files matches that of real etcd 3.7.5 (recorded by
 * test/real/record-flags.ts).
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { startFields } from "../../src/cli/config/start-fields.ts";
import { flagsHelp } from "../../src/cli/flags/help.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import type { OptionKind } from "../../src/etcd/member/config/options/option.ts";
import { embeddedDefault, OPTIONS, settingsFrom } from "../../src/etcd/member/config/options/option-table.ts";
import { repository } from "../support/repository.ts";
import { runServerCommand as run } from "../support/server-command.ts";
import type { FlagCase } from "./flag-cases.ts";

interface Refused {
  readonly case: FlagCase;
  readonly status: number;
  readonly text: string;
  readonly lines: readonly Record<string, unknown>[];
}
interface Accepted {
  readonly case: FlagCase;
  readonly starting: Record<string, unknown>;
}

const golden = JSON.parse(readFileSync(join(repository, "test", "golden", "flags.golden.json"), "utf8")) as {
  readonly refused: readonly Refused[];
  readonly accepted: readonly Accepted[];
  readonly help: readonly string[];
};

const ETCD_OPTIONS = OPTIONS.filter(({ isOwn }) => !isOwn);

/** etcd refuses these arguments and files although their meaning is clear. */
const ACCEPTED_HERE: readonly string[] = [
  "--listen-peer-urls=http://127.0.0.1:2380/",
  "--listen-peer-urls=http://127.0.0.1:1,",
  "--discovery-token=t --discovery-endpoints=,a",
  "name: 5\n",
  "grpc-keepalive-timeout: 10m\n",
  "pre-vote: 'no'\n",
  "cors: http://x\n",
  "log-outputs: stdout\n",
  "log-outputs: [1]\n",
  "v2-deprecation: 5\n",
  "peer-transport-security: {client-cert-auth: 'true'}\n",
  "client-transport-security: {allowed-cn: x}\n",
];
/** etcd errors that mention its own code or the wrong key. For these, only the exit status is compared. */
const REWORDED = /panic|cannot unmarshal|UniqueURLs|setting up advertise-peer-urls|--log-rotate-config-json/;
/** Values that are not known to be harmless: a URL's user information, and the value of an unknown variable. */
const NOT_LOGGED_HERE = /u(@|%40)ser(?=@)|(?<=ETCD_NOPE=|"ETCD_V","variable-value":")1/g;

for (const { case: flagCase, status, text, lines } of golden.refused) {
  const shown = [
    JSON.stringify(flagCase.environment ?? {}),
    ...flagCase.args,
    JSON.stringify(flagCase.file ?? ""),
  ].join(" ");
  if (ACCEPTED_HERE.includes(flagCase.file ?? flagCase.args.join(" "))) {
    test(`accepted, unlike by etcd: ${shown}`, () => assert.equal(run(flagCase).command.kind, "start"));
    continue;
  }
  test(`refused as by etcd: ${shown}`, () => {
    const ours = run(flagCase);
    assert.deepEqual(ours.command, { kind: "exit", status });
    if (REWORDED.test(text + JSON.stringify(lines))) {
      const output = ours.stderr + JSON.stringify(ours.lines);
      assert.match(output, /expected|must be/);
      assert.doesNotMatch(output, REWORDED);
      return;
    }
    // Warnings about settings and the last line are our additions.
    const [first] = ours.stderr.split("\n", 1);
    assert.equal(first!.replace(/ \([^()]*brackets[^()]*\)$/, ""), text);
    assert.deepEqual(
      ours.lines.filter((line) => !("setting" in line) && !String(line.msg).startsWith("failed to start")),
      JSON.parse(JSON.stringify(lines).replace(NOT_LOGGED_HERE, "REDACTED")),
    );
  });
}

test("malformed log rotation settings are rejected with the correct form", () => {
  const said = (flagCase: FlagCase): string =>
    run(flagCase)
      .lines.flatMap(({ msg, error }) => [msg, error])
      .join("\n");
  const flags = (json: string): FlagCase => ({
    args: ["--enable-log-rotation", "--log-outputs=a.log", `--log-rotation-config-json=${json}`],
  });
  assert.match(said(flags("/etc/rotation.json")), /not the path of a file: '\{"maxsize"/);
  assert.match(said(flags("{maxsize: 1}")), /keys in double quotes/);
  assert.match(said(flags('{"max_size": 1}')), /"max_size" has no effect. Did you mean maxsize\?/);
  assert.doesNotMatch(said(flags('{"MaxSize": 1}')), /no effect/);
  const file = (line: string): FlagCase => ({
    args: ["--config-file=FILE"],
    file: `enable-log-rotation: true\nlog-outputs: [a.log]\n${line}\n`,
  });
  const [, corrected] = /Write (.*)/.exec(said(file("log-rotation-config-json:\n  maxsize: 7")))!;
  const { command } = run(file(corrected!));
  assert.equal(command.kind === "start" && command.config.logging.rotation?.maxSizeMegabytes, 7);
});

for (const { case: flagCase, starting } of golden.accepted) {
  test(`accepted as by etcd: ${flagCase.args.join(" ")} ${flagCase.file ?? ""}`, () => {
    const { command } = run(flagCase);
    assert.equal(command.kind, "start");
    if (command.kind !== "start") return;
    const ours: Record<string, unknown> = JSON.parse(
      JSON.stringify(startFields(command.config, { memberInitialized: false })),
    );
    const { level: _level, msg: _msg, ...theirs } = starting;
    for (const key of NOT_SETTINGS) delete theirs[key];
    for (const key of NOT_SETTINGS) delete ours[key];
    // etcd allows all origins by default.
    if (!/cors/.test(JSON.stringify(flagCase))) theirs.cors = [];
    assert.deepEqual(ours, theirs);
  });
}

/** Facts about the program and the machine. */
const NOT_SETTINGS = ["etcd-version", "git-sha", "go-version", "go-os", "go-arch", "max-cpu-set", "max-cpu-available"];

/** Flags that etcd's help shows, but that etcd does not define. */
const UNDEFINED_FLAGS = ["  --discovery ''", "  --discovery-proxy ''"];

test("the help has etcd's groups, flags and defaults in etcd's order", () => {
  const ours = flagsHelp(ETCD_OPTIONS)
    .split("\n")
    .filter((line) => /^ {2}--|^[A-Z][\w ]*:$/.test(line));
  const theirs = golden.help.filter((line) => !UNDEFINED_FLAGS.includes(line));
  assert.deepEqual(
    ours,
    theirs.map((line) =>
      line
        .replace(/^( {2}--(?:bcrypt-cost|auth-token-ttl|compaction-batch-limit)) (\d+)$/, "$1 '$2'")
        .replace("--cors '*'", "--cors ''"),
    ),
  );
});

/** A value of each kind: on the command line, and in the file. */
const SAMPLES: Partial<Record<OptionKind, readonly [flag: string, file: string]>> = {
  bool: ["true", "true"],
  int: ["7", "7"],
  int64: ["7", "7"],
  uint: ["300", "300"],
  uint32: ["7", "7"],
  uint64: ["7", "7"],
  duration: ["7s", "7000000000"],
  strings: ["b,a", "[b, a]"],
  "unique-strings": ["a,b", "[a, b]"],
  urls: ["http://127.0.0.1:7", "http://127.0.0.1:7"],
};

test("a flag and its key in the configuration file give the same setting", () => {
  let compared = 0;
  for (const { name, kind, key } of ETCD_OPTIONS) {
    const sample = SAMPLES[kind];
    if (sample === undefined || key !== undefined) continue;
    const byFlag = run({ args: [`--${name}=${sample[0]}`] }).command;
    const byKey = run({ args: ["--config-file=FILE"], file: `${name}: ${sample[1]}` }).command;
    if (byFlag.kind !== "start") continue;
    assert.equal(byKey.kind, "start", name);
    if (byKey.kind === "start") assert.deepEqual(byKey.config, byFlag.config, name);
    compared++;
  }
  assert.ok(compared > 40, `only ${compared} compared`);
});

test("an embedded server has the default settings of the program, except for the listed differences", () => {
  const { command } = run({ args: [] });
  assert.equal(command.kind, "start");
  if (command.kind !== "start") return;
  const differing = OPTIONS.filter((option) => option.embeddedDefault !== undefined);
  assert.deepEqual({ ...command.config, ...settingsFrom(differing, embeddedDefault) }, DEFAULT_SERVER_CONFIG);
});

test("--help and --version print to the right streams and exit with 0", () => {
  for (const flag of ["-h", "--help", "-help=1"]) {
    const { command, stderr, stdout } = run({ args: [flag] });
    assert.deepEqual(command, { kind: "exit", status: 0 });
    assert.match(stderr, /^Usage:\n\n {2}etcd \[flags\]\n/);
    assert.match(stdout, /^\nMember:\n {2}--name 'default'\n/);
  }
  const { command, stdout } = run({ args: ["--version"] });
  assert.deepEqual(command, { kind: "exit", status: 0 });
  assert.match(stdout, /^etcd Version: 3\.7\.5\nGit SHA: -\nGo Version: .*\nGo OS\/Arch: linux\/amd64\netcd-ts: 0\n$/);
});
