/**
 * Carries out the actions of `start/rules/start-table.ts` that change files. Each action is safe to interrupt, and the
 * data directory is surveyed again afterwards.
 */
import { assert, unreachable } from "../base/assert.ts";
import { idHex } from "../base/bytes.ts";
import { writeMarker } from "../recovery/markers/marker-file.ts";
import type { RepairMethod } from "../recovery/rules/repair-plan.ts";
import { acceptCopy } from "./copied-start.ts";
import type { Inquiry, StartMemory } from "./inquiry.ts";
import { restoreFirstState } from "./join/first-state.ts";
import { otherPeerUrls } from "./join/join-environment.ts";
import { rememberCluster } from "./join/lone-founder.ts";
import { discardRestored } from "./join/own-restore.ts";
import { readmit } from "./join/readmission.ts";
import { finishSettingAside, setDataAside } from "./join/set-aside.ts";
import { raiseRevision } from "./raised-revision.ts";
import { installStaged, setDatabaseAside } from "./repair/database-files.ts";
import { whileListening } from "./repair/peer-search.ts";
import { adoptClusterId } from "./restored-start.ts";
import type { Change } from "./rules/start-table.ts";

export interface Repaired {
  readonly method: RepairMethod;
  readonly damage: string;
  readonly asidePath?: string | undefined;
}

interface Changed {
  readonly memory: StartMemory;
  readonly repaired?: Repaired;
}

export async function change(action: Change, reason: string, inquiry: Inquiry): Promise<Changed> {
  const { environment, survey, found, ports, memory } = inquiry.round;
  const { identity, cluster, search, replacement } = inquiry;
  switch (action) {
    case "set-aside":
      return await setAside(reason, inquiry);
    case "discard":
      if (found.pending === "none") return repaired(inquiry, "first-start", await setDatabaseAside(environment));
      await discardRestored(environment);
      return { memory: {} };
    case "remember":
      await rememberCluster(environment, cluster!);
      return { memory: {} };
    case "restore":
      assert(search?.kind === "start", "a restore follows an agreement");
      ports.release();
      environment.activity?.begin("restoring", "it is writing its data directory from the backup or snapshot");
      // Keep listening, so that probes find the process alive during the restore.
      await whileListening(environment, () => restoreFirstState(environment, search.proposal));
      return { memory: { actions: ["restore"] } };
    case "adopt":
      await adoptClusterId(environment, survey, identity.clusterId);
      return { memory: {} };
    case "accept":
      return { memory: await acceptCopy(inquiry.round) };
    case "raise":
      return { memory: await raiseRevision(inquiry.round) };
    case "distrust":
      return { memory: { ...memory, damage: { part: "wal", text: inquiry.obstacle! } } };
    case "repair": {
      // Write the WAL mark before replacing the database, which may be the only evidence that the WAL lacks entries.
      const receivedIndex = replacement!.source === "peer" && found.log === "whole" ? replacement!.facts.index : 0;
      await writeMarker(environment, "walMark", { ...found.mark!, receivedIndex });
      return repaired(inquiry, replacement!.source, await installStaged(environment, survey.database.path));
    }
    default:
      return unreachable(action);
  }
}

function repaired({ round: { found } }: Inquiry, method: RepairMethod, asidePath?: string): Changed {
  return { memory: {}, repaired: { method, damage: (found.problem?.text ?? found.databaseProblem)!, asidePath } };
}

async function setAside(reason: string, inquiry: Inquiry): Promise<Changed> {
  const { environment, survey, found } = inquiry.round;
  const { config, logger } = environment;
  const { identity, cluster } = inquiry;
  if (found.pending === "move") await finishSettingAside(environment, survey.markers.aside.value!);
  else if (found.origin === "discarded")
    logger.warn("set this standby's copy aside", { path: await setDataAside(environment, "reset") });
  else if (found.standing === "readmitted") await readmit(environment, survey.markers.incarnation.value ?? identity);
  else if (cluster === undefined) {
    const message = "set this member's data aside to restore the backup, which may lack the last writes";
    logger.warn(message, { reason: found.logProblem, path: await setDataAside(environment, "restore") });
    return repaired(inquiry, "restore");
  } else {
    const isRemoved = found.standing === "removed";
    const { clusterId, memberId } = identity;
    const rejoiner = { clusterId, memberId, peerUrls: otherPeerUrls(cluster.members, config) };
    logger.warn("set this member's data aside", {
      reason: isRemoved ? reason : found.logProblem,
      path: await setDataAside(environment, "rejoin", rejoiner),
      "previous-member-id": idHex(memberId),
    });
    if (!isRemoved) return repaired(inquiry, "rejoin");
  }
  return { memory: {} };
}
