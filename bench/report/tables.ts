/** The tables of the performance page and the README, by the name in their marker. */
import { ROWS } from "../sick-member/rows.ts";
import { SICK_FIGURES } from "../sick-member/tables.ts";

export interface Row {
  readonly label: string;
  /** A name in sections.ts. */
  readonly section: string;
  /** The name under which that section's benchmark records it. For a name that ends in "per s", more is better. */
  readonly figure: string;
}

/** `labels` maps each figure to its label. */
function rows(section: string, labels: Readonly<Record<string, string>>): Row[] {
  return Object.entries(labels).map(([figure, label]) => ({ label, section, figure }));
}

function throughput(section: string, workloads: Readonly<Record<string, string>>): Row[] {
  return [
    ...Object.entries(workloads).flatMap(([name, label]) =>
      rows(section, { [`${name}: per s`]: `${label}: per second` }),
    ),
    ...rows(section, {
      "put, 100 clients: CPU us": "CPU per put of 100 clients, µs",
      "linearizable get, 100 clients: CPU us": "CPU per get of 100 clients, µs",
      "resident MiB": "resident memory afterwards, MiB",
    }),
  ];
}

function rented(labels: Readonly<Record<string, string>>): Row[] {
  return Object.entries({ iops: "500 IOPS", cpu: "a quarter of a core", distance: "30 ms between members" }).flatMap(
    ([name, machine]) => rows(`rented-${name}`, labels).map((row) => ({ ...row, label: `${machine}: ${row.label}` })),
  );
}

function largeOperations(phases: Readonly<Record<string, string>>): Row[] {
  return Object.entries(phases).flatMap(([name, label]) =>
    rows("large-operations", {
      [`${name}: longest put ms`]: `${label}: longest put, ms`,
      [`${name}: s`]: `${label}: duration, s`,
    }),
  );
}

const SMALL_REQUESTS = {
  "put, 1 client": "puts of 1 client",
  "put, 100 clients": "puts of 100 clients",
  "linearizable get, 1 client": "linearizable gets of 1 client",
  "linearizable get, 100 clients": "linearizable gets of 100 clients",
};

const RENTED_PUTS = {
  "steady puts: p99, ms": "put p99, ms",
  "during a compaction and a defragmentation: p99, ms": "put p99 during maintenance, ms",
};

const KUBERNETES = rows("kubernetes", {
  "steady: CPU us per update": "200 updates/s: CPU per update, µs",
  "steady: p50 ms": "200 updates/s: update p50, ms",
  "steady: p99 ms": "200 updates/s: update p99, ms",
  "steady: progress request p50 ms": "200 updates/s: progress request p50, ms",
  "steady: progress request p99 ms": "200 updates/s: progress request p99, ms",
  "steady: consistent get p50 ms": "200 updates/s: consistent get p50, ms",
  "steady: disk kB per update and member": "200 updates/s: kB written per update and member",
  "flat out: updates per s": "flat out: updates per second",
  "flat out: CPU us per update": "flat out: CPU per update, µs",
  "flat out: progress request p50 ms": "flat out: progress request p50, ms",
  "flat out: progress request p99 ms": "flat out: progress request p99, ms",
  "relist in pages of 500: s": "relist in pages of 500, s",
  "compaction: CPU us per old revision": "compaction: CPU per removed revision, µs",
  "idle: millicores per member": "idle after the start: millicores per member",
  "steady: anonymous MiB per member": "200 updates/s: anonymous memory per member, MiB",
  "end: anonymous MiB per member": "at the end: anonymous memory per member, MiB",
  "end: peak resident MiB per member": "peak resident memory per member, MiB",
});

