/** Members with a configuration file, one CA and a root without a password: their advice works as its note says. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Report } from "../../src/apps/doctor/report.ts";
import { CONFIG_FILE_NOTE } from "../../src/base/text/settings-form.ts";
import { eventually, repository, temporaryFolder } from "../real/reference.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { LIMIT_MS } from "../support/operated-cluster.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { until } from "../support/until.ts";

const NAMES = ["a", "b", "c"] as const;
type Name = (typeof NAMES)[number];

test("advice for members with a configuration file comes with one note, and works", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async (t) => {
  const { path: cwd, remove } = temporaryFolder("file-advice");
  const processes = new Map<Name, ChildProcess>();
  const logs = new Map<Name, string>();
  const kill = async (name: Name): Promise<void> => {
    const child = processes.get(name)!;
    if (child.kill("SIGKILL")) await once(child, "exit");
  };
  t.after(() => Promise.all([...processes.keys()].map(kill)).then(remove));
  const start = (name: Name): void => {
    const child = spawn(process.execPath, [SERVER_PROGRAM, `--config-file=${name}.yaml`], { cwd });
    processes.set(name, child);
    logs.set(name, "");
    child.stderr.on("data", (chunk) => logs.set(name, logs.get(name) + String(chunk)));
  };
  const logged = async (name: Name, text: string): Promise<Record<string, string>> => {
    const find = () =>
      logs
        .get(name)!
        .split("\n")
        .slice(0, -1)
        .find((line) => line.includes(text));
    await until(() => find() !== undefined, `${name} logs ${text}`, LIMIT_MS);
    return JSON.parse(find()!);
  };

  const authority = new CertificateAuthority("ca");
  for (const file of ["ca.crt", "peer-ca.crt"]) writeFileSync(join(cwd, file), authority.cert);
  for (const commonName of ["member", "root"]) {
    const { cert, key } = authority.issue({ commonName, hosts: ["127.0.0.1"] });
    writeFileSync(join(cwd, `${commonName}.crt`), cert);
    writeFileSync(join(cwd, `${commonName}.key`), key);
  }
  const urls: string[] = [];
  for (let i = 0; i < 6; i++) urls.push(`https://127.0.0.1:${await freePort()}`);
  const tls = (ca: string): string =>
    `\n  cert-file: member.crt\n  key-file: member.key\n  trusted-ca-file: ${ca}\n  client-cert-auth: true`;
  for (const [at, name] of NAMES.entries()) {
    const lines = [
      `name: ${name}`,
      ...["listen", "advertise"].map((kind) => `${kind}-client-urls: ${urls[at]}`),
      ...["listen", "initial-advertise"].map((kind) => `${kind}-peer-urls: ${urls[at + 3]}`),
      `initial-cluster: ${NAMES.map((each, index) => `${each}=${urls[index + 3]}`).join(",")}`,
      "initial-cluster-state: auto",
      `client-transport-security:${tls("ca.crt")}`,
      `peer-transport-security:${tls("peer-ca.crt")}`,
    ];
    writeFileSync(join(cwd, `${name}.yaml`), `${lines.join("\n")}\n`);
    start(name);
  }
  for (const name of NAMES) await logged(name, "ready to serve client requests");

  const env = { ...process.env, NODE: process.execPath, CLI: join(repository, "dist/cli") };
  const paste = (command: string): Promise<string> =>
    new Promise((resolve, reject) => {
      execFile("sh", ["-c", `etcdctl() { "$NODE" "$CLI/etcdctl.js" "$@"; }; ${command}`], { cwd, env }, (error, out) =>
        error === null || out.startsWith("{") ? resolve(out) : reject(error),
      );
    });
  const filled = (text: string): string =>
    text.replaceAll("ROOT_CERT_FILE", "root.crt").replaceAll("ROOT_KEY_FILE", "root.key");
  const etcdctl = `etcdctl --endpoints=${urls[0]} --cacert=ca.crt --cert=root.crt --key=root.key`;
  const doctor = async (): Promise<Report> => JSON.parse(await paste(`${etcdctl} doctor -w json`));
  const finding = (code: string, name: Name) =>
    eventually(
      code,
      async () => {
        const report = await doctor();
        const found = report.findings.find((each) => each.code === code && each.summary.includes(`member ${name}`));
        assert.ok(found, JSON.stringify(report.findings));
        return { ...found, notes: report.checks.flatMap(({ notes = [] }) => notes) };
      },
      LIMIT_MS,
    );

  assert.doesNotMatch(JSON.stringify(await doctor()) + logs.get("a"), /pass.as/, "without users, clients may do all");
  await paste(
    ["user add root --no-password", "user grant-role root root", "auth enable"]
      .map((words) => `${etcdctl} ${words}`)
      .join(" && "),
  );
  const warning = await logged("a", "would pass as a peer's");
  assert.match(warning.hint!, /--peer-cert-allowed-cn/);
  assert.match((await logged("a", CONFIG_FILE_NOTE))["config-file"]!, /^\/.*\/a\.yaml$/);
  const { hint } = await logged("a", "could not rejoin");
  assert.match(hint!, /--join-cert=ROOT_CERT_FILE --join-key=ROOT_KEY_FILE/);

  await kill("c");
  rmSync(join(cwd, "c.etcd"), { recursive: true });
  const { remedy, notes } = await finding("unreachable", "c");
  assert.equal(notes.filter((note) => note === CONFIG_FILE_NOTE).length, 1);
  const old = readFileSync(join(cwd, "c.yaml"), "utf8").split("\n");
  const added = String(remedy.at(-1)!.command)
    .split(" ")
    .slice(1)
    .map((flag) => (flag.includes("=") ? flag.slice(2).replace("=", ": ") : `${flag.slice(2)}: true`))
    .filter((line) => !old.includes(line));
  assert.deepEqual(added, [
    `join: ${urls[0]}`,
    "join-replace: true",
    "join-cert: ROOT_CERT_FILE",
    "join-key: ROOT_KEY_FILE",
  ]);
  appendFileSync(join(cwd, "c.yaml"), `  allowed-cn: member\n${filled(added.join("\n"))}\n`);
  start("c");
  await logged("c", "ready to serve client requests");

  for (const [, command] of hint!.matchAll(/`(ETCDCTL_[^`]*)`/g)) await paste(filled(command!));
  const left = async (): Promise<true> => {
    assert.deepEqual(
      (await doctor()).findings
        .flatMap(({ code, summary }) => (/rejoin|peers/.test(code) ? /member ./.exec(summary)![0] : []))
        .sort(),
      ["member a", "member b"],
      "only the peer ports without allowed-cn remain",
    );
    return true;
  };
  await eventually("the fixes take effect", left, LIMIT_MS);
});
