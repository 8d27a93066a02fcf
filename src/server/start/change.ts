/**
 * Carries out the actions of `core/start/start-table.ts` that change files. Each action is safe to interrupt, and the
 * data directory is surveyed again afterwards. A survey reads the data directory without changing it.
 *
 * The WAL mark is the file `member/wal-mark`, which records how far the WAL has reached, so that a start can detect
 * lost entries.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import type { RepairMethod } from "../../core/repair/repair-plan.ts";
import type { Change } from "../../core/start/start-table.ts";
import { removeMarker, writeMarker } from "../../storage/marker-file.ts";
import { restoreFirstState, sourceOf } from "../cluster/join/first-state.ts";
import { otherPeerUrls } from "../cluster/join/join-environment.ts";
import { rememberCluster } from "../cluster/join/lone-founder.ts";
import { readmit } from "../cluster/join/readmission.ts";
import { finishSettingAside, setDataAside } from "../cluster/join/set-aside.ts";
import { installStaged, setDatabaseAside } from "../cluster/repair/database-files.ts";
import { whileListening } from "../cluster/repair/peer-search.ts";
import { acceptCopy } from "./copied-start.ts";
import type { Inquiry, StartMemory } from "./inquiry.ts";
import { adoptClusterId } from "./restored-start.ts";

export interface Repaired {
  readonly method: RepairMethod;
  readonly damage: string;
  readonly asidePath?: string | undefined;
}

export async function change(
  action: Change,
  reason: string,
  inquiry: Inquiry,
): Promise<{ readonly memory: StartMemory; readonly repaired?: Repaired }> {
  const { environment, survey, found, ports, memory } = inquiry.round;
  const { config, logger } = environment;
  const { identity, cluster, search, replacement } = inquiry;
  const repaired = (method: RepairMethod, asidePath?: string) => ({
    memory: {},
    repaired: { method, damage: (found.problem?.text ?? found.databaseProblem)!, asidePath },
  });
  switch (action) {
    case "resume":
      await finishSettingAside(environment, survey.markers.rejoin.value!);
      return { memory: {} };
    case "discard":
      if (found.pending === "none") return repaired("first-start", await setDatabaseAside(environment));
      await sourceOf(environment, survey.markers.bootstrap.value!.proposal.restorePoint).discardRestore();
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
    case "distrust":
      return { memory: { ...memory, damage: { part: "wal", text: inquiry.obstacle! } } };
    case "repair": {
      // Write the WAL mark before replacing the database, which may be the only evidence that the WAL lacks entries.
      const receivedIndex = replacement!.source === "peer" && found.log === "whole" ? replacement!.facts.index : 0;
      await writeMarker(environment, "walMark", { ...found.mark!, receivedIndex });
      return repaired(replacement!.source, await installStaged(environment, survey.database.path));
    }
    case "rejoin": {
      if (found.standing === "readmitted")
        return readmit(environment, survey.markers.incarnation.value ?? identity).then(() => ({ memory: {} }));
      const cause = found.standing === "removed" ? reason : found.logProblem;
      const path = await setDataAside(environment, identity, otherPeerUrls(cluster!.members, config));
      logger.warn("set this member's data aside", {
        reason: cause,
        path,
        "previous-member-id": idHex(identity.memberId),
      });
      return found.standing === "removed" ? { memory: {} } : repaired("rejoin");
    }
    case "abandon": {
      const path = await setDataAside(environment, identity, []);
      // Setting the data aside wrote the rejoin marker file, which makes the next start wait for the old cluster.
      // Remove it, because that cluster consisted only of this member.
      await removeMarker(environment, "rejoin");
      const message = "set this member's data aside to restore the backup, which may lack the last writes";
      logger.warn(message, { reason: found.logProblem, path });
      return repaired("restore");
    }
    case "reset": {
      const path = await setDataAside(environment, identity, []);
      await removeMarker(environment, "rejoin");
      logger.warn("set this standby's copy aside", { path });
      return { memory: {} };
    }
    default:
      return unreachable(action);
  }
}
