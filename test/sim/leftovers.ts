/**
 * Checks that no calls, compactions, readers or files have leaked once the faults are over and all clients are served.
 */
import { readCompactionMarks } from "../../src/etcd/state/mvcc/compaction-marks.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { LongCalls } from "./long-calls.ts";
import type { SimulatedNode } from "./node.ts";
import type { RoomKeeper } from "./room-keeper.ts";
import { Violation } from "./violation.ts";

const END_MS = 30_000;
/** Some clients take a backup of several megabytes at a few blobs a second. */
const ANSWER_MS = 60_000;

export async function checkLeftovers(cluster: SimulatedCluster, calls: LongCalls, room: RoomKeeper): Promise<void> {
  if (!(await cluster.runUntil(() => calls.unanswered.length === 0, ANSWER_MS)))
    throw new Violation(`${ANSWER_MS} ms after the faults there is no answer to ${calls.unanswered.join("; ")}`);
  // A slow member may have many defragmentations queued, so each gets its own time limit.
  for (let left = room.unanswered; left > 0; left = room.unanswered)
    if (!(await cluster.runUntil(() => room.unanswered < left, ANSWER_MS)))
      throw new Violation(`none of ${left} defragmentations has ended in ${ANSWER_MS} ms`);
  // Periodic corruption checks briefly hold a reader, so it is enough that each member is clean at some moment.
  let left = cluster.nodes;
  const areClear = (): boolean => {
    left = left.filter((node) => leftoversOf(node).length > 0);
    return left.length === 0;
  };
  if (!(await cluster.runUntil(areClear, END_MS)))
    throw new Violation(left.map((node) => `${node.name}: ${leftoversOf(node).join(", ")}`).join("; "));
  // A graceful stop must finish, and close every file.
  await cluster.await(Promise.all(cluster.nodes.map((node) => cluster.stop(node))), 2 * END_MS, "a stop");
  cluster.findings.raise();
}

function leftoversOf(node: SimulatedNode): string[] {
  const { backend, store } = node.running!.member.state;
  const { scheduled, finished } = readCompactionMarks(backend);
  const left: string[] = [];
  if (scheduled !== finished || (scheduled ?? 0) < store.compactRevision)
    left.push(
      `the compaction at ${store.compactRevision} has not ended (scheduled ${scheduled}, finished ${finished})`,
    );
  if (backend.openReaders > 0) left.push(`${backend.openReaders} readers`);
  const databases = node.disk.openPaths("all").filter((path) => path.includes("/snap/"));
  if (databases.length !== 1) left.push(`open files ${databases.join()}`);
  return left;
}