export const PAGE_TABLES: Readonly<Record<string, readonly Row[]>> = {
  "Kubernetes traffic": KUBERNETES,
  "One member": throughput("one-member", {
    ...SMALL_REQUESTS,
    "list 1000 keys x 1 KiB, 10 clients": "lists of 1000 keys by 10 clients",
    "watch, 100 streams x 100 watchers": "events for 10,000 watchers",
  }),
  "Three members": throughput("three-members", SMALL_REQUESTS),
  "Rented machines": rented({ ...RENTED_PUTS, "a follower catches up, s": "a member catches up, s" }),
  "A million keys": rows("restart", {
    "restart after a kill, s": "restart after a kill, s",
    "clean stop, s": "clean stop, s",
    "restart after a clean stop, s": "restart after a clean stop, s",
    "anonymous memory, MiB": "anonymous memory after the load, MiB",
    "restart after a kill: anonymous memory, MiB": "anonymous memory after a restart, MiB",
  }),
  "Large operations": [
    ...rows("large-operations", { "nothing else, 3 s: longest put ms": "no operation: longest put, ms" }),
    ...largeOperations({
      "list all keys and values": "list everything",
      HashKV: "HashKV",
      snapshot: "snapshot",
      "overwrite a tenth, compact (physical)": "overwrite a tenth and compact",
      defragment: "defragment",
      "delete all in one request": "delete everything",
    }),
  ],
  "Memory per key": rows("index", {
    "ascending: bytes after create": "key of 17 bytes, written in order: bytes",
    "pods: bytes after create": "key of 64 bytes, written in random order: bytes",
    "pods: bytes after update": "the same with a second revision: bytes",
    "pods: bytes after attach to leases": "the same after a compaction, on a lease: bytes",
  }),
  "Continuous backup": rows("backup", {
    "put rate with / without": "put rate with the backup, relative to without",
    "longest lag ms": "longest lag of the backup, ms",
    "longest restore: s": "restore of 100,000 logged puts, s",
    "longest restore: peak MiB": "peak memory of that restore, MiB",
  }),
  Follower: rows("follower", {
    "steady: lag p50 ms": "200 updates/s: lag p50, ms",
    "steady: lag p99 ms": "200 updates/s: lag p99, ms",
    "flat out: updates per s": "flat out: updates per second at the source",
    "flat out: lag p50 ms": "flat out: lag p50, ms",
    "flat out: lag p99 ms": "flat out: lag p99, ms",
    "CPU of the member that is read / other": "CPU of the member that is read, relative to one that is not",
  }),
  "Command line": rows("etcdctl", { "get: ms": "`etcdctl get` with the start of its process, ms" }),
};

/** This section's tables on the page have different columns, and are in sick-member/tables.ts. */
export const SICK_SECTION = "sick-member";

export const README_TABLES: Readonly<Record<string, readonly Row[]>> = {
  Headline: [
    ...rows("kubernetes", {
      "flat out: updates per s": "Kubernetes, flat out: updates per second",
      "flat out: CPU us per update": "Kubernetes, flat out: CPU per update, µs",
      "steady: CPU us per update": "Kubernetes, 200 updates/s: CPU per update, µs",
      "steady: p99 ms": "Kubernetes, 200 updates/s: update p99, ms",
      "end: anonymous MiB per member": "Kubernetes: anonymous memory per member, MiB",
      "end: peak resident MiB per member": "Kubernetes: peak resident memory per member, MiB",
    }),
    ...rows("rented-iops", {
      "during a compaction and a defragmentation: p99, ms": "maintenance with 500 IOPS: put p99, ms",
    }),
    ...["kill", "vanish", "disk", "cpu", "loss", "link"].flatMap((fault) =>
      rows(SICK_SECTION, { [`${fault}: pinned slow`]: `slow requests if ${ROWS[fault]!.title}` }),
    ),
  ],
};

/** The figures that the tables need from a section. */
export function sectionFigures(section: string): readonly string[] {
  if (section === SICK_SECTION) return SICK_FIGURES;
  return Object.values(PAGE_TABLES)
    .flat()
    .flatMap((row) => (row.section === section ? [row.figure] : []));
}
