/**
 * The envelope around three kinds of object in a backup archive: segments, manifests and lineage notes
 * (`recovery/backup/lineage/note.ts`). The header is never encrypted.
 *
 *   etcd-ts-backup FORMAT LENGTH SHA256 \n      length and hash of all that follows
 *   {"key": ..., "etcdVersion": ..., ...} \n
 *   payload
 */
import { createHash } from "node:crypto";
import { concatBytes, EMPTY_BYTES, latin1, totalLength, utf8, utf8Text } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { minorVersion, parseVersion, versionLessThan } from "../../../base/text/semver.ts";
import { SERVER_MINOR_VERSION } from "../../../etcd/state/version/server-version.ts";
import { FORMAT, type Point } from "./object-names.ts";

const MAGIC = "etcd-ts-backup";

export interface Header {
  /** The key that the object was written under. A mismatch reveals an object that was copied from elsewhere. */
  readonly key: string;
  /** The etcd version of the member that the contents came from. */
  readonly etcdVersion: string;
  readonly isEncrypted: boolean;
  /**
   * The digest of the public keys that the object is encrypted to. Absent in plaintext objects, and in objects of
   * earlier releases.
   */
  readonly recipientsDigest?: string | undefined;
}

export interface Mark extends Point {
  /**
   * Set if the uploading member was catching up. The entries may then be older than `timeMs`, and `revision` is a lower
   * bound.
   */
  readonly isLate?: true;
  /**
   * Set if the clock has jumped since the previous mark (timestamped point). The entries between the two marks then
   * cannot be dated.
   */
  readonly isAfterJump?: true;
}

export interface RunningTime {
  /**
   * For how long backups had been written to this backup history, measured by monotonic clocks. Absent in objects of
   * earlier releases, and in scheduled snapshots (those of `etcdctl backup run`).
   */
  readonly runMs?: number | undefined;
}

export interface SegmentHeader extends Header, RunningTime {
  /** The anchor (`entries.ts`) at the index before the segment's first entry. */
  readonly previousAnchor: string;
  readonly minLeaseTtlSeconds: number;
  /** The timestamped points within the segment, in order. The last one is the point in the segment's name. */
  readonly marks: readonly Mark[];
}

/** Digests of one stored key revision, used to recognize related databases (`samples.ts`). */
export interface Sample {
  /** The revision's key in the database's key bucket, in hexadecimal. */
  readonly id: string;
  /** A digest of the key's and value's lengths, the version, the create revision and the lease. */
  readonly shape: string;
  readonly content?: string;
}

export interface Samples {
  readonly compactRevision: number;
  readonly oldest: readonly Sample[];
  readonly newest: readonly Sample[];
}

export interface BaseManifest extends Header, Point, RunningTime {
  /** Present only in scheduled snapshots. */
  readonly samples?: Samples | undefined;
  readonly anchor: string;
  /** Size and SHA-256 of the snapshot object as stored. */
  readonly bytes: number;
  readonly sha256: string;
}

/** An object was read but cannot be used. Failures of the store itself have other error types. */
export class ObjectError extends ToolError {
  constructor(key: string, reason: string) {
    super(`${key}: ${reason}`);
  }
}

export function snapshotKey({ key, isEncrypted }: Pick<BaseManifest, "key" | "isEncrypted">): string {
  return key.replace(/manifest$/, isEncrypted ? "db.gz.age" : "db.gz");
}

export function sha256(data: Uint8Array | string): string {
  return createHash("sha256").update(data).digest("hex");
}

export function withJsonLine(value: unknown, rest: Uint8Array): Uint8Array {
  return concatBytes([utf8(`${JSON.stringify(value)}\n`), rest]);
}

export function splitJsonLine(bytes: Uint8Array): [value: unknown, rest: Uint8Array] {
  const end = bytes.indexOf(0x0a);
  return [JSON.parse(utf8Text(bytes.subarray(0, end))), bytes.subarray(end + 1)];
}

export function seal<Sealed extends Header>(header: Sealed, payload: Uint8Array = EMPTY_BYTES): Uint8Array {
  return sealChunks(FORMAT, header, [payload]);
}

export function sealChunks(format: number, header: Pick<Header, "key">, payload: readonly Uint8Array[]): Uint8Array {
  const body = [withJsonLine(header, EMPTY_BYTES), ...payload];
  const hash = createHash("sha256");
  for (const chunk of body) hash.update(chunk);
  return concatBytes([utf8(`${MAGIC} ${format} ${totalLength(body)} ${hash.digest("hex")}\n`), ...body]);
}

/** Verifies an object's envelope, and returns its header and payload. Throws ObjectError. */
export function unseal(
  key: string,
  bytes: Uint8Array,
  format: number = FORMAT,
): { readonly header: Header; readonly payload: Uint8Array } {
  const [value, payload] = splitJsonLine(checkedBody(key, bytes, format));
  const header = value as Header;
  if (header.key !== key) throw new ObjectError(key, `foreign object: it was written as ${JSON.stringify(header.key)}`);
  return { header, payload };
}

function checkedBody(key: string, bytes: Uint8Array, known: number): Uint8Array {
  const [line = ""] = latin1(bytes.subarray(0, 128)).split("\n", 1);
  const [magic = "", format, length, hash] = line.split(" ");
  if (!MAGIC.startsWith(magic)) throw new ObjectError(key, "foreign object: it does not begin like a backup object");
  if (Number(format) > known) throw new ObjectError(key, newerFormat(Number(format), known));
  const body = bytes.subarray(line.length + 1);
  if (body.length === 0 || body.length < Number(length))
    throw new ObjectError(key, `truncated to ${bytes.length} bytes`);
  if (magic !== MAGIC || Number(format) !== known || body.length !== Number(length) || hash !== sha256(body))
    throw new ObjectError(key, "checksum mismatch");
  return body;
}

export function newerFormat(format: number, known: number = FORMAT): string {
  return `newer format ${format}: this release reads format ${known}; upgrade etcd-ts`;
}

/**
 * Throws ObjectError if a newer etcd version wrote the object, which may hold requests that this release cannot replay.
 */
export function requireKnownVersion({ key, etcdVersion }: Header): void {
  const version = parseVersion(etcdVersion);
  if (version !== undefined && versionLessThan(SERVER_MINOR_VERSION, minorVersion(version)))
    throw new ObjectError(key, `written by the newer etcd ${version.major}.${version.minor}; upgrade etcd-ts`);
}
