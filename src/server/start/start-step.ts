/**
 * One round of a start: surveys the data directory (reads it without changing it), looks up the action in
 * `core/start/start-table.ts`, and carries it out.
 */
import { resolve } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { changing, inlineCommand } from "../../base/text/printed-command.ts";
import { assess } from "../../core/start/findings.ts";
import { leftoverForce } from "../../core/start/leftover-force.ts";
import { decide, type Launch, type Question, type Situation } from "../../core/start/start-table.ts";
import { requireUnlocked } from "../../storage/data-dir.ts";
import { markerPath } from "../../storage/marker-file.ts";
import { type Survey, surveyDataDir } from "../../storage/survey/survey.ts";
import type { RepairEnvironment } from "../cluster/repair/repair-environment.ts";
import { entryCheck } from "../member/entry-check.ts";
import { change, type Repaired } from "./change.ts";
import { Inquiry, type StartMemory, type StartPorts } from "./inquiry.ts";
import { type LaunchPlan, planLaunch } from "./launch-plan.ts";
import { refusalOf, repairHint, unusableFilesError } from "./refusal.ts";
import { RestoredMeanwhileError, RestoreWatch } from "./restore-watch.ts";
import { isLoneFounder, startFlags, startSettings } from "./start-flags.ts";

/** Questions that may wait for peers indefinitely. An operator may restore the data directory in the meantime. */
const LONG_WAITS: readonly Question[] = ["search", "place", "copy", "siblings"];
const OWN_ORIGINS: readonly Situation["origin"][] = ["own", "copied", "restored", "earlier"];

export type Step =
  | { readonly kind: "launch"; readonly plan: LaunchPlan }
  | { readonly kind: "changed"; readonly memory: StartMemory; readonly repaired?: Repaired };

/** Rejects if the start is refused, or with an error from the disk, the backup archive or the cluster. */
export async function startStep(given: RepairEnvironment, ports: StartPorts, memory: StartMemory): Promise<Step> {
  const isThorough = memory.failure !== undefined && memory.isRemoved !== true;
  const survey = await surveyDataDir(given, { isThorough, entryCheck });
  const watch = new RestoreWatch(withEffectiveConfig(withoutLeftoverForce(given, survey), survey, memory));
  const { environment } = watch;
  const { config, clock, logger } = environment;
  const found = assess(survey, startSettings(config), memory);
  const inquiry = new Inquiry({ environment, ports, survey, found, memory });
  const known = { ...found, ...startFlags(config, survey, clock.wallNow()) };
  const isRepair = needsRepair(known);
  // The files of a running member can look damaged, so first rule out that another process is using them.
  if (found.problem !== undefined || found.pending !== "none") await requireUnlocked(environment);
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

/** Turns --force-new-cluster off, with a warning, if it was left in the configuration by mistake. */
function withoutLeftoverForce(environment: RepairEnvironment, survey: Survey): RepairEnvironment {
  const { config, logger } = environment;
  const leftover = config.forceNewCluster ? leftoverForce(survey) : undefined;
  if (leftover === undefined) return environment;
  const forget = inlineCommand(changing`rm ${resolve(markerPath(survey, "forced"))}`);
  const [reason, otherwise] = {
    empty: ["this member has no data", ""],
    restored: [
      "this member was just restored as one of several",
      ". For a cluster of one, restore again with only this member in --initial-cluster",
    ],
    spent: [
      "the last start had this flag too, and other members have joined since",
      `. To remove those members on purpose, run ${forget} and start again with it`,
    ],
  }[leftover];
  logger.warn("ignoring --force-new-cluster", { reason, "next-step": `remove the flag${otherwise}` });
  return { ...environment, config: { ...config, forceNewCluster: false } };
}

/**
 * A member whose --initial-cluster lists only itself must not found a second cluster once it is rejoining or was
 * removed. In that case it behaves as with --initial-cluster-state=auto.
 */
function withEffectiveConfig(environment: RepairEnvironment, survey: Survey, memory: StartMemory): RepairEnvironment {
  const { config } = environment;
  const isRemoved = memory.isRemoved === true || survey.database.removedIds.has(survey.log.owner?.memberId ?? 0n);
  const isRejoining = isLoneFounder(config) && (survey.markers.rejoin.state === "intact" || isRemoved);
  return isRejoining ? { ...environment, config: { ...config, autoBootstrap: true } } : environment;
}

/** Returns true if this round attempts a repair, and should be logged as one. */
function needsRepair({ log, database, origin, standing, pending, repairs, force }: Situation): boolean {
  const isDamaged = log === "short" || log === "lost" || database === "damaged" || database === "unfinished";
  const isOwn = OWN_ORIGINS.includes(origin) && (standing === "member" || standing === "alone") && log !== "misplaced";
  return isDamaged && isOwn && pending === "none" && repairs !== "off" && !force;
}

function isLaunch(action: string): action is Launch {
  return (["found", "join", "restart", "catch-up", "force"] satisfies Launch[] as string[]).includes(action);
}
