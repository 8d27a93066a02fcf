/** Keeps the member's `MemoryGauge` current, and tells the log when the data nears the memory limit. */
import type { MemberHost } from "../member-host.ts";
import { type Job, timerJob } from "./job.ts";

const STEP_MS = 1000;
const REPEAT_MS = 600_000;

export function memoryWatch(member: Pick<MemberHost, "clock" | "config" | "logger" | "state">): Job {
  const { clock, config, logger } = member;
  let quietUntilMs = Number.NEGATIVE_INFINITY;
  return timerJob(clock, { periodMs: STEP_MS, runsAtStart: true }, () => {
    const { memory, store, lessor } = member.state;
    memory.step();
    if (!memory.isLow || clock.now() < quietUntilMs) return;
    quietUntilMs = clock.now() + REPEAT_MS;
    logger.warn("the member is near its memory limit; raise the limit", {
      "limit-bytes": config.memoryBytes,
      "needed-bytes": memory.neededBytes,
      "index-and-leases-bytes": memory.dataBytes,
      keys: store.index.size,
      leases: lessor.size,
    });
  });
}
