/** Applies container-like resource limits, using cgroups (v1) below those of this process. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { reasonOf } from "../../src/base/errors/failure-reason.ts";

const CPU_PERIOD_US = 100_000;

export interface ControlGroup {
  readonly path: string;
  /** A command prefix that runs the command in the group, under the same process ID. */
  readonly command: readonly string[];
  /** Removes the group. Its processes must have exited. */
  remove(): void;
}

export interface MemoryGroup extends ControlGroup {
  /** The group's anonymous memory in bytes. Unlike the page cache, the kernel cannot reclaim it. */
  anonymousBytes(): number;
}

export interface CpuGroup extends ControlGroup {
  /** Changes the limit. 0 lifts it. */
  limit(cpus: number): void;
}

export interface DiskGroup extends ControlGroup {
  /** Changes the limits. 0 lifts one. */
  limit(iops: number, writeBytesPerSecond?: number): void;
}

function controlGroup(controller: "blkio" | "cpu" | "memory", settings: Record<string, number | string>): ControlGroup {
  const line = new RegExp(`^\\d+:${controller}(?:,\\w+)*:(.*)$`, "m");
  const own = line.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  if (own === undefined) throw new Error(`there is no ${controller} controller of version 1`);
  const path = `/sys/fs/cgroup/${controller}${own}/etcd-ts-${crypto.randomUUID()}`;
  mkdirSync(path);
  for (const [name, value] of Object.entries(settings)) writeFileSync(`${path}/${controller}.${name}`, String(value));
  return {
    path,
    command: ["sh", "-c", 'echo $$ > "$0" && exec "$@"', `${path}/cgroup.procs`],
    remove: () => rmdirSync(path),
  };
}

/** Creates a group with a memory limit, which the OOM killer enforces. Returns the reason if it cannot be created. */
export function memoryGroup(megabytes: number): MemoryGroup | string {
  try {
    const group = controlGroup("memory", { limit_in_bytes: megabytes * 2 ** 20, swappiness: 0 });
    return {
      ...group,
      anonymousBytes: () => Number(/^rss (\d+)$/m.exec(readFileSync(`${group.path}/memory.stat`, "utf8"))?.[1]),
    };
  } catch (error) {
    return `no control group can be made here: ${reasonOf(error)}`;
  }
}

/** Creates a group with a CPU quota in cores: 0.25 is a pod's `limits.cpu: 250m`. Throws on failure. */
export function cpuGroup(cpus: number): CpuGroup {
  const group = controlGroup("cpu", { cfs_period_us: CPU_PERIOD_US });
  const limit = (cpus: number): void =>
    writeFileSync(`${group.path}/cpu.cfs_quota_us`, String(cpus === 0 ? -1 : Math.round(cpus * CPU_PERIOD_US)));
  limit(cpus);
  return { ...group, limit };
}

/**
 * Creates a group limited to `iops` reads and `iops` writes per second on the disk of `path`. Throws on failure.
 * `readBytesPerSecond` is unlimited if 0.
 */
export function diskGroup(path: string, iops: number, readBytesPerSecond = 0): DiskGroup {
  const { dev } = statSync(path);
  const device = `/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
  // A limit can be set only on a whole disk, not on a partition.
  const disk = readFileSync(existsSync(`${device}/partition`) ? `${device}/../dev` : `${device}/dev`, "utf8").trim();
  const group = controlGroup("blkio", { "throttle.read_bps_device": `${disk} ${readBytesPerSecond}` });
  const limit = (iops: number, writeBytesPerSecond = 0): void => {
    for (const [name, value] of Object.entries({ read_iops: iops, write_iops: iops, write_bps: writeBytesPerSecond }))
      writeFileSync(`${group.path}/blkio.throttle.${name}_device`, `${disk} ${value}`);
  };
  limit(iops);
  return { ...group, limit };
}
