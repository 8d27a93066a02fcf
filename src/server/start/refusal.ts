/** The error with which a start is refused. Its type tells the program which commands to print. */
import { resolve } from "node:path";
import { idHex } from "../../base/bytes.ts";
import { DamageError } from "../../base/errors/damage-error.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { type Facts, isFaulty, type Owner } from "../../core/start/facts.ts";
import { swapOf } from "../../core/start/findings.ts";
import type { Situation } from "../../core/start/start-table.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { RESTORE_MARK } from "../../storage/data-dir.ts";
import { markerPath } from "../../storage/marker-file.ts";
import { mayReplace } from "../cluster/join/join-environment.ts";
import { mayBeReadmitted, recordRemoval } from "../cluster/join/readmission.ts";
import type { RepairEnvironment } from "../cluster/repair/repair-environment.ts";
import { findClusterCase } from "./cluster-case.ts";
import type { Inquiry } from "./inquiry.ts";
import { type ClusterCase, recoveryStep } from "./next-step.ts";
import { searches, startSettings } from "./start-flags.ts";

/** The member's own database records its removal. */
export class RecordedRemovalError extends BootstrapError {}

/** The files cannot be used. What to do about that depends on the other members. */
export class UnusableFilesError extends BootstrapError {
  readonly clusterCase: ClusterCase;

  constructor(message: string, clusterCase: ClusterCase, options?: ErrorOptions) {
    super(message, options);
    this.clusterCase = clusterCase;
  }
}

/** The database is another cluster's, as when a snapshot file was copied over it. No repair may undo that unasked. */
export class ForeignDatabaseError extends UnusableFilesError {}

export async function refusalOf(inquiry: Inquiry): Promise<Error> {
  const { environment, survey, found, memory } = inquiry.round;
  const { dirs } = survey;
  const { answers, identity } = inquiry;
  const name = `member ${idHex(identity.memberId)}`;
  // DIVERGES: etcd would begin an empty cluster, whose clients take all their keys for deleted.
  if (found.pending !== "none")
    return new BootstrapError(
      `${dirs.root}/${RESTORE_MARK}: a restore has failed here, or still runs: repeat it, or move the directory's contents elsewhere`,
    );
  if (found.origin === "unflagged")
    return new BootstrapError(
      `${dirs.root} is a standby's copy of another cluster, and takes no writes: start it with --follow again. ` +
        "To make it writable, then run `etcdctl follow promote`, which also works if the source is gone",
    );
  if (found.origin === "uncopied")
    return new BootstrapError(
      `--follow: ${dirs.root} has the data of a cluster, and is no standby's copy. Remove the flag to run that cluster, ` +
        "or give the standby an empty --data-dir",
    );
  // DIVERGES: etcd runs as the data's member, so that two processes may vote under one ID.
  if (found.origin === "swapped") return new BootstrapError(swapText(survey, environment.config));
  if (found.log === "misplaced") return new BootstrapError(found.logProblem);
  if (found.database === "unsupported") return new BootstrapError(found.databaseProblem);
  if (answers.founders === "known") return new BootstrapError(`${name} has already been bootstrapped`);
  // DIVERGES: etcd founds a second cluster, which takes writes.
  if (answers.founders === "rival" || answers.dialed === "restored")
    return new BootstrapError(
      `${dirs.root} has no data, but other members were restored, or run another cluster, so it founds none. ` +
        "After a restore, run the line that it has printed for this member. To join them without one, add " +
        "--join=CLIENT_URL_OF_ANOTHER_MEMBER. To begin an empty cluster, stop them first",
    );
  if (answers.archived === true) return new BootstrapError(inquiry.obstacle);
  // DIVERGES: etcd runs a second cluster at an address that the clients of the first still use.
  if (answers.quorum === true && found.standing === "alone")
    return new BootstrapError(
      `${dirs.root} was restored as a cluster of one, but the other members of its old cluster are running and have a quorum. ` +
        "To give up their data, stop them first. To keep it, give this member " +
        "--join=CLIENT_URL_OF_ANOTHER_MEMBER and --join-replace, and then an empty directory",
    );
  // DIVERGES: in etcd the others exit as removed when they next reach this member.
  if (answers.quorum === true && answers.cloned !== true)
    return new BootstrapError(
      `--force-new-cluster: the other members of the cluster of ${name} are running and have a quorum. ` +
        (survey.isCopy
          ? "If this copy is to be a separate cluster, give it other --initial-advertise-peer-urls. "
          : "") +
        "Start without that flag to go on with them, or stop them first to give up their data",
    );
  if (answers.siblings === "known")
    return new BootstrapError(
      `${dirs.root} was restored, but the other members still run with the data from before, and know ${name}. ` +
        "To restore the cluster, stop them and restore them too. To keep their data, give this member " +
        "--join=CLIENT_URL_OF_ANOTHER_MEMBER and --join-replace, and then an empty directory",
    );
  const { forceNewCluster } = environment.config;
  const isUnusable = found.log === "lost" || found.database === "damaged";
  // DIVERGES: in etcd both processes act as that member, and take each other's connections.
  if (answers.cloned === true && !forceNewCluster && !isUnusable)
    return new BootstrapError(
      `${dirs.root} is a copy of ${name}, which still runs. To run the copy as a cluster of its own, start it once ` +
        "with --force-new-cluster. To move the member here, stop the original first, and copy it again",
    );
  if (answers.outgrown === true && forceNewCluster)
    return new BootstrapError(
      `--force-new-cluster would split the cluster: ${inquiry.obstacle}. Start without that flag to go on with them, ` +
        "or stop them first to give up their data",
    );
  if (answers.outrun === true && answers.cloned === true)
    return new BootstrapError(
      `${dirs.root} is a copy of ${name}, which still runs and writes to this --backup-url: give the copy another one, or none`,
    );
  if (answers.outrun === true && forceNewCluster)
    return new BootstrapError(
      `--force-new-cluster would leave acknowledged writes behind: ${inquiry.obstacle}. ` +
        `To keep them, ${recoveryStep(environment.config)} and without that flag. To give them up, use another --backup-url`,
    );
  if (found.origin === "foreign" && !forceNewCluster)
    return new ForeignDatabaseError(found.databaseProblem!, await findClusterCase(inquiry));
  if (found.standing === "removed" && !forceNewCluster) {
    await stayOut(environment, identity);
    const text = `${name} has been permanently removed from the cluster; its data directory (${dirs.root}) must be removed`;
    return memory.isRemoved === true ? memory.failure! : new RecordedRemovalError(text);
  }
  const { database, log } = survey;
  // etcd's line for this refusal, which people search for.
  if (forceNewCluster && log.state === "intact" && database.index > log.lastIndex)
    environment.logger.error("adjusted commit index is ahead of the last WAL entry", {
      "adjusted-commit-index": database.index,
      "last-wal-entry-index": log.lastIndex,
    });
  const { part, text } = found.problem!;
  const place = { part, path: part === "wal" ? dirs.wal : dirs.db, offset: -1, reason: text };
  return new UnusableFilesError(text, await findClusterCase(inquiry), { cause: new DamageError(text, place) });
}

