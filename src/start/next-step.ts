/** Chooses the recovery procedure for a member that damage or its removal has stopped, and gathers the facts for it. */

import { dirname, resolve } from "node:path";
import { unreachable } from "../base/assert.ts";
import { DamageError } from "../base/errors/damage-error.ts";
import { FileError, type FileSystem } from "../base/io/file-system.ts";
import { isUnreadable } from "../base/io/uncached.ts";
import { type Step, withLead } from "../base/remedy/problem.ts";
import {
  type MemberFiles,
  type Movable,
  moveAside,
  readmit,
  recoverCluster,
  replaceMember,
  restoreBackup,
  vouch,
} from "../base/remedy/procedures.ts";
import { dataDir } from "../etcd/disk/data-dir.ts";
import {
  type BackupSettings,
  backupPlace,
  type JoinSettings,
  joinFacts,
  memberPlace,
  type PlaceSettings,
} from "../etcd/member/config/member-place.ts";
import { LostEntriesError } from "../etcd/raft/lost-entries-error.ts";
import { assess, knownVoters } from "../recovery/rules/findings.ts";
import { DEFAULT_MODE } from "../recovery/rules/mode.ts";
import { type Location, type Survey, surveyDataDir } from "../recovery/survey/survey.ts";
import { voterEndpoints } from "./join/join-environment.ts";
import { mayBeReadmitted } from "./join/readmission.ts";

type Settings = PlaceSettings & JoinSettings & BackupSettings;
export type Machine = Omit<Location, "dirs">;

/**
 * Returns the damage that stopped the member or prevented its start. Returns undefined if `error` has another cause.
 */
export function fatalDamage(error: unknown, config: Settings): DamageError | undefined {
  const { wal, db } = dataDir(config.dataDir, config.walDir);
  if (error instanceof LostEntriesError)
    return new DamageError(error.message, {
      part: "wal",
      path: wal,
      offset: -1,
      reason: "acknowledged entries are missing",
    });
  if (error instanceof DamageError) return error;
  if (isUnreadable(error) && (error.path === db || error.path.endsWith(".wal"))) {
    const { path, message } = error;
    return new DamageError(message, { part: path === db ? "database" : "wal", path, offset: -1, reason: message });
  }
  return error instanceof Error ? fatalDamage(error.cause, config) : undefined;
}

/**
 * The damaged member's situation in its cluster, which determines the advice.
 * - `alone`: the member is the only voter.
 * - `clone`: the data directory was copied from a member that is still running.
 * - `quorum`, `no-quorum`: there are other voters, and they have, or lack, a quorum without this member.
 * - `several`: there are other voters, but they were not asked.
 * - `unknown`: neither files, flags nor peers show whether there are other voters.
 */
export type ClusterCase = "alone" | "clone" | "quorum" | "no-quorum" | "several" | "unknown";

/** What the peers have reported. */
export interface PeerReport {
  readonly clusterCase: ClusterCase;
  /** The client URLs of the other voters. */
  readonly clientUrls?: readonly string[];
}

const START_OTHERS: Step = { text: "The other members have no quorum now. Start them, and then this member again." };

/** Returns the remedy for `damage`. Without the peers' report, the cluster case is derived from the files. */
export async function damageRemedy(
  damage: DamageError,
  config: Settings,
  machine: Machine,
  asked?: PeerReport,
): Promise<Step[]> {
  const { fileSystem } = machine;
  const survey = await surveyOf(config, machine);
  const found = survey && assess(survey, DEFAULT_MODE);
  // Suggest rebuilding the database from the WAL only if the WAL is complete. The database may be the only evidence
  // that the WAL has lost entries.
  if (damage.part === "database" && survey?.log.snapshot.index === 0 && found?.log === "whole")
    return [
      {
        text: "The WAL holds the whole history. Move the database aside:",
        command: moveAside(await movable(fileSystem, survey.dirs.db), "damaged"),
      },
      { text: "Start the member again, which restores the database." },
    ];
  const voters = survey === undefined ? "unknown" : knownVoters(survey, found!);
  const report = asked ?? { clusterCase: voters === "one" ? "alone" : voters };
  const facts = { member: memberPlace(config), backup: backupPlace(config), isAlone: report.clusterCase === "alone" };
  // A readable WAL that lacks entries keeps only this member from voting. Another member may well have them.
  if (report.clusterCase === "no-quorum" && found?.log === "short" && found.database === "intact")
    return [START_OTHERS, ...vouchOrRecover(config)];
  const restore = damage.part === "wal" ? [] : withLead("If that fails,", restoreBackup(facts));
  return await remedyFor(report, [...recoverCluster(facts), ...restore], config, fileSystem);
}

