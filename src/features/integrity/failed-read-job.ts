/** Periodically retries reads of the database or WAL that failed, so that a transient disk error needs no repair. */
import { isReadable } from "../../base/io/uncached.ts";
import { recheckFailedRead } from "../../etcd/disk/bolt/failed-reads.ts";
import type { Wal } from "../../etcd/disk/wal/wal.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import { type Job, periodicJob } from "../../etcd/member/upkeep/job.ts";

const RECHECK_MS = 1000;

type FailedReadHost = Pick<MemberHost, "clock" | "logger" | "state" | "damage">;

export function failedReadJob(member: FailedReadHost, wal: Pick<Wal, "durableSegments">): Job {
  const options = { periodMs: RECHECK_MS, failureMessage: "failed to repeat a read that had failed" };
  return periodicJob(member, options, async () => {
    await recheckDatabase(member);
    const damage = member.damage.wal;
    if (damage?.failedRead === undefined) return;
    const segment = wal.durableSegments.find(({ path }) => path === damage.path);
    if (segment !== undefined && (await isReadable(segment.file, damage.failedRead)) && member.damage.wal === damage)
      member.damage.wal = undefined;
  });
}

async function recheckDatabase({ state: { backend }, damage }: FailedReadHost): Promise<void> {
  const { file, verifier } = backend.file.pager;
  if (verifier.failedRead === undefined) return;
  const reader = backend.pinCommitted();
  await recheckFailedRead(file, verifier).finally(() => reader.release());
  damage.refresh();
}
