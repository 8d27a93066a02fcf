/**
 * The first start of a restored member: it waits for the other restored members, and adopts their cluster ID if
 * necessary. `restoredStep()` makes the decisions.
 */

import { assert } from "../base/assert.ts";
import { idHex } from "../base/bytes.ts";
import { sleep } from "../base/io/clock.ts";
import { withClosing } from "../base/io/closing.ts";
import { Metadata } from "../base/proto/generated/etcdserver.ts";
import { remedyText, withLead } from "../base/remedy/problem.ts";
import { finishRestore, replaceMember } from "../base/remedy/procedures.ts";
import { requireUnlocked } from "../etcd/disk/data-dir.ts";
import { segmentFileName } from "../etcd/disk/wal/format/file-name.ts";
import { Wal } from "../etcd/disk/wal/wal.ts";
import { readWal } from "../etcd/disk/wal/wal-reader.ts";
import { joinFacts, memberPlace } from "../etcd/member/config/member-place.ts";
import { waitLog } from "../etcd/member/wait-log.ts";
import type { Survey } from "../recovery/survey/survey.ts";
import type { JoinEnvironment } from "./join/join-environment.ts";
import {
  hasDerivedId,
  hasLostSupport,
  type RestoredMember,
  type RestoredStep,
  restoredStatus,
  restoredStep,
} from "./join/rules/restored-step.ts";
import { probeMembers, whileListening } from "./repair/peer-search.ts";
import { adoptRevision } from "./restored-revision.ts";

/**
 * How long a member waits if its cluster ID was derived from the restore's flags, as in etcd. There is no ID to agree
 * on then. The member only needs to notice peers that are already running or are starting at the same time.
 */
const DERIVED_ID_WAIT_MS = 2000;
const RETRY_MS = 100;
/**
 * How long to keep responding after a majority is reached, so that the other members see the same majority. This member
 * stops responding while it opens its database.
 */
const LINGER_MS = 400;
const STAGING_FOLDER = "adopting";

export function awaitRestoredPeers(environment: JoinEnvironment, own: RestoredMember): Promise<RestoredStep> {
  const { clock, config, activity } = environment;
  activity?.noteData("restored");
  activity?.begin("waiting", "it was restored, and starts together with the other restored members");
  const endMs = clock.now() + (hasDerivedId(own) ? DERIVED_ID_WAIT_MS : Number.POSITIVE_INFINITY);
  const others = own.members.filter(({ id, isLearner }) => id !== own.memberId && !isLearner);
  const hint = remedyText([
    ...withLead("To restore the cluster,", finishRestore()),
    ...withLead(
      "To keep the data of a cluster that runs, stop this member instead.",
      replaceMember(memberPlace(config), joinFacts(config)),
    ),
  ]);
  const logWait = waitLog(environment, "waiting for the other restored members", hint);
  // This member's probes carry headers that identify it as restored. An empty peer whose --initial-cluster lists only
  // itself has no other way to learn of the restore.
  const peers = { ...environment.peers, probe: (url: string) => environment.peers.probe(url, own) };
  const wait = async (): Promise<RestoredStep> => {
    for (; clock.now() < endMs; await sleep(clock, RETRY_MS)) {
      const states = await probeMembers({ ...environment, peers }, others, endMs - clock.now());
      const step = restoredStep(own, states);
      const waiting = others.filter(({ name, id }) => states.get(name || idHex(id))?.kind === "empty");
      if (step.kind === "start" && [...states.values()].some(({ kind }) => kind === "empty")) {
        await sleep(clock, LINGER_MS);
        // A peer may have been about to adopt a third member's ID, which would leave this member alone with its own.
        const later = await probeMembers({ ...environment, peers }, hasDerivedId(own) ? [] : waiting, LINGER_MS);
        if (hasLostSupport(own, states, later)) continue;
      }
      if (step.kind === "wait") logWait(step.reason);
      else if (step.kind !== "adopt" || !hasDerivedId(own)) return step;
    }
    return { kind: "start" };
  };
  return whileListening(environment, wait, restoredStatus(own));
}

/**
 * Changes the cluster ID, which only the WAL stores. Writes a new WAL segment in a staging folder, and replaces the old
 * segment with one atomic rename.
 */
export async function adoptClusterId(
  environment: JoinEnvironment,
  { log, readLog }: Survey,
  clusterId: bigint,
): Promise<void> {
  const { fileSystem, clock, logger, dirs } = environment;
  await requireUnlocked(environment);
  const read = await readWal(fileSystem, dirs.wal, { index: 0, term: 0 });
  assert(read.ok && log.isRestored && readLog !== undefined, "only a restored log changes its cluster ID");
  await adoptRevision(environment, { from: log.owner!.clusterId, to: clusterId });
  const directory = `${dirs.wal}/${STAGING_FOLDER}`;
  const name = segmentFileName(0, 0);
  await fileSystem.remove(`${directory}/${name}`);
  const metadata = Metadata.encode({ nodeID: log.owner!.memberId, clusterID: clusterId });
  const wal = await Wal.create({ fileSystem, clock, log: logger, directory, failsWhenFull: true }, metadata);
  await withClosing(wal, async () => {
    await wal.save(read.contents.hardState, read.contents.entries);
    await wal.saveSnapshot(readLog.start);
  });
  await fileSystem.rename(`${directory}/${name}`, `${dirs.wal}/${name}`);
  await fileSystem.syncDirectory(dirs.wal);
  await environment.removeTree?.(directory);
  logger.info("took the cluster ID of the other restored members", { "cluster-id": idHex(clusterId) });
}
