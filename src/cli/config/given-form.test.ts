import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import type { FlagCase } from "../../../test/cli/flag-cases.ts";
import { runServerCommand } from "../../../test/support/server-command.ts";
import { FLAGS_FORM, reworded, type SettingsForm, settingLines, type Wording } from "../../base/text/settings-form.ts";
import { OPTIONS, settingOf } from "../../server/config/options/option-table.ts";
import { SERVER_OPTIONS } from "./given-form.ts";

const wording = (form: Partial<SettingsForm>): Wording => ({
  form: { ...FLAGS_FORM, ...form },
  options: SERVER_OPTIONS,
});
const FILE = wording({ usual: "file" });

test("advice names configuration keys if the member uses a configuration file", () => {
  for (const [text, expected] of [
    [
      "check --cert-file, --key-file: x",
      "check `client-transport-security.cert-file`, `client-transport-security.key-file`: x",
    ],
    ["add `--join=URL --join-replace` to its flags.", "add `join: URL` and `join-replace: true` to its settings."],
    ["add --join=http://a:1. Or add --join-replace", "add `join: http://a:1`. Or add `join-replace: true`"],
    ["--auto-maintenance is off", "`auto-maintenance` is off"],
    ["list: '--initial-cluster=a=http://[::1]:1'", 'list: `initial-cluster: "a=http://[::1]:1"`'],
    ["set --peer-auto-tls here", "set `auto-tls: true` under `peer-transport-security` here"],
    ["the other --backup-* flags", "the other `backup-*` settings"],
    ["the log (--audit-log-path): x", "the log (`audit-log-path`): x"],
    ["Add one with etcd --join.", "Add one with `join`."],
    ["stop the etcdutl that uses it, or change --data-dir", "stop the etcdutl that uses it, or change `data-dir`"],
    [
      "run `etcdutl recover d --data-dir=d` without --wal-dir",
      "run `etcdutl recover d --data-dir=d` without `wal-dir`",
    ],
  ] as const)
    assert.equal(reworded(text, FILE), expected);
});

test("rewording leaves tool commands, quoted text, paths and other programs' flags unchanged", () => {
  for (const text of [
    "To restore: etcdutl backup restore 'file:///a, b' --member=a --data-dir=/var/lib/etcd --wal-dir=/w",
    "run: etcdutl recover /d --data-dir=/d.recovered --name=a --initial-advertise-peer-urls=http://a:1",
    "run: etcdutl recover . --data-dir=.. --name=a",
    'the key "a --name flag" is in /data/--name/flags and /flags',
    "give etcdctl's --cert and --key, or add --salvage",
    "raise --raft-read-timeout, which no file can set",
    "run `mv /a --name`",
  ])
    assert.equal(reworded(text, FILE), text);
});

test("with mixed variables and flags, advice names each option in the form that the user gave it", () => {
  const text = "change --data-dir and --name, or add --join=URL";
  assert.equal(reworded(text, wording({})), text);
  assert.equal(
    reworded(text, wording({ usual: "variables", exceptions: ["name"] })),
    "change `ETCD_DATA_DIR` and --name, or add `ETCD_JOIN=URL`",
  );
  assert.equal(
    reworded(text, wording({ exceptions: ["name"] })),
    "change --data-dir and `ETCD_NAME`, or add --join=URL",
  );
  assert.deepEqual(settingLines(["--name=a b", "--join-replace"], wording({ exceptions: ["name"] })), {
    flags: ["--join-replace"],
    lines: ["ETCD_NAME='a b'"],
  });
});

const inFile = (file: string, ...args: string[]): FlagCase => ({ args: ["--config-file=FILE", ...args], file });

test("for each etcd-ts option, the configuration line in advice means the same as its flag", () => {
  const texts: Readonly<Record<string, string>> = {
    join: "http://[::1]:1,http://b:2",
    "backup-interval": "2s",
    follow: "http://a:1",
    "initial-cluster-search-urls": "http://a:1",
    "backup-url": "file:///backup",
    "backup-recipient": "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p",
    "prefix-quota": "/a/=1MiB",
  };
  const byKind: Readonly<Record<string, string>> = { duration: "30h", size: "64MiB", string: "/a: #b", strings: "/a" };
  const tried = OPTIONS.filter(({ isOwn, name }) => isOwn || /^(force-new-cluster|peer-cert-allowed-cn)$/.test(name));
  assert.ok(tried.length > 30);
  for (const option of tried) {
    const { name, kind, values } = option;
    const other = kind === "bool" ? String(option.default !== "true") : values?.find((each) => each !== option.default);
    const needed = ["--initial-cluster-state=auto", "--backup-url=file:///b", "--join-password-file=/p"];
    const flags = needed.filter((flag) => !flag.startsWith(`--${name}=`));
    flags.push(`--${name}=${texts[name] ?? other ?? byKind[kind] ?? "7"}`);
    const [given, written] = [{ args: flags }, inFile(settingLines(flags, FILE).lines.join("\n"))].map((each) => {
      const { command, lines } = runServerCommand(each);
      assert.ok(command.kind === "start", JSON.stringify(lines.at(-1)));
      return settingOf(command.config, option);
    });
    assert.notEqual(given, undefined, name);
    assert.deepEqual(written, given, name);
  }
});

test("a member's log names configuration keys and the file, and leaves etcd's messages and user data unchanged", () => {
  const { command, lines } = runServerCommand(inFile("name: a", "--data-dir=d"));
  assert.ok(command.kind === "start");
  assert.match(JSON.stringify(lines), /--data-dir has no effect: with a configuration file, flags and/);
  const error = "--initial-cluster has a but missing from --initial-advertise-peer-urls=b";
  command.logger.with({ caller: "x" }).warn("ignoring --follow", { error, key: "--name", hint: "remove the flag" });
  command.logger.flushSync();
  const line = JSON.stringify(lines.at(-1));
  for (const part of ["ignoring `follow`", error, '"--name"', "remove the setting", JSON.stringify(resolve("FILE"))])
    assert.ok(line.includes(part), `${part} in ${line}`);
});

test("configuration errors and warnings name keys and variables", () => {
  const check = (given: FlagCase): string =>
    runServerCommand({ ...given, args: ["--check-config", ...given.args] }).stderr;
  assert.match(check(inFile("join-user: root")), /^error: `?join-user`? requires `join-password-file`\n/);
  assert.match(
    check({ args: [], environment: { ETCD_JOIN_REPLACE: "true" } }),
    /^warning: ETCD_JOIN_REPLACE has no effect: it needs ETCD_JOIN\n/,
  );
});
