/** The points of the sweep. Each axis varies one or two settings, and leaves the others at ordinary values. */
import { readFileSync } from "node:fs";
import { freemem, tmpdir } from "node:os";
import { reasonOf } from "../../src/base/errors/failure-reason.ts";
import { containersMissing } from "../../test/real/container-network.ts";
import { diskGroup } from "../../test/support/control-group.ts";
import { type DiskSetting, measureDisk } from "./disk-point.ts";
import { measureOperations, type OperationsSetting, operationKinds } from "./operations-point.ts";
import type { Point } from "./point.ts";
import { measureServing, type Setting } from "./serving-point.ts";

const ROUND_TRIPS_MS = [0, 2, 6, 14, 30, 50, 70, 100];
/** The size of a pod. */
const OBJECT_BYTES = 7000;
/** The reads come first, so that each finds the same database whichever workloads are repeated. */
const CLIENT_WORKS = ["gets", "list", "pages", "history", "watch", "puts"];
const MEMBER_WORKS = ["gets", "watch", "puts", "restart"];
/** The memory per connection, of etcd and the load generator together. */
const CONNECTION_BYTES = 200_000;
const SPARE_DESCRIPTORS = 1000;

function serving(name: string, setting: Setting, works: readonly string[]): Point {
  return {
    name,
    works,
    obstacle: () => memoryObstacle(setting) ?? connectionsObstacle(setting),
    measure: (subject, chosen) => measureServing(setting, subject, chosen),
  };
}

function disk(name: string, setting: DiskSetting, works: readonly string[]): Point {
  return {
    name,
    works,
    obstacle: () => memoryObstacle(setting) ?? diskObstacle(),
    measure: (subject, chosen) => measureDisk(setting, subject, chosen),
  };
}

function operations(setting: OperationsSetting): Point {
  return {
    name: `operations/${setting.via}/${setting.count}`,
    works: operationKinds(setting),
    measure: (subject, chosen) => measureOperations(setting, subject, chosen),
  };
}

function memoryObstacle({ megabytes }: { readonly megabytes?: number }): string | undefined {
  return (megabytes !== undefined && containersMissing()) || undefined;
}

function diskObstacle(): string | undefined {
  try {
    diskGroup(tmpdir(), 1).remove();
    return undefined;
  } catch (error) {
    return `the disk of ${tmpdir()} cannot be throttled: ${reasonOf(error)}`;
  }
}

function connectionsObstacle({ connections = 1 }: Setting): string | undefined {
  const limit = Number(/^Max open files +\S+ +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1]);
  if (connections + SPARE_DESCRIPTORS > limit) return `a process may open only ${limit} files here (ulimit -Hn)`;
  const bytes = connections * CONNECTION_BYTES;
  return bytes > freemem() ? `it needs ${Math.ceil(bytes / 1e9)} GB of free memory` : undefined;
}

const crowd = (watchers: number, connections: number): Setting => ({ valueBytes: 100, watchers, connections });

export const POINTS: readonly Point[] = [
  ...ROUND_TRIPS_MS.map((ms) =>
    serving(`clients/${ms}ms`, { valueBytes: OBJECT_BYTES, clientRoundTripMs: ms }, CLIENT_WORKS),
  ),
  ...[100, 1000, 10_000, 100_000, 1_000_000].flatMap((valueBytes) =>
    [0, 20].map((ms) => serving(`values/${valueBytes}B/${ms}ms`, { valueBytes, clientRoundTripMs: ms }, CLIENT_WORKS)),
  ),
  ...ROUND_TRIPS_MS.map((ms) =>
    serving(`members/${ms}ms`, { valueBytes: OBJECT_BYTES, memberRoundTripMs: ms }, MEMBER_WORKS),
  ),
  ...[100, 100_000, 1_000_000].map((valueBytes) =>
    serving(`members/${valueBytes}B/30ms`, { valueBytes, memberRoundTripMs: 30 }, MEMBER_WORKS),
  ),
  ...(["grpc", "gateway", "proxy", "client"] as const).flatMap((via) =>
    [128, 8000].map((count) => operations({ via, count })),
  ),
  ...[1, 100, 10_000, 200_000].map((n) => serving(`watchers/${n}`, crowd(n, Math.ceil(n / 1000)), ["crowd"])),
  serving("watchers/one-stream/50000/20ms", { ...crowd(50_000, 1), clientRoundTripMs: 20 }, ["crowd"]),
  ...[100, 1000, 15_000, 200_000].map((n) => serving(`connections/${n}`, crowd(n, n), ["crowd"])),
  ...[128, 256, 512, 1024].map((megabytes) =>
    serving(`memory/${megabytes}MiB`, { valueBytes: OBJECT_BYTES, megabytes }, CLIENT_WORKS),
  ),
  serving("memory/1000000B/256MiB", { valueBytes: 1_000_000, megabytes: 256 }, CLIENT_WORKS),
  serving("memory/watchers/200000/512MiB", { ...crowd(200_000, 200), megabytes: 512 }, ["crowd"]),
  serving("memory/connections/3000/512MiB", { ...crowd(3000, 3000), megabytes: 512 }, ["crowd"]),
  disk("disk/cold/stop", { cache: "cold", signal: "SIGTERM" }, ["pages", "gets", "history", "hash", "compaction"]),
  disk("disk/cold/kill", { cache: "cold", signal: "SIGKILL" }, ["pages"]),
  disk("disk/warm/stop", { cache: "warm", signal: "SIGTERM" }, ["pages"]),
  disk("disk/256MiB/cold/stop", { cache: "cold", signal: "SIGTERM", megabytes: 256 }, ["pages"]),
];
