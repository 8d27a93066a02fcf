/** A limit on memory as a container has it: a control group (version 1) below the one of this process. The kernel kills what needs more. */
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { reasonOf } from "../../src/base/failure-reason.ts";

export interface MemoryGroup {
  /** What a command is put behind to run in the group, as the same process. */
  readonly command: readonly string[];
  /** Memory of the group that the kernel cannot take back, in bytes: all but the pages of files. */
  anonymousBytes(): number;
  /** Its processes must have ended. */
  remove(): void;
}

/** A new group with that limit, or why there is none. */
export function memoryGroup(megabytes: number): MemoryGroup | string {
  try {
    const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
    if (own === undefined) return "memory is not limited by control groups of version 1 here";
    const path = `/sys/fs/cgroup/memory${own}/etcd-ts-${crypto.randomUUID()}`;
    mkdirSync(path);
    writeFileSync(`${path}/memory.limit_in_bytes`, String(megabytes * 2 ** 20));
    writeFileSync(`${path}/memory.swappiness`, "0");
    return {
      command: ["sh", "-c", 'echo $$ > "$0" && exec "$@"', `${path}/cgroup.procs`],
      anonymousBytes: () => Number(/^rss (\d+)$/m.exec(readFileSync(`${path}/memory.stat`, "utf8"))?.[1]),
      remove: () => rmdirSync(path),
    };
  } catch (error) {
    return `no control group can be made here: ${reasonOf(error)}`;
  }
}
