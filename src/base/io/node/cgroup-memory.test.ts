import assert from "node:assert/strict";
import { test } from "node:test";
import { cgroupMemoryLimit } from "./cgroup-memory.ts";

const V2 = "30 20 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw,memory_recursiveprot\n";
const v1 = (root: string): string => `${V2}40 36 0:36 ${root} /mem rw - cgroup cgroup rw,memory\n`;

function limitOf(groups: string, mounts: string, files: Record<string, string>): number | undefined {
  const all: Record<string, string> = { "/proc/self/cgroup": groups, "/proc/self/mountinfo": mounts, ...files };
  return cgroupMemoryLimit((path) => all[path]);
}

test("under cgroup v2, the lowest limit of the group and its ancestors applies", () => {
  const own = { "/cg/slice/unit/memory.max": "max\n" };
  assert.equal(limitOf("0::/slice/unit\n", V2, own), Number.POSITIVE_INFINITY);
  assert.equal(limitOf("0::/slice/unit\n", V2, { ...own, "/cg/slice/memory.max": "500\n" }), 500);
  assert.equal(limitOf("0::/\n", V2, { "/cg/memory.max": "500\n", "/cg/memory.high": "400\n" }), 400);
});

test("under cgroup v1, hard limits apply and the soft limit is ignored", () => {
  const groups = "5:cpu:/\n4:memory:/a/b\n0::/\n";
  const own = { "/mem/a/b/memory.limit_in_bytes": "900\n", "/mem/a/b/memory.soft_limit_in_bytes": "100\n" };
  assert.equal(limitOf(groups, v1("/"), own), 900);
  assert.equal(limitOf(groups, v1("/"), { ...own, "/mem/a/memory.limit_in_bytes": "500\n" }), 500);
});

test("a container that sees only its own v1 cgroup detects its pod's limit", () => {
  const files = { "/mem/memory.limit_in_bytes": "900\n", "/mem/memory.stat": "rss 1\nhierarchical_memory_limit 300\n" };
  assert.equal(limitOf("4:memory:/pod\\x2d1/c\n", v1("/pod\\134x2d1/c"), files), 300);
});

test("the limit is unknown if the files of the process's cgroup are unreadable", () => {
  assert.equal(
    cgroupMemoryLimit(() => undefined),
    undefined,
  );
  assert.equal(limitOf("0::/a\n", V2, {}), undefined);
  assert.equal(limitOf("4:memory:/a\n", v1("/other"), { "/mem/memory.limit_in_bytes": "1\n" }), undefined);
});
