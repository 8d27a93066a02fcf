/**
 * Reads and replaces the member's record (`recovery/rules/markers.ts`). The file holds the same line of JSON twice, so
 * that one wrong byte does not make the member forget everything.
 *
 * The record names its own file identity, and every write creates a new file. So a record that was copied, or put back
 * over a later one, does not match its file. Reading adds that finding as the field `copy`, which later writes keep.
 */

import { FencedFileSystem } from "../../base/io/fenced-file-system.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import type { ParsedJson } from "../../base/text/big-json.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { removeSmallFile, writeSmallFile } from "../../etcd/disk/small-file.ts";
import { copySign } from "../rules/copy-sign.ts";
import { type FileState, isFaulty, type Marker } from "../rules/facts.ts";
import { FORMER_MARKERS } from "../rules/former-markers.ts";
import {
  type Claim,
  type MemberRecord,
  markerJson,
  parseObject,
  RECORD_FIELDS,
  RECORD_PATH,
  type RecordValues,
} from "../rules/markers.ts";
import { readChecked, withChecksum } from "./checked-text.ts";

type Name = keyof RecordValues;

export interface MarkerLocation {
  readonly fileSystem: FileSystem;
  readonly dirs: { readonly root: string };
}

export interface StoredRecord {
  /** The state of the record's file. */
  readonly state: FileState;
  readonly values: MemberRecord;
  /** The fields that a damaged or unreadable file may have held. */
  readonly faults: ReadonlyMap<Name, FileState>;
  /** The paths of those files. */
  readonly faultyPaths: readonly string[];
  /** The paths of the marker files of earlier releases that still exist. */
  readonly formerPaths: readonly string[];
}

/** The writes to one record. Several jobs of a member change it, and each must see the changes of the others. */
interface Writer {
  queue: Promise<unknown>;
  /** The record that was written last. It stands in for a file that has been damaged since. */
  written: MemberRecord | undefined;
}

const NAMES = Object.keys(RECORD_FIELDS) as Name[];
const FORMAT = 1;
const WRITERS = new WeakMap<FileSystem, Map<string, Writer>>();

/** Rejects with FileError for any I/O error other than EIO. */
export async function readRecord(location: MarkerLocation): Promise<StoredRecord> {
  const { fileSystem, dirs } = location;
  let claimPath = `${dirs.root}/${RECORD_PATH}`;
  const own = await readChecked(fileSystem, claimPath, (text) => fieldsOf(parseObject(text)));
  const record = {
    state: own.state,
    values: { ...own.value },
    faults: new Map(isFaulty(own) ? NAMES.map((name) => [name, own.state]) : []),
    faultyPaths: isFaulty(own) ? [claimPath] : [],
    formerPaths: [] as string[],
  };
  for (const { path: relative, name, convert } of FORMER_MARKERS) {
    const path = `${dirs.root}/${relative}`;
    const former = await readChecked(fileSystem, path, (text) => fieldsOf(convert(text)));
    if (former.state === "absent") continue;
    record.formerPaths.push(path);
    Object.assign(record.values, { [name]: undefined }, former.value);
    if (name === "claim") claimPath = path;
    if (!isFaulty(former)) continue;
    record.faults.set(name, former.state);
    record.faultyPaths.push(path);
  }
  const { claim, copy } = record.values;
  const present = claim && (await presentFiles(location, claimPath));
  const sign = claim && present !== undefined ? copySign({ recorded: claim.files, present }) : undefined;
  if (sign !== undefined && copy !== "created") record.values.copy = sign;
  return record;
}

/** Returns one field of a record, with the state of the file that holds it. */
export function markerOf<N extends Name>({ values, faults }: StoredRecord, name: N): Marker<RecordValues[N]> {
  const value = values[name] as RecordValues[N] | undefined;
  return { state: value === undefined ? (faults.get(name) ?? "absent") : "intact", value };
}

/**
 * Changes the given fields atomically and durably, and removes those that are given as undefined. The folder `member`
 * must exist, unless nothing changes.
 */
export function updateRecord(location: MarkerLocation, changes: MemberRecord): Promise<void> {
  return rewriteRecord(location, (record) => ({ ...record, ...changes }));
}