/** Returns the remedy for a ForeignDatabaseError. */
export async function foreignDatabaseRemedy(
  config: Settings,
  fileSystem: FileSystem,
  report: PeerReport,
): Promise<Step[]> {
  const restore = restoreBackup({ member: memberPlace(config), isAlone: report.clusterCase === "alone" });
  const oldLog = config.walDir === "" ? "" : ", and a restored member cannot use its old --wal-dir";
  const lead = `Copying a snapshot over the database does not restore it${oldLog}. If you have this member's own database, put it back instead of what follows.`;
  return withLead(lead, await remedyFor(report, restore, config, fileSystem));
}

/** `rebuild` recovers the data without the other members. */
async function remedyFor(
  { clusterCase, clientUrls }: PeerReport,
  rebuild: readonly Step[],
  config: Settings,
  fileSystem: FileSystem,
): Promise<Step[]> {
  switch (clusterCase) {
    case "alone":
      return [...withLead("This is the only voter.", rebuild), { text: "Then start the member again." }];
    case "clone":
      return [
        {
          text:
            "This directory is a copy of a member that still runs, and the copy is unusable. Leave that cluster as it is: " +
            "take a snapshot of it with `etcdctl snapshot save`, and restore that here.",
        },
      ];
    case "quorum": {
      const files = await memberFiles(config, fileSystem);
      return withLead(
        "The other members have a quorum.",
        replaceMember(memberPlace(config), joinFacts(config, clientUrls), files),
      );
    }
    case "several":
      return [{ text: "Start the member again: it asks the other members, and prints the step that fits." }];
    case "no-quorum":
      return [START_OTHERS, ...withLead("If they cannot get one,", rebuild)];
    case "unknown":
      return [
        { text: "No other member responds. If there are any, start them, and then this member again." },
        ...withLead("Otherwise", rebuild),
      ];
    default:
      return unreachable(clusterCase);
  }
}

/** Returns the ways on for a member whose readable WAL lacks entries, while its cluster has no quorum. */
export function vouchOrRecover(config: Settings): Step[] {
  const member = memberPlace(config);
  return [
    ...withLead("If one cannot return, and the running members have the newest data that is left,", vouch(member)),
    { text: "Then restart this member." },
    ...withLead(
      "Otherwise, or if the missing member's disk is still there,",
      recoverCluster({ member, backup: backupPlace(config) }),
    ),
  ];
}

/**
 * Returns the steps that rebuild a member whose backup has later writes. `archivedIndex` is the backup's last index, or
 * Infinity if the backup has a different Raft log.
 */
export function rebuildWithBackup(
  config: Settings,
  { archivedIndex, isAlone }: { readonly archivedIndex: number; readonly isAlone: boolean },
): Step[] {
  const facts = { member: memberPlace(config), backup: backupPlace(config), isAlone };
  return Number.isFinite(archivedIndex) ? recoverCluster(facts) : restoreBackup(facts);
}

/** Returns the steps that make a removed member a member again. */
export async function removalRemedy(
  config: Settings & Parameters<typeof mayBeReadmitted>[0],
  machine: Machine,
): Promise<Step[]> {
  const members = (await surveyOf(config, machine))?.database.members ?? [];
  const join = joinFacts(config, voterEndpoints(members, config.name));
  // If its flags list no other member, the emptied member would found a second cluster.
  const isAuto = config.autoBootstrap && config.initialCluster.size > 1;
  const hasIncarnation = (isAuto || config.join.length > 0) && mayBeReadmitted(config);
  const steps = readmit(await memberFiles(config, machine.fileSystem), { ...join, isAuto, hasIncarnation });
  return withLead("To make it a member again,", steps);
}

function surveyOf(config: Settings, machine: Machine): Promise<Survey | undefined> {
  const dirs = dataDir(config.dataDir, config.walDir);
  return surveyDataDir({ ...machine, dirs }, { isThorough: false }).catch(unlessFileError);
}

async function memberFiles(config: Settings, fileSystem: FileSystem): Promise<MemberFiles> {
  const { member, wal } = dataDir(config.dataDir, config.walDir);
  return {
    member: await movable(fileSystem, member),
    wal: config.walDir === "" ? undefined : { path: resolve(wal), names: await namesIn(fileSystem, wal) },
  };
}

async function movable(fileSystem: FileSystem, path: string): Promise<Movable> {
  return { path: resolve(path), siblings: await namesIn(fileSystem, dirname(path)) };
}

async function namesIn(fileSystem: FileSystem, directory: string): Promise<string[]> {
  return (await fileSystem.list(directory).catch(unlessFileError))?.toSorted() ?? [];
}

/** Ignores a file error. The disk may be failing, and the advice must still be printed. */
function unlessFileError(error: unknown): undefined {
  if (!(error instanceof FileError)) throw error;
  return undefined;
}
