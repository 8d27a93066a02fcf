/**
 * Reads the memory limit of this process's cgroup and its ancestors. `process.constrainedMemory()` is not enough: it
 * reads only the process's own cgroup, and it treats cgroup v1's soft limit, which the kernel does not enforce, as a
 * limit. Formats: cgroups(7), proc_pid_mountinfo(5).
 */
import { posix } from "node:path";

/** Returns a file's text, or undefined if the file cannot be read. */
type ReadText = (path: string) => string | undefined;

/** Above `memory.high` a process is throttled, which is as bad for a member as being killed. */
const V2_LIMITS = ["memory.max", "memory.high"];
const V1_LIMITS = ["memory.limit_in_bytes"];

/**
 * Returns the limit in bytes: Infinity or a huge number if there is no limit, and undefined if no limit file can be
 * read.
 */
export function cgroupMemoryLimit(read: ReadText): number | undefined {
  const { isV1, directories } = cgroupDirectories(read, "memory");
  if (directories.length === 0) return undefined;
  // `hierarchical_memory_limit` also covers ancestor cgroups that are not visible in a container.
  const inherited = isV1 && /^hierarchical_memory_limit (\d+)$/m.exec(read(`${directories[0]}/memory.stat`) ?? "");
  if (inherited) return Number(inherited[1]);
  const texts = directories.flatMap((path) =>
    (isV1 ? V1_LIMITS : V2_LIMITS).flatMap((name) => read(`${path}/${name}`) ?? []),
  );
  return texts.length === 0 ? undefined : Math.min(...texts.map((text) => Number(text) || Number.POSITIVE_INFINITY));
}

/**
 * Returns the directory of this process's cgroup for a controller, followed by those of its ancestors up to the mount
 * point.
 */
export function cgroupDirectories(
  read: ReadText,
  controller: "memory" | "cpu",
): { readonly isV1: boolean; readonly directories: string[] } {
  const groups = read("/proc/self/cgroup") ?? "";
  const v1Group = new RegExp(`^\\d+:(?:[^:\\n]*,)?${controller}(?:,[^:\\n]*)?:(.*)$`, "m").exec(groups)?.[1];
  const group = v1Group ?? /^0::(.*)$/m.exec(groups)?.[1];
  const isV1 = v1Group !== undefined;
  const mountType = isV1 ? new RegExp(` - cgroup \\S+ \\S*\\b${controller}\\b`) : / - cgroup2 /;
  const mountInfo = read("/proc/self/mountinfo") ?? "";
  return { isV1, directories: group === undefined ? [] : groupDirectories(group, mountType, mountInfo) };
}

function groupDirectories(group: string, mountType: RegExp, mountInfo: string): string[] {
  for (const line of mountInfo.split("\n")) {
    if (!mountType.test(line)) continue;
    const [root = "/", mountPoint = "/"] = line.split(" ").slice(3, 5).map(unescapeOctal);
    const names = posix.relative(root, group).split("/").filter(Boolean);
    if (names[0] === "..") continue;
    return [...names.map((_, up) => posix.join(mountPoint, ...names.slice(0, names.length - up))), mountPoint];
  }
  return [];
}

function unescapeOctal(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}
