/**
 * The common ways in which a start or a disk fails. The last log line names the cause and a next step, which the test
 * then follows.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FileError } from "../../src/base/io/file-system.ts";
import { remedyText } from "../../src/base/remedy/problem.ts";
import { failureAdvice } from "../../src/cli/failure/failure-advice.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import type { ProcessMember } from "../real/process-cluster.ts";
import { eventually } from "../real/reference.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { LIMIT_MS, OperatedCluster } from "../support/operated-cluster.ts";
import { runServerCommand } from "../support/server-command.ts";
import { fill, smallFileSystem } from "../support/small-file-system.ts";
import { until } from "../support/until.ts";

/** A learner logs this ten seconds before it is promoted and serves. */
const JOINED = "published local member";
const FAST = ["--heartbeat-interval=30", "--election-timeout=300"];

/** Waits for the exit. `pasted` holds the parts of the step that are in backquotes. */
async function lastLine(
  { cluster }: OperatedCluster,
  member: ProcessMember,
): Promise<{ text: string; step: string; command: string; pasted: string[] }> {
  await until(() => member.process === undefined, `${member.name} exits`, LIMIT_MS);
  const line = JSON.parse(cluster.log(member).trimEnd().split("\n").at(-1)!) as Record<string, string>;
  assert.deepEqual([member.unexpectedEnd, line.level], ["1", "fatal"]);
  const step = line["next-step"] ?? "";
  return {
    text: `${line.msg} ${line.cause ?? ""}`,
    step,
    command: line.command ?? "",
    pasted: step.split("`").filter((_, at) => at % 2 === 1),
  };
}

function joinFlags(pasted: string, { url }: ProcessMember): string[] {
  return pasted.replace("CLIENT_URL_OF_ANOTHER_MEMBER", url).split(" ");
}

