import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { type LogFields, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { cpuWaitReader } from "../../../base/io/node/cpu-wait.ts";
import { RecentWaits } from "../../state/latency/recent-waits.ts";
import { SlownessLog } from "./slowness-log.ts";

test("repeats of a warning are counted by cause, and the slowest repeat is reported", () => {
  const clock = new HandClock();
  const lines: [string, LogFields | undefined][] = [];
  const logger = {
    ...SILENT_LOGGER,
    warn: (message: string, fields?: LogFields) => void lines.push([message, fields]),
  };
  const wait = { queuedMs: 0, throttledMs: 0, ranMs: 0, readLimit: () => 1 };
  const log = new SlownessLog({
    clock,
    logger,
    cpuWait: () => ({ ...wait }),
    waits: new RecentWaits(),
    roundTripMs: () => 0,
  });
  log.start();
  const warn = (tookMs: number): void => log.warn("slow", { tookMs, needsPeers: true, fields: () => ({ tookMs }) });
  Object.assign(wait, { queuedMs: 200, throttledMs: 200 });
  for (let i = 0; i < 1000; i++) warn(i === 500 ? 900 : 300);
  assert.equal(lines.length, 20);
  assert.deepEqual([lines[0]![1]!.cause, lines[0]![1]!["cpu-wait"]], ["cpu", "200ms"]);
  clock.advance(60_000);
  const { slowest, ...summary } = lines[20]![1]!;
  assert.deepEqual(summary, { repeated: "slow", omitted: 980, causes: { cpu: 979, other: 1 } });
  assert.equal((slowest as LogFields).tookMs, 900);
  for (let i = 0; i < 21; i++) warn(300);
  log.stop();
  assert.deepEqual([lines.length, lines.at(-1)![1]!.omitted], [42, 1]);
});

test("cpuWaitReader() reads both kinds of control group, and nothing where there is no /proc", () => {
  const waitOf = (files: Record<string, string>) => cpuWaitReader((path) => files[path])();
  const schedstat = { "/proc/self/schedstat": "5 7000000 2\n" };
  const v1 = {
    "/proc/self/cgroup": "3:cpuset:/x\n2:cpu,cpuacct:/pod\n0::/\n",
    "/proc/self/mountinfo":
      "1 1 0:1 / /s rw - cgroup cgroup rw,cpuset\n1 1 0:1 / /c rw - cgroup cgroup rw,cpu,cpuacct\n",
    "/c/pod/cpu.stat": "nr_throttled 4\nthrottled_time 3000000\n",
  };
  const v2 = {
    "/proc/self/cgroup": "0::/pod\n",
    "/proc/self/mountinfo": "1 1 0:1 / /c rw - cgroup2 cgroup2 rw\n",
    "/c/pod/cpu.stat": "nr_throttled 4\nthrottled_usec 3000\n",
  };
  for (const group of [v1, v2]) {
    const files: Record<string, string> = { ...schedstat, ...group };
    const wait = cpuWaitReader((path) => files[path]);
    assert.deepEqual([wait()?.queuedMs, wait()?.throttledMs], [7, 0], "what came before this process does not count");
    files["/c/pod/cpu.stat"] = files["/c/pod/cpu.stat"]!.replace(" 3000", " 5000");
    assert.deepEqual([wait()?.queuedMs, wait()?.throttledMs], [7, 2]);
    assert.ok(wait()!.ranMs > 0);
  }
  assert.equal(waitOf({}), undefined);
});

test("cpuWaitReader() sees the CPU limit of an ancestor", () => {
  const files: Record<string, string> = {
    "/proc/self/cgroup": "0::/slice/unit\n",
    "/proc/self/mountinfo": "1 1 0:1 / /c rw - cgroup2 cgroup2 rw\n",
    "/c/slice/unit/cpu.stat": "throttled_usec 0\n",
    "/c/slice/cpu.stat": "throttled_usec 1000\n",
  };
  const wait = cpuWaitReader((path) => files[path]);
  files["/c/slice/cpu.stat"] = "throttled_usec 9000\n";
  assert.equal(wait()?.throttledMs, 8);
});

test("cpuWaitReader() reads the lowest CPU limit of a control group and its ancestors, as it is now", () => {
  const kinds = [
    ["1:cpu:", "cgroup cgroup rw,cpu", "cpu.cfs_quota_us", "-1\n", (quota: number) => `${quota}\n`],
    ["0::", "cgroup2 cgroup2 rw", "cpu.max", "max 50000\n", (quota: number) => `${quota} 50000\n`],
  ] as const;
  for (const [prefix, mount, name, none, limited] of kinds) {
    const files: Record<string, string> = {
      "/proc/self/cgroup": `${prefix}/pod/member\n`,
      "/proc/self/mountinfo": `1 1 0:1 / /c rw - ${mount}\n`,
    };
    const [pod, member] = [`/c/pod/${name}`, `/c/pod/member/${name}`];
    for (const group of ["/c/pod", "/c/pod/member"]) {
      files[`${group}/cpu.stat`] = "throttled_usec 0\n";
      files[`${group}/cpu.cfs_period_us`] = "50000\n";
    }
    const { readLimit } = cpuWaitReader((path) => files[path])()!;
    const limitWith = (texts: Record<string, string>): number => {
      Object.assign(files, texts);
      return readLimit();
    };
    assert.equal(readLimit(), Number.POSITIVE_INFINITY);
    assert.equal(limitWith({ [pod]: none, [member]: none }), Number.POSITIVE_INFINITY);
    assert.equal(limitWith({ [member]: limited(100_000) }), 2);
    assert.equal(limitWith({ [pod]: limited(5000) }), 0.1);
  }
});
