/** The parts of the host that an unconfined kubelet, containerd or kubeadm would change, as comparable lines. */
import { existsSync, lstatSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { childCgroups, hierarchies } from "./cgroups.ts";

/**
 * Sysctls to ignore. The kernel changes them by itself, reading stat_refresh has a side effect, and reading
 * stable_secret can fail.
 */
const UNSTABLE = /\/(ns_last_pid|perf_event_max_sample_rate|tcp_fastopen_key|stat_refresh|stable_secret)$/;
const DATA_DIRECTORIES = ["/opt", "/run", "/usr/libexec", "/var/backups", "/var/lib", "/var/log"];

function walk(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? [path, ...walk(path)] : [path];
  });
}

/** Leaves out the mounts and cgroups of other nodes and tests, which may run at the same time. */
export function hostState(nodeId: string): string[] {
  const sysctls = walk("/proc/sys").filter((path) => (lstatSync(path).mode & 0o700) === 0o600 && !UNSTABLE.test(path));
  const mounts = readFileSync("/proc/self/mounts", "utf8").trim().split("\n");
  return [
    ...sysctls.map((path) => `${path} = ${readFileSync(path, "utf8").trim()}`),
    ...mounts.map((line) => `mount ${line}`),
    ...walk("/etc").map((path) => `${path}, changed ${lstatSync(path).ctime.toISOString()}`),
    ...DATA_DIRECTORIES.filter(existsSync).flatMap((path) => readdirSync(path).map((name) => join(path, name))),
    ...hierarchies().flatMap(({ mountPoint, own }) => [mountPoint, own].flatMap(childCgroups)),
  ].filter((line) => line.includes(nodeId) || !line.includes("/etcd-ts-"));
}

export function hostChanges({ before, after }: Record<"before" | "after", readonly string[]>): string[] {
  const [old, current] = [new Set(before), new Set(after)];
  return [
    ...[...old].filter((line) => !current.has(line)).map((line) => `- ${line}`),
    ...[...current].filter((line) => !old.has(line)).map((line) => `+ ${line}`),
  ];
}