test("a start with wrong settings names the cause and a next step", async (t) => {
  const operated = new OperatedCluster(t);
  const [running, member, absent] = await operated.plan(3);
  operated.start(running, [], [running]);
  await operated.serving(running);
  const authority = new CertificateAuthority("ca");
  const [cert, key] = [join(operated.cluster.folder, "a.crt"), join(operated.cluster.folder, "b.key")];
  writeFileSync(cert, authority.issue().cert);
  writeFileSync(key, authority.issue().key);
  const peer = member.address.peerUrl;
  const https = `--listen-client-urls=https://${member.address.client}`;
  const joining = ({ address }: ProcessMember): string[] => [
    `--initial-cluster=m1=${peer},other=${address.peerUrl}`,
    "--initial-cluster-state=existing",
  ];
  const cases: [name: string, flags: string[], cause: string, step: string][] = [
    ["port in use", [`--listen-client-urls=${running.url}`], "cannot listen", "another port in --listen-client-urls"],
    ["one port twice", [`--listen-client-urls=${peer}`], "cannot listen", "different addresses"],
    ["invalid port", ["--listen-peer-urls=http://127.0.0.1:99999"], "cannot listen", "in --listen-peer-urls"],
    ["socket path", [`--listen-client-urls=unix://${cert}.d/s`], "cannot listen", "directory that exists"],
    ["directory in use", [`--data-dir=${running.dataDir}`], "another process", "its own --data-dir"],
    ["file as directory", [`--data-dir=${cert}`], "data directory", "set --data-dir"],
    ["file above the WAL", [`--wal-dir=${cert}/wal`], "not a usable directory", "set --wal-dir"],
    ["other name", ["--name=x"], "--initial-cluster is wrong", `x=${peer}`],
    ["other URL", [`--initial-cluster=m1=${absent.url}`], "--initial-cluster is wrong", `m1=${peer}`],
    ["no URL", ["--initial-cluster=m1"], "--initial-cluster is wrong", "NAME=PEER_URL"],
    ["no cluster", joining(absent), "no other member", "start the others"],
    ["no certificate", [https], "TLS settings", "--cert-file and --key-file"],
    ["missing key", [https, `--cert-file=${cert}`, `--key-file=${key}.x`], "TLS file", "--key-file: the path must"],
    ["wrong key", [https, `--cert-file=${cert}`, `--key-file=${key}`], "TLS file", "belong to its certificate"],
    ["validity", [https, "--auto-tls", "--self-signed-cert-validity=0"], "--self-signed-cert-validity", "=1"],
    ["token", ["--auth-token=jwt"], "--auth-token", "priv-key="],
    ["retention", ["--auto-compaction-retention=x"], "--auto-compaction-retention", "=1h"],
    ["audit log", [`--audit-log-path=${cert}/log`], "audit log", "set --audit-log-path"],
    ["not added", joining(running), "member list", "--join="],
  ];
  for (const [name, flags, cause, step] of cases)
    await t.test(name, async () => {
      rmSync(member.dataDir, { recursive: true, force: true });
      operated.start(member, flags, [member]);
      const line = await lastLine(operated, member);
      assert.ok(line.text.includes(cause) && line.step.includes(step), JSON.stringify(line));
      assert.match(operated.cluster.log(member), /"(discovery failed",.*\n|failed to list data directory").*\n$/);
    });
  const { pasted } = await lastLine(operated, member);
  operated.start(member, [...joining(running), ...joinFlags(pasted[0]!, running)]);
  await operated.logged(member, JOINED);
});

test("the printed command replaces a generated key that is damaged", async (t) => {
  const operated = new OperatedCluster(t);
  const [member] = await operated.plan(1);
  const generated = join(member.dataDir, "fixtures", "peer");
  mkdirSync(generated, { recursive: true });
  for (const name of ["cert.pem", "key.pem"]) writeFileSync(join(generated, name), "damaged");
  const flags = ["--peer-auto-tls", `--listen-peer-urls=${member.address.peerUrl.replace("http", "https")}`];
  operated.start(member, flags);
  await operated.paste((await lastLine(operated, member)).command);
  operated.start(member, flags);
  await operated.serving(member);
});

test("the printed steps bring back a member that has lost its data or its membership", async (t) => {
  const operated = new OperatedCluster(t);
  const { cluster } = operated;
  const [a, b, c] = await operated.plan(3);
  const flags = ["--strict-reconfig-check=false"];
  for (const member of [a, b, c]) operated.start(member, flags);
  await cluster.ready(LIMIT_MS);

  await t.test("an empty data directory", async () => {
    await cluster.stop(c, "SIGTERM");
    rmSync(c.dataDir, { recursive: true });
    operated.start(c, ["--election-timeout=30000"]);
    const { text, command } = await lastLine(operated, c);
    assert.match(text, /its data directory is empty/);
    operated.start(c, [...flags, ...(await operated.flagsOf(command))]);
    await operated.serving(c);
  });

  await t.test("a removed member", async () => {
    await cluster.stop(b, "SIGTERM");
    const client = operated.client(a);
    const remove = async (): Promise<boolean> => {
      if ((await client.cluster.members()).some(({ id }) => id === b.id)) await client.cluster.remove(b.id);
      return true;
    };
    await eventually("the removal", remove, LIMIT_MS);
    operated.start(b);
    const { text, command, pasted } = await lastLine(operated, b);
    assert.match(text, /was removed from its cluster/);
    assert.match(cluster.log(b), /"server error","error":"the member has been permanently removed from the cluster"/);
    // The flags come first, since a supervisor may start the member as soon as it is empty.
    await operated.paste(command);
    operated.start(b, [pasted[0]!]);
    await operated.logged(b, JOINED);
  });
});

test("a leader that has lost committed entries stops, and the printed command recovers them", async (t) => {
  const operated = new OperatedCluster(t);
  const { cluster } = operated;
  const [a, b, intact] = await operated.plan(3);
  const run = async (members: ProcessMember[], work?: () => Promise<unknown>): Promise<void> => {
    for (const member of members) operated.start(member, FAST);
    await operated.serving(...members);
    await work?.();
    await Promise.all(members.map((member) => cluster.stop(member, "SIGKILL")));
  };
  await run([a, b, intact]);
  cpSync(a.dataDir, `${a.dataDir}.old`, { recursive: true });
  // Imitates a volume snapshot, which the member cannot detect. On a recognizable copy it would wait for the third
  // member.
  rmSync(`${a.dataDir}.old/member/record.json`, { force: true });
  const client = operated.client(intact);
  let term = 0;
  await run([a, intact], async () => {
    for (let i = 0; i < 100; i++) await eventually("a put", () => client.put(`key-${i}`, "value"), LIMIT_MS);
    term = (await client.maintenance.status()).raftTerm;
  });
  operated.start(a, [...FAST, `--data-dir=${a.dataDir}.old`]);
  operated.start(b, FAST);
  // With a later term in its log, the intact member would be elected instead.
  const other = operated.client(a);
  for (let leader = await cluster.ready(LIMIT_MS); (await other.maintenance.status()).raftTerm <= term;) {
    leader = leader === a ? b : a;
    await cluster.moveLeader(leader, LIMIT_MS);
  }
  await eventually("a put", () => other.put("later", "value"), LIMIT_MS);
  operated.start(intact);
  await until(() => a.process === undefined || b.process === undefined, "the leader exits", LIMIT_MS);
  const { text, pasted } = await lastLine(operated, a.process === undefined ? a : b);
  assert.match(text, /has lost committed log entries/);

  await Promise.all([a, b, intact].map((member) => cluster.stop(member, "SIGKILL")));
  const command = pasted[0]!.replaceAll("DATA_DIR", intact.dataDir).replace("NAME", intact.name);
  const lines = (await operated.paste(`${command} --yes`)).match(/^ +etcdutl .*/gm)!;
  await operated.paste(lines.find((line) => line.includes(`--member=${a.name} `))!);
  for (const member of [intact, a]) operated.start(member);
  await operated.serving(intact);
  assert.equal(await operated.client(intact).count("key-99"), 1);
});

test("a read-only or full disk is named at the start, and by doctor if it fills later", async (t) => {
  const disk = smallFileSystem(160);
  if (typeof disk === "string") return t.skip(disk);
  const operated = new OperatedCluster(t);
  t.after(() => disk.remove());
  const [member] = await operated.plan(1);
  const [flags, filler] = [[`--data-dir=${disk.path}/data`], join(disk.path, "filler")];
  const remount = (mode: string): unknown => execFileSync("mount", ["-o", `remount,${mode}`, disk.path]);
  const faults: [RegExp, () => unknown, () => unknown][] = [
    [/read-only/, () => remount("ro"), () => remount("rw")],
    [/the disk is full/, () => fill(filler), () => rmSync(filler)],
  ];
  for (const [cause, stage, fix] of faults) {
    stage();
    operated.start(member, flags);
    assert.match((await lastLine(operated, member)).text, cause);
    fix();
  }
  operated.start(member, flags);
  await operated.serving(member);

  const client = operated.client(member);
  const writeUntilFull = async (): Promise<never> => {
    for (let i = 0; ; i++) {
      fill(`${filler}${i}`);
      await client.put("key", "x".repeat(1 << 20));
    }
  };
  await assert.rejects(writeUntilFull(), { kind: "NoSpace" });
  const advises = async (): Promise<boolean> => JSON.stringify(await operated.doctor(member)).includes("df -h");
  await until(advises, "doctor points to the disk", LIMIT_MS);
});

test("the advice for a disk error names the directory that it concerns", () => {
  const config = { ...DEFAULT_SERVER_CONFIG, dataDir: "/my data", walDir: "/logs/wal" };
  for (const [code, path, step] of [
    ["EACCES", "/my data/member", /chown -R \w+ '\/my data'`$/],
    ["EACCES", "/logs/wal.tmp", /also writes to \/logs$/],
    ["EDQUOT", "/logs/wal/0.tmp", /volume of \/logs\/wal, or enlarge/],
    ["EIO", "/my data/member/snap/db", /volume of \/my data with `dmesg`/],
    ["EMFILE", "/my data/member", /ulimit -n/],
  ] as const) {
    const { remedy } = failureAdvice(new Error("wrapped", { cause: new FileError("open", path, code) }), config)!;
    assert.match(remedyText(remedy), step);
  }
});

test("a variable conflicts with its flag only if their values differ", () => {
  for (const [flag, same, different] of [
    ["name=a", "a", "b"],
    ["pre-vote", "1", "no"],
    ["grpc-keepalive-timeout=60s", "1m", "1s"],
    ["listen-peer-urls=http://127.0.0.1:1", "http://127.0.0.1:1/", "http://127.0.0.1:2"],
    ["feature-gates=CompactHashCheck=true", "CompactHashCheck=1", "CompactHashCheck=false"],
  ] as const) {
    const variable = `ETCD_${flag.split("=")[0]!.toUpperCase().replaceAll("-", "_")}`;
    const outcome = (value: string): string =>
      runServerCommand({ args: [`--${flag}`], environment: { [variable]: value } }).command.kind;
    assert.deepEqual([outcome(same), outcome(different)], ["start", "exit"], flag);
  }
});

test("a misspelled log level is reported with a suggestion", () => {
  assert.match(runServerCommand({ args: ["--log-level=debgu"] }).stderr, /^invalid log-level.*Did you mean debug\?\n$/);
});
