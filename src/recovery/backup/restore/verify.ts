/**
 * Verifies a backup history at three levels: no object is missing, every object is intact, and replay produces the
 * right data.
 */
import { withClosing } from "../../../base/io/closing.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { type StateDigest, stateDigest } from "../../offline/replay/state-digest.ts";
import { type Archive, orObjectError, type Segment, type StoredSegment } from "../archive/archive.ts";
import type { History } from "../archive/catalog.ts";
import { anchorAfter, anchorsDiffer, UNKNOWN_ANCHOR } from "../archive/entries.ts";
import { type BaseManifest, ObjectError, requireKnownVersion } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import { openBase, type ProgressOptions, replayLog } from "./log-replay.ts";

/** Each segment is checked for consistency with this many preceding segments. */
const RECENT_SEGMENTS = 512;

export interface VerifyOptions extends ProgressOptions {
  /** A temporary file for the trial replay. If undefined, nothing is replayed. */
  readonly replayPath?: string | undefined;
}

/**
 * Yields a message for each problem. Encrypted objects are decoded only if a private key was given. Rejects if the
 * store fails.
 */
export async function* verifyHistory(
  environment: ToolEnvironment,
  archive: Archive,
  history: History,
  { replayPath, onProgress }: VerifyOptions = {},
): AsyncGenerator<string> {
  yield* history.problems;
  yield* checkSegments(archive, history, { onProgress });
  if (replayPath !== undefined) return yield* replayBases(environment, archive, history, replayPath, { onProgress });
  for (const [i, base] of history.bases.entries()) {
    const onBytes = (): void => onProgress?.(`checking base ${i + 1} of ${history.bases.length}`);
    const error = await orObjectError(checkBase(archive, base, onBytes));
    if (error !== undefined && !(await archive.hasExpired(history.id, base))) yield error.message;
  }
}

async function checkBase(archive: Archive, base: BaseManifest, onBytes: () => void): Promise<void> {
  requireKnownVersion(base);
  if (archive.canDecode(base)) for await (const _chunk of archive.readBase(base, onBytes));
  else await archive.checkBase(base, onBytes);
}

async function* checkSegments(
  archive: Archive,
  history: History,
  { onProgress }: ProgressOptions,
): AsyncGenerator<string> {
  const { floor } = await archive.baseFiles(history.id);
  const recent: Link[] = [];
  let checked = 0;
  const untilIndex = history.end.index;
  const isWanted = ({ afterIndex }: StoredSegment): boolean => afterIndex <= untilIndex;
  for await (const { stored, read } of readLog(archive, { history: history.id, from: floor, untilIndex, isWanted })) {
    if (!isWanted(stored)) continue;
    onProgress?.(`checking object ${++checked} of ${history.objects}`);
    const segments = await read();
    if (segments instanceof ObjectError) {
      yield segments.message;
      continue;
    }
    const problems = new Set<string>();
    for (const segment of segments) {
      const error = await orObjectError(checkLinks(archive, segment, [...history.bases, ...recent]));
      if (error !== undefined) problems.add(error.message);
      if (recent.push({ key: segment.key, index: segment.index, anchor: segment.anchor }) > RECENT_SEGMENTS)
        recent.shift();
    }
    yield* problems;
  }
}

type Link = Pick<StoredSegment, "key" | "index" | "anchor">;

/**
 * Checks that every object that ends within the segment's index range has the same anchor as the segment at that index.
 */
async function checkLinks(archive: Archive, segment: Segment, others: readonly Link[]): Promise<void> {
  const { header, afterIndex } = segment;
  const entries = archive.canDecode(header) ? (await archive.decodeSegment(segment)).entries : undefined;
  const anchorAt = (index: number): string => {
    if (index === afterIndex) return header.previousAnchor;
    if (index === segment.index) return segment.anchor;
    if (index < afterIndex || index > segment.index || entries === undefined) return UNKNOWN_ANCHOR;
    return anchorAfter(header.previousAnchor, entries.slice(0, index - afterIndex));
  };
  const other = others.find(({ index, anchor }) => anchorsDiffer(anchor, anchorAt(index)));
  if (other !== undefined)
    throw new ObjectError(segment.key, `foreign object: it disagrees with ${other.key} about entry ${other.index}`);
}

/**
 * Replays from each base to the next base, and checks that both states match. The last base of a restorable period is
 * replayed to the period's end.
 */
async function* replayBases(
  environment: ToolEnvironment,
  archive: Archive,
  { id, bases, periods }: History,
  path: string,
  options: ProgressOptions,
): AsyncGenerator<string> {
  let replayed: { readonly index: number; readonly digest: StateDigest } | undefined;
  const replay = async (base: BaseManifest, nextIndex: number): Promise<void> => {
    const database = await openBase(environment, archive, base, path, options);
    await withClosing(database, async () => {
      if (replayed?.index === base.index) requireSameState(base, stateDigest(database.store), replayed.digest);
      const untilIndex = Math.min(nextIndex, periods.find(({ to }) => to.index >= base.index)!.to.index);
      await replayLog(archive, database, { ...options, history: id, base, untilIndex });
      if (untilIndex === nextIndex) replayed = { index: untilIndex, digest: stateDigest(database.store) };
    });
  };
  for (const [i, base] of bases.entries()) {
    const error = await orObjectError(replay(base, bases[i + 1]?.index ?? Number.POSITIVE_INFINITY));
    if (error !== undefined && !(await archive.hasExpired(id, base))) yield error.message;
  }
}

function requireSameState(base: BaseManifest, stored: StateDigest, replayed: StateDigest): void {
  const different = (Object.keys(stored) as (keyof StateDigest)[]).filter((part) => stored[part] !== replayed[part]);
  if (different.length > 0)
    throw new ObjectError(base.key, `its ${different.join(" and ")} differ from those that replay of the log gives`);
}
