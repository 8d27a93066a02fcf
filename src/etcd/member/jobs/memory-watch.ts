/**
 * Periodically updates the member's `MemoryGauge` and the client and watch limits derived from it. Logs a warning when
 * memory is low.
 */
import type { MemberHost } from "../member-host.ts";
import { type Job, timerJob } from "../upkeep/job.ts";

const STEP_MS = 1000;
const REPEAT_MS = 600_000;

export function memoryWatch(
  member: Pick<MemberHost, "clientMemory" | "clock" | "config" | "hub" | "logger" | "state">,
): Job {
  const { clientMemory, clock, config, hub, logger } = member;
  let quietUntilMs = Number.NEGATIVE_INFINITY;
  return timerJob(clock, { periodMs: STEP_MS, runsAtStart: true }, () => {
    const { memory, store, lessor } = member.state;
    memory.step();
    clientMemory.resize(memory.clientLimits);
    clientMemory.measure();
    hub.limitQueues(Math.min(config.watchTotalBytes, clientMemory.transitBytesMax));
    if (!memory.isLow || clock.now() < quietUntilMs) return;
    quietUntilMs = clock.now() + REPEAT_MS;
    logger.warn("the member is near its memory limit; raise the limit", {
      "limit-bytes": config.memoryBytes,
      "needed-bytes": memory.neededBytes,
      "index-and-leases-bytes": memory.dataBytes,
      "connections-and-watches-bytes": clientMemory.lastingBytes,
      keys: store.index.size,
      leases: lessor.size,
      watches: hub.watcherCount,
    });
  });
}