/** Replaces the record with the result of `change`, after all earlier changes of this process. */
export function rewriteRecord(location: MarkerLocation, change: (record: MemberRecord) => MemberRecord): Promise<void> {
  const { fileSystem, dirs } = location;
  // Read past the fence, behind which the record would look empty.
  const unfenced = fileSystem instanceof FencedFileSystem ? fileSystem.inner : fileSystem;
  const writer = writerOf(unfenced, dirs.root);
  const write = async (): Promise<void> => {
    const stored = await readRecord({ fileSystem: unfenced, dirs });
    const before = isFaulty(stored) ? { ...writer.written, ...stored.values } : stored.values;
    const record = change(before);
    const isSame = markerJson(record) === markerJson(before);
    if (isSame && !isFaulty(stored) && stored.formerPaths.length === 0) return;
    await writeSmallFile(fileSystem, `${dirs.root}/${RECORD_PATH}`, async (newPath) => {
      const files = record.claim && (await presentFiles(location, newPath));
      const claim = files === undefined ? record.claim : { ...record.claim, files };
      return `${withChecksum(markerJson({ format: FORMAT, ...record, claim }))}\n`.repeat(2);
    });
    writer.written = record;
    for (const path of stored.formerPaths) await removeSmallFile(fileSystem, path);
  };
  const result = writer.queue.then(write);
  writer.queue = result.catch(() => undefined);
  return result;
}

/**
 * Records that the member has caught up with its cluster in this directory, which ends the doubts about its files. The
 * record is always written, so that an earlier copy that is put back over it does not match.
 */
export async function claimDirectory(
  location: MarkerLocation,
  { address, listedUrls, stop }: Omit<Claim, "files"> = { address: "", listedUrls: [] },
): Promise<void> {
  const claim = { files: "", database: await databaseIdentity(location), address, listedUrls, stop };
  await updateRecord(location, { claim, copy: undefined, rewound: undefined, newcomer: undefined, aside: undefined });
}

/** Runs `replace`, which gives a stopped member's database a new file with the same contents. The claim follows it. */
export async function keepingClaim(location: MarkerLocation, replace: () => Promise<void>): Promise<void> {
  const before = await databaseIdentity(location);
  await replace();
  const database = await databaseIdentity(location);
  const record = await readRecord(location);
  // A damaged record stays as it is, because the next start has to know of the damage.
  if (record.faultyPaths.length === 0 && record.values.claim?.database === before)
    await updateRecord(location, { claim: { ...record.values.claim, database } });
}

async function databaseIdentity({ fileSystem, dirs }: MarkerLocation): Promise<string> {
  return (await fileSystem.stat(dataDir(dirs.root, "").db))?.identity ?? "";
}

/**
 * Call before creating a missing folder `snap` again. The claim then leaves the folder out, so that the new one does
 * not make the member's own WAL look like a copy.
 */
export function unclaimMissingFolder(location: MarkerLocation): Promise<void> {
  return rewriteRecord(location, (record) => ({ ...record, claim: record.claim && { ...record.claim, files: "" } }));
}

/** The identities of the record and, unless it is missing, of the folder `snap`. */
async function presentFiles({ fileSystem, dirs }: MarkerLocation, recordPath: string): Promise<string | undefined> {
  const file = (await fileSystem.stat(recordPath))?.identity;
  const folder = file && (await fileSystem.stat(dataDir(dirs.root, "").snap))?.identity;
  return folder === undefined ? file : `${file} ${folder}`;
}

/** Returns undefined if a known field is invalid. Unknown fields are ignored. */
function fieldsOf(json: { readonly [name: string]: ParsedJson | undefined } | undefined): MemberRecord | undefined {
  if (json === undefined) return undefined;
  const fields = NAMES.flatMap((name) => (json[name] === undefined ? [] : [[name, RECORD_FIELDS[name](json[name])]]));
  return fields.every(([, value]) => value !== undefined) ? (Object.fromEntries(fields) as MemberRecord) : undefined;
}

function writerOf(fileSystem: FileSystem, root: string): Writer {
  const writers = WRITERS.get(fileSystem) ?? new Map<string, Writer>();
  const writer = writers.get(root) ?? { queue: Promise.resolve(), written: undefined };
  WRITERS.set(fileSystem, writers.set(root, writer));
  return writer;
}