function swapText(facts: Facts, config: RepairEnvironment["config"]): string {
  const { owner, described } = swapOf(facts, startSettings(config))!;
  const [ownerName, name] = [owner.name || idHex(owner.id), described.name].map((text) => JSON.stringify(text));
  const folders = config.walDir === "" ? facts.dirs.member : `${facts.dirs.member} and the files in ${facts.dirs.wal}`;
  return (
    `${facts.dirs.root} holds the data of member ${ownerName}, but this member's name and peer URLs are those of member ${name}. ` +
    `After a restore with the wrong name, move ${folders} elsewhere, and run the line with ` +
    `${shellCommand([`--member=${described.name}`])} that the restore has printed. Otherwise give ${name} its own data ` +
    `directory. If ${ownerName} has moved here and runs nowhere else, start it under its own name`
  );
}

export function repairHint({ repairs }: Situation, facts: Facts): string | undefined {
  if (repairs !== "spent") return undefined;
  const { repairs: record } = facts.markers;
  const past = isFaulty(record)
    ? "the record of its repairs is damaged"
    : `it was repaired ${record.value?.repairs.length} times within 24 hours`;
  return `${past}: replace the disk, or allow more with ${shellCommand(changing`rm ${resolve(markerPath(facts, "repairs"))}`)}`;
}

async function stayOut(environment: RepairEnvironment, identity: Owner): Promise<void> {
  const { config, logger } = environment;
  if (!searches(config)) return;
  await recordRemoval(environment, identity);
  const move = (root: string, pattern: string): string => {
    const target = resolve(root, `removed-${idHex(identity.memberId)}`);
    // The pattern stays unquoted.
    const source = `${shellCommand(changing`mv ${resolve(root)}`)}/${pattern}`;
    return `${shellCommand(changing`mkdir ${target}`)} && ${source} ${shellCommand([target])}`;
  };
  const moves = [...(config.walDir === "" ? [] : [move(config.walDir, "*.wal")]), move(config.dataDir, "member")];
  // Otherwise it would found a second cluster, at once if a supervisor restarts it.
  const isListed = config.join.length > 0 || config.initialCluster.size > 1;
  logger.warn("this member was removed from its cluster, and stays out", {
    reason: mayReplace(config)
      ? "no peer shows a successor with its name and peer URLs"
      : "only --join-replace lets it rejoin by itself",
    hint: mayBeReadmitted(config)
      ? "to make it a member again, delete its pod, or start it with another --join-incarnation"
      : `to make it a member again, ${isListed ? "" : "first add --join=CLIENT_URL_OF_ANOTHER_MEMBER to its flags, then "}start it after: ${moves.join(" && ")}`,
  });
}
