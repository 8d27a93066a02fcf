/**
 * Breaks down a member's memory usage by component, for /debug/pprof/heap. The numbers come from counters, so a query
 * allocates almost nothing and triggers no garbage collection. It is safe near the memory limit.
 */
import { getHeapStatistics } from "node:v8";
import { memoryUsage } from "../../../base/io/node/memory-usage.ts";
import { systemText } from "../../../base/io/node/system-text.ts";
import type { ClientMemory } from "../../../wire/socket/client-memory.ts";
import { ENTRY_OVERHEAD_BYTES, EVENT_OVERHEAD_BYTES } from "../../member/config/memory-budget.ts";
import type { Member } from "../../member/member.ts";
import type { MemoryHolder } from "../http/profiles.ts";

export interface Holding extends MemoryHolder {
  /** The part of `bytes` that is on V8's heap. */
  readonly heapBytes: number;
}

/** The share of a connection's estimated memory that is on V8's heap. The rest is in OpenSSL, libuv and the kernel. */
const CONNECTION_HEAP_SHARE = 1 / 4;

function clientHoldings({ lasting, transitBytes }: ClientMemory): Holding[] {
  const { watches, streams, connections } = lasting;
  return [
    { name: "watches", bytes: watches, heapBytes: watches },
    { name: "open streams", bytes: streams, heapBytes: streams },
    { name: "connections", bytes: connections, heapBytes: CONNECTION_HEAP_SHARE * connections },
    { name: "requests and responses", bytes: transitBytes, heapBytes: 0 },
  ];
}

type MemoryHost = Pick<Member, "clientMemory" | "hub" | "state" | "stored">;

export function memberHoldings({ state, hub, stored, clientMemory }: MemoryHost): Holding[] {
  const { memory, backend } = state;
  const log = stored.storage.weigh();
  const logHeapBytes = ENTRY_OVERHEAD_BYTES * log.entries;
  const eventHeapBytes = EVENT_OVERHEAD_BYTES * hub.queued.events;
  return [
    { name: "key index", bytes: memory.indexBytes, heapBytes: 0 },
    { name: "leases", bytes: memory.leaseBytes, heapBytes: Math.min(memory.leaseBytes, memory.dataHeapBytes) },
    { name: "page cache", bytes: backend.cachedBytes, heapBytes: 0 },
    { name: "Raft log", bytes: log.dataBytes + logHeapBytes, heapBytes: logHeapBytes },
    { name: "queued watch events", bytes: hub.queued.bytes + eventHeapBytes, heapBytes: eventHeapBytes },
    ...clientHoldings(clientMemory),
  ];
}

/**
 * Returns the given components plus the rest of the resident memory. They add up to the resident set size, unless the
 * estimates exceed it.
 */
export function memoryHolders(holdings: readonly Holding[]): MemoryHolder[] {
  const { used_heap_size: usedBytes, total_physical_size: committedBytes } = getHeapStatistics();
  const namedHeapBytes = holdings.reduce((sum, { heapBytes }) => sum + heapBytes, 0);
  const fileKib = /^RssFile:\s*(\d+)/m.exec(systemText("/proc/self/status") ?? "")?.[1];
  const known = [
    ...holdings,
    { name: "V8 heap: other objects and garbage", bytes: usedBytes - namedHeapBytes },
    { name: "V8 heap: free space", bytes: committedBytes - Math.max(usedBytes, namedHeapBytes) },
    { name: "program files, which the kernel can drop", bytes: 1024 * Number(fileKib ?? 0) },
  ].map(({ name, bytes }) => ({ name, bytes: Math.max(0, Math.round(bytes)) }));
  const restBytes = known.reduce((rest, { bytes }) => rest - bytes, memoryUsage().rss);
  return [...known, { name: "unexplained: Node, dead buffers, and what malloc keeps", bytes: Math.max(0, restBytes) }];
}
