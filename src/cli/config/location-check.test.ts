import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import type { FlagCase } from "../../../test/cli/flag-cases.ts";
import { scratchFolder } from "../../../test/support/scratch-folder.ts";
import { runServerCommand } from "../../../test/support/server-command.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import { startEtcd } from "../../start/index.ts";
import { locationRefusal } from "./location-check.ts";

const file = (text: string, ...args: string[]): FlagCase => ({ args: ["--config-file=FILE", ...args], file: text });
const variable = (name: string, value: string, given: FlagCase = { args: [] }): FlagCase => ({
  ...given,
  environment: { [name]: value },
});

/** Works in an empty folder with these data directories. */
function workIn(t: TestContext, ...members: string[]): void {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  process.chdir(scratchFolder(t));
  for (const path of members.flatMap((root) => [`${root}/member/snap/db`, `${root}/member/wal/0.wal`])) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "data");
  }
}

async function refusalOf(given: FlagCase): Promise<string | undefined> {
  const { command } = runServerCommand(given);
  assert.ok(command.kind === "start", JSON.stringify(given));
  return locationRefusal(command.missedLocations, new NodeFileSystem());
}

/** Ways to name the directory `a.etcd` in vain, with the directory that is used in its place. */
const SLIPS: [FlagCase, used: string, RegExp][] = [
  ...["data_dir", "dataDir", "data-dri", "data-directory", "--data-dir", "ETCD_DATA_DIR"].map(
    (key): (typeof SLIPS)[number] => [file(`${key}: a.etcd`), "default.etcd", /has no effect/],
  ),
  [file("peer-transport-security:\n  data-dir: a.etcd"), "default.etcd", /write data-dir at the top level/],
  [file("max-wals: 1\n---\nmax-wals: 2\n---\ndata-dir: a.etcd"), "default.etcd", /only the first YAML document/],
  [file("data-dir: a.etcd\ndata-dir: b"), "b", /the key is repeated/],
  [file("data-dir: b\nData-Dir: a.etcd"), "b", /the key is repeated/],
  [file("data-dir: a.etcd,"), "a.etcd,", /trailing comma/],
  [file("max-wals: 1", "--data-dir=a.etcd"), "default.etcd", /--data-dir has no effect/],
  [file("max-wals: 1", "--name=a"), "default.etcd", /--name has no effect/],
  [variable("ETCD_DATA_DIR", "a.etcd", file("data-dir: b")), "b", /ETCD_DATA_DIR has no effect/],
  ...["ETCD_DATADIR", "ETCD_DATA_PATH", "etcd_data_dir", "ECTD_DATA_DIR", "\ufeffETCD_DATA_DIR", "ETCD_DATA_DIR "].map(
    (name): (typeof SLIPS)[number] => [variable(name, "a.etcd"), "default.etcd", /did you mean ETCD_DATA_DIR/],
  ),
  [variable("ETCD_DATA_DIR", "a.etcd\r"), "a.etcd\r", /carriage return/],
  [variable("ETCD_DATA_DIR", '"a.etcd"'), '"a.etcd"', /stray quotes/],
  [variable("ETCD_DATA_DIR", "a.etcd # the SSD"), "a.etcd # the SSD", /trailing comment/],
  [variable("ETCD_NAME", "a\r"), "a\r.etcd", /ETCD_NAME has a carriage return/],
];

test("a data directory that is named in vain stops the start, even if an earlier start has filled the other", async (t) => {
  for (const [given, used, cause] of SLIPS)
    for (const members of [[], ["a.etcd"], ["a.etcd", used]])
      await t.test(`${JSON.stringify(given)} ${members.length}`, async (t) => {
        workIn(t, ...members);
        const refusal = (await refusalOf(given)) ?? "";
        assert.match(refusal, cause);
        assert.equal(/not the data in ".*\/a\.etcd"/.test(refusal), members.length > 0);
      });
});

test("a member that has always lived with the mistake starts, as with etcd", async (t) => {
  workIn(t, ...SLIPS.map(([, used]) => used), "~/etcd");
  const others = [file("wal_dir: w"), file(""), variable("ETCD_DATA_DIR", "~/etcd"), { args: ["--config=a.yaml"] }];
  for (const given of [...SLIPS.map(([given]) => given), ...others])
    assert.equal(await refusalOf(given), undefined, JSON.stringify(given));
});

test("a WAL, a backup or a configuration file that is named in vain stops the start", async (t) => {
  workIn(t, "d");
  const cases: [FlagCase, RegExp][] = [
    [file("wal_dir: w"), /empty WAL directory/],
    [variable("ETCD_WAL_DIR", "d/member/wal\r"), /not the data in ".*d\/member\/wal"/],
    [file("data-dir: d\nbackup_url: /b"), /no backup/],
    [variable("ETCD_BACKUP_URI", "s3://b"), /no backup.*did you mean ETCD_BACKUP_URL/],
    [variable("ETCD_BACKUP_URL", "s3://b/new", file("backup-url: s3://b/old")), /another place/],
    [variable("ETCD_BACKUP_URL", '"/b"'), /another place.*stray quotes/],
    [variable("ETCD_BACKUP_URL", "/b # NFS"), /another place.*trailing comment/],
    [variable("ETCD_DATA_DIR", "$BASE/etcd"), /not expanded/],
    [{ args: ["--data-dir", "--name=a"] }, /a flag in place of a path/],
    [{ args: ["--config=a.yaml"] }, /did you mean --config-file/],
    [file(""), /configuration file has no effect: it is empty/],
    [variable("ETCD_CONFIG", "a.yaml"), /did you mean ETCD_CONFIG_FILE/],
  ];
  for (const [given, cause] of cases) assert.match((await refusalOf(given)) ?? "", cause, JSON.stringify(given));
});

test("a setting that agrees with the one in effect, or says nothing of the data, stops no start", async (t) => {
  workIn(t, "d");
  symlinkSync("d", "link");
  const foreign = ["ETCD_SSL_DIR", "ETCD_VAR_DIR", "ETCD_BACKUP_DIR", "ETCD_CONF_FILE", "ETCDCTL_DATA_DIR", "DATA_DIR"];
  const cases: FlagCase[] = [
    variable("ETCD_DATA_DIR", `${process.cwd()}/new/`, file("data-dir: new")),
    variable("ETCD_DATA_DIR", "link", file("data-dir: d")),
    variable("ETCD_NAME", "host", file("data-dir: new")),
    variable("ETCD_BACKUP_URL", "file:///b/", file("backup-url: /b")),
    variable("ETCD_BACKUP_URL", "s3://b/p\r"),
    file("data-dir: my data#1\nwal_dir:\nproxy: 'on'"),
    ...foreign.map((name) => variable(name, "d")),
  ];
  for (const given of cases) assert.equal(await refusalOf(given), undefined, JSON.stringify(given));
});

test("the unused member that a package's unit names in a hidden variable does not stop the real one", async (t) => {
  workIn(t, "real");
  await (await startEtcd({ dataDir: "packaged" })).close();
  assert.equal(await refusalOf(variable("ETCD_DATA_DIR", "packaged", file("data-dir: real"))), undefined);
});
