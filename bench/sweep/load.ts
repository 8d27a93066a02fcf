/** Runs the load generator (main.go) against a member. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { reasonOf } from "../../src/base/errors/failure-reason.ts";
import type { ProcessCluster, ProcessMember } from "../../test/real/process-cluster.ts";
import { REFERENCE_FOLDER } from "../../test/real/programs.ts";
import { cpuSeconds } from "../figures.ts";
import type { Outcome } from "./judge.ts";

export type Figures = Record<string, number>;
/** The flags of main.go. */
export type LoadFlags = Readonly<Record<string, number>>;

export const WORK_SECONDS_MAX = 40;
/** Info lines for slow requests would cost etcd time. */
export const MEMBER_FLAGS: readonly string[] = ["--log-level=error", `--quota-backend-bytes=${8 * 2 ** 30}`];

/** Rejects with the first failed request. */
export function runLoad(member: ProcessMember, work: string, flags: LoadFlags): Promise<Figures> {
  const all = { ...flags, endpoint: member.address.client, timeout: `${WORK_SECONDS_MAX}s` };
  const args = [...Object.entries(all).map(([name, value]) => `-${name}=${value}`), work];
  return new Promise((resolve, reject) => {
    execFile(join(REFERENCE_FOLDER, "sweepload"), args, (error, stdout, stderr) => {
      if (error === null) resolve(JSON.parse(stdout) as Figures);
      else reject(new Error(stderr.split("\n")[0] || error.message));
    });
  });
}

/** Adds the CPU time of the members, which shows a slow server even where the load generator limits the duration. */
export async function withCpu(cluster: ProcessCluster, work: () => Promise<Figures>): Promise<Figures> {
  const children = cluster.running.map((member) => member.process!);
  const cpuMs = (): number => children.reduce((sum, child) => sum + 1000 * cpuSeconds({ child }), 0);
  const beforeMs = cpuMs();
  const figures = await work();
  return { ...figures, CPU: cpuMs() - beforeMs };
}

export function outcomeOf(figures: Promise<Figures>): Promise<Outcome> {
  return figures.then(
    (figures) => ({ figures }),
    (error: unknown) => ({ failure: reasonOf(error) }),
  );
}

export async function revisionOf(member: ProcessMember): Promise<number> {
  return (await member.admin.status(10_000)).header!.revision;
}
