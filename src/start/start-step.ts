/**
 * One round of a start: surveys the data directory (reads it without changing it), looks up the action in
 * `start/rules/start-table.ts`, and carries it out.
 */
import { reasonOf } from "../base/errors/failure-reason.ts";
import { ignoreFileError } from "../base/io/discard.ts";
import { requireUnlocked } from "../etcd/disk/data-dir.ts";
import { entryCheck } from "../etcd/member/entry-check.ts";
import { removeMarker } from "../recovery/markers/marker-file.ts";
import { requestVouch } from "../recovery/markers/vouch.ts";
import { assess } from "../recovery/rules/findings.ts";
import { surveyDataDir } from "../recovery/survey/survey.ts";
import { change, type Repaired } from "./change.ts";
import { Inquiry, type StartMemory, type StartPorts } from "./inquiry.ts";
import type { JoinPeers } from "./join/join-environment.ts";
import { type LaunchPlan, planLaunch } from "./launch-plan.ts";
import { refusalOf, repairHint, unusableFilesError } from "./refusal.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";
import { RestoredMeanwhileError, RestoreWatch } from "./restore-watch.ts";
import { damagedCopyEnd } from "./rules/start-doubt.ts";
import { decide, type Launch, type Question, type Situation } from "./rules/start-table.ts";
import { startMode } from "./start-mode.ts";

/** Questions that may wait for peers indefinitely. An operator may restore the data directory in the meantime. */
const LONG_WAITS: readonly Question[] = ["search", "place", "copy", "siblings", "reached"];
const OWN_ORIGINS: readonly Situation["origin"][] = ["own", "copied", "restored", "earlier", "overwritten"];

export type Step =
  | { readonly kind: "launch"; readonly plan: LaunchPlan }
  | { readonly kind: "changed"; readonly memory: StartMemory; readonly repaired?: Repaired };

/** Rejects if the start is refused, or with an error from the disk, the backup archive or the cluster. */
export async function startStep(given: RepairEnvironment, ports: StartPorts, memory: StartMemory): Promise<Step> {
  const isThorough = memory.failure !== undefined && memory.isRemoved !== true;
  const beganMs = given.clock.now();
  const survey = await surveyDataDir(given, { isThorough, entryCheck });
  const { mode, config } = startMode(given, survey, memory);
  const found = assess(survey, mode, memory);
  const logEnd = damagedCopyEnd(survey, found, survey.readLog?.contents.log.spans.at(-1)?.term ?? 0);
  const listen: JoinPeers["listen"] = (member) =>
    given.peers.listen({ ...member, status: () => ({ ...member.status(), logEnd }) });
  const watch = new RestoreWatch({ ...given, config, ...(logEnd && { peers: { ...given.peers, listen } }) });
  const { environment } = watch;
  const { logger } = environment;
  const inquiry = new Inquiry({ environment, ports, survey, mode, found, memory, beganMs, logEnd });
  const known = { ...mode, ...found };
  // Any start without the flag lets --force-new-cluster take effect again, even one that is refused below.
  if (!given.config.forceNewCluster && survey.markers.forced.state === "intact") {
    await requireUnlocked(environment);
    await removeMarker(environment, "forced").catch(ignoreFileError);
  }
  const isRepair = needsRepair(known);
  // The files of a running member can look damaged, so first rule out that another process is using them.
  if (found.problem !== undefined || (found.pending !== "none" && found.pending !== "backup"))
    await requireUnlocked(environment);
  if (found.log === "short" && found.standing === "member") await requestVouch(environment).catch(ignoreFileError);
  if (isRepair) logger.warn("repairing this member", { damage: found.problem?.text });
  if (isRepair) environment.activity?.begin("repairing", "it has found damaged files");
  let refusal: string;
  try {
    let decision = decide(known);
    for (; decision.action === "wait"; decision = decide({ ...known, ...inquiry.answers })) {
      const { question } = decision;
      await (LONG_WAITS.includes(question) ? watch.during(() => inquiry.ask(question)) : inquiry.ask(question));
    }
    const { action, reason } = decision;
    if (isLaunch(action))
      return { kind: "launch", plan: await planLaunch(action, inquiry, given.config.forceNewCluster) };
    if (action !== "refuse") return { kind: "changed", ...(await change(action, reason, inquiry)) };
    refusal = inquiry.obstacle === undefined ? reason : `${reason}: ${inquiry.obstacle}`;
  } catch (error) {
    if (error instanceof RestoredMeanwhileError) {
      logger.warn("the data directory was restored while this member waited; it starts over");
      return { kind: "changed", memory: {} };
    }
    if (!isRepair) throw error;
    refusal = reasonOf(error);
  }
  if (isRepair) logger.error("this member cannot repair itself", { reason: refusal, hint: repairHint(known, survey) });
  // If a repair failed with an exception, the start table may have no row that refuses the start. Report the damage
  // itself in that case.
  const last = decide({ ...known, ...inquiry.answers });
  throw await (last.action === "refuse" ? refusalOf(last.row, inquiry) : unusableFilesError(inquiry));
}

/** Returns true if this round attempts a repair, and should be logged as one. */
function needsRepair({ log, database, origin, standing, pending, repairs, force }: Situation): boolean {
  const isDamaged = log === "short" || log === "lost" || database === "damaged" || database === "unfinished";
  const isOwn = OWN_ORIGINS.includes(origin) && (standing === "member" || standing === "alone") && log !== "misplaced";
  return isDamaged && isOwn && pending === "none" && repairs !== "off" && !force;
}

function isLaunch(action: string): action is Launch {
  return (["found", "join", "restart", "force"] satisfies Launch[] as string[]).includes(action);
}
