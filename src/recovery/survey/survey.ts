/**
 * Surveys a stopped member's data directory: reads the state of the WAL, the database and the marker files (ADR 0061).
 * A start, `etcdutl verify`, `etcdutl recover` and `--from` all use this survey. It changes nothing and takes no lock.
 * A file counts as damaged or unreadable only if a second read confirms that.
 */

import type { Clock } from "../../base/io/clock.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { type DataDir, dataDir, RESTORE_MARK } from "../../etcd/disk/data-dir.ts";
import { databaseFileName, parseSnapshotFileName } from "../../etcd/disk/snap/format/snapshot-file.ts";
import type { IntactLog } from "../../etcd/disk/wal/wal-check.ts";
import { markerPath, readMarker } from "../markers/marker-file.ts";
import { markerOf, readRecord } from "../markers/member-record.ts";
import { isVouched } from "../markers/vouch.ts";
import { type DatabaseFacts, type Facts, type FileState, isFaulty, type Markers } from "../rules/facts.ts";
import { RECORD_FIELDS, type RecordValues } from "../rules/markers.ts";
import { type SurveyOptions, surveyDatabase } from "./database-survey.ts";
import { surveyLog } from "./log-survey.ts";
import { nearbyData } from "./nearby-data.ts";

export interface Location {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly dirs: DataDir;
}

export interface Survey extends Facts {
  /** The contents of the WAL. Undefined unless the WAL is intact. */
  readonly readLog: IntactLog | undefined;
}

/** Rejects with BoltUnsupportedError, or with FileError for any file error other than EIO on a read. */
export async function surveyDataDir(location: Location, options: SurveyOptions): Promise<Survey> {
  const { fileSystem, dirs } = location;
  const snapNames = (await fileSystem.stat(dirs.snap))?.isDirectory ? await fileSystem.list(dirs.snap) : undefined;
  const expected = snapNames?.map(parseSnapshotFileName).findLast((file) => file !== undefined);
  const { read: readLog, ...log } = await rereadIfFaulty(() => surveyLog(location, { ...options, expected }));
  const databaseAt = (path: string): Promise<DatabaseFacts> =>
    rereadIfFaulty(() => surveyDatabase(location, path, options));
  let database = await databaseAt(dirs.db);
  // If the database that was received for the WAL's newest snapshot still exists under its own name, its installation
  // was interrupted. The index in `db` is unreliable then: etcd writes the new index into its old database, and a power
  // loss can undo the rename. In either case the WAL continues from the received database, so use that one unless `db`
  // is newer than both it and the WAL.
  const receivedName = databaseFileName(log.snapshot.index);
  if (snapNames?.includes(receivedName) === true) {
    const received = await databaseAt(`${dirs.snap}/${receivedName}`);
    const reach = received.state === "intact" ? Math.max(log.lastIndex, received.index) : log.snapshot.index;
    if (database.index < log.snapshot.index || (received.state !== "absent" && database.index <= reach))
      database = received;
  }
  const mark = await fileSystem.stat(`${dirs.root}/${RESTORE_MARK}`);
  const restore = { isRestoring: mark !== undefined, isReplacing: mark !== undefined && mark.size > 0 };
  const hiddenLog = await surveyHiddenLog(location);
  const isEmpty = log.state === "absent" && database.index === 0;
  return {
    dirs,
    log,
    readLog,
    database,
    ...(await surveyMarkers(location)),
    isVouched: await isVouched(location),
    nearbyData: isEmpty ? await nearbyData(fileSystem, dirs.root) : undefined,
    snapNames,
    ...restore,
    hiddenLog,
  };
}

async function surveyMarkers(location: Location): Promise<Pick<Facts, "markers" | "faultyMarkerPaths">> {
  const first = await readRecord(location);
  const record = first.faultyPaths.length > 0 ? await readRecord(location) : first;
  const fields = (Object.keys(RECORD_FIELDS) as (keyof RecordValues)[]).map((name) => [name, markerOf(record, name)]);
  const markers = {
    ...Object.fromEntries(fields),
    walMark: await rereadIfFaulty(() => readMarker(location, "walMark")),
    repairs: await rereadIfFaulty(() => readMarker(location, "repairs")),
  } as Markers;
  const faultyFiles = (["walMark", "repairs"] as const).filter((name) => isFaulty(markers[name]));
  const faultyMarkerPaths = [...record.faultyPaths, ...faultyFiles.map((name) => markerPath(location, name))];
  return { markers, faultyMarkerPaths };
}

async function surveyHiddenLog(location: Location): Promise<Facts["hiddenLog"]> {
  const dirs = dataDir(location.dirs.root, "");
  if (dirs.wal === location.dirs.wal) return undefined;
  const { state, snapshot } = await surveyLog({ ...location, dirs }, { isThorough: false, expected: undefined });
  if (state === "absent") return undefined;
  return { path: dirs.wal, snapshotIndex: state === "intact" ? snapshot.index : undefined };
}

async function rereadIfFaulty<T extends { readonly state: FileState }>(read: () => Promise<T>): Promise<T> {
  const first = await read();
  return isFaulty(first) ? await read() : first;
}
