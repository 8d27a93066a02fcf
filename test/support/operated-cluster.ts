/** A cluster of processes whose operator changes flags, reads logs and pastes the printed commands into a shell. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Report } from "../../src/apps/doctor/report.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { eventually, repository } from "../real/reference.ts";
import { until } from "./until.ts";

export const LIMIT_MS = 120_000;
export const AUTO = "--initial-cluster-state=auto";
const PASSWORD = "secret";
/** `etcd` prints its flags, for the test to start a member with. */
const PROGRAMS = `etcdctl() { "$NODE" "$CLI/etcdctl.js" --dial-timeout=20s --command-timeout=20s "$@"; }
etcdutl() { "$NODE" "$CLI/etcdutl.js" "$@"; }
etcd() { printf '%s\\n' "$@"; }`;

export class OperatedCluster {
  readonly cluster: ProcessCluster;
  readonly #test: TestContext;
  #flags: readonly string[] = [];
  #hasUsers = false;

  constructor(test: TestContext) {
    this.#test = test;
    this.cluster = ProcessCluster.empty({ flags: ["--bcrypt-cost=4"], flagsOf: () => this.#flags });
    test.after(() => this.cluster.close());
  }

  async plan(count: number): Promise<[ProcessMember, ProcessMember, ProcessMember]> {
    for (let i = 0; i < count; i++) await this.cluster.plan("ours");
    return this.cluster.members.slice(-count) as [ProcessMember, ProcessMember, ProcessMember];
  }

  start(member: ProcessMember, flags: readonly string[] = [], among?: readonly ProcessMember[]): void {
    this.#flags = flags;
    this.cluster.spawn(member, "new", among);
  }

  /** The first log line with this text since the member's last start. */
  async logged(member: ProcessMember, text: string): Promise<Record<string, string>> {
    const lines = (): string[] => this.cluster.log(member).split("--- starts").at(-1)!.split("\n").slice(0, -1);
    const find = (): string | undefined => lines().find((line) => line.includes(text));
    await until(() => find() !== undefined, text, LIMIT_MS).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${lines().slice(-8).join("\n")}`);
    });
    return JSON.parse(find()!);
  }

  async serving(...members: ProcessMember[]): Promise<void> {
    for (const member of members) await this.logged(member, "ready to serve client requests");
  }

  client({ url }: ProcessMember): EtcdClient {
    const auth = this.#hasUsers ? { username: "root", password: PASSWORD } : undefined;
    const client = new EtcdClient({ endpoints: url, timeoutMs: LIMIT_MS, auth });
    this.#test.after(() => client.close());
    return client;
  }

  async enableUsers(member: ProcessMember): Promise<void> {
    const { auth } = this.client(member);
    await auth.addUser("root", PASSWORD);
    await auth.grantRole("root", "root");
    await auth.enable();
    writeFileSync(join(this.cluster.folder, "password"), PASSWORD);
    this.#hasUsers = true;
  }

  /** Resolves to the output. The password is typed at the prompt. */
  paste(command: string, exitCodes: readonly number[] = [0]): Promise<string> {
    const script = `${PROGRAMS}\n${command.replace("PASSWORD_FILE", join(this.cluster.folder, "password"))}`;
    const env = { ...process.env, NODE: process.execPath, CLI: join(repository, "dist/cli") };
    return new Promise((resolve, reject) => {
      const child = execFile("sh", ["-c", script], { env }, (error, stdout) => {
        if (exitCodes.includes(Number(error?.code ?? 0))) resolve(stdout);
        else reject(error);
      });
      child.stdin!.on("error", () => undefined).end(`${PASSWORD}\n`);
    });
  }

  async flagsOf(command: string): Promise<string[]> {
    return (await this.paste(command)).trimEnd().split("\n");
  }

  async doctor({ url }: ProcessMember, flags = ""): Promise<Report["findings"]> {
    const login = this.#hasUsers ? `--user=root:${PASSWORD}` : "";
    const report = await this.paste(`etcdctl --endpoints=${url} ${login} doctor -w json ${flags}`, [0, 4, 5]);
    return (JSON.parse(report) as Report).findings;
  }

  /** Waits until doctor reports the code, for `about` if given, and returns the last command of its remedy. */
  remedy(member: ProcessMember, code: string, about?: ProcessMember): Promise<string> {
    const attempt = async (): Promise<string> => {
      const findings = await this.doctor(member);
      const found = findings.find((each) => each.code === code && each.summary.includes(about?.name ?? ""));
      assert.ok(found, JSON.stringify(findings));
      return String(found.remedy.at(-1)!.command);
    };
    return eventually(code, attempt, LIMIT_MS);
  }
}
