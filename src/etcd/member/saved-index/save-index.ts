/**
 * Saves the key index at a clean stop, so that the next start need not read the whole database (ADR 0064). A failure
 * here only makes that start slower.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { type ChunkSteps, RecordWriter } from "../../../base/chunked-records.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { discard } from "../../../base/io/discard.ts";
import { writePageMap } from "../../disk/bolt/page-map.ts";
import { SEGMENT_BYTES } from "../../disk/wal/wal-options.ts";
import { UnusableIndexError, writeLeases, writeStore } from "../../state/mvcc/saved-store.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { MemberState } from "../member-state.ts";
import { bindingOf, ChunkWriter, FORMAT, savedIndexPath } from "./index-file.ts";

export const SAVE_MS_MAX = 5000;
const CHUNK_BYTES = 1 << 20;
/** The disk space to leave free, in WAL segments. The next start preallocates two segments. */
const RESERVE_SEGMENTS = 4;

type Environment = Pick<MemberEnvironment, "clock" | "config" | "dirs" | "fileSystem" | "logger">;
type State = Pick<MemberState, "backend" | "store" | "lessor" | "hasOrphans">;

/**
 * Call after the backend is closed and its last commit has succeeded. Resolves within {@link SAVE_MS_MAX}, and never
 * rejects.
 */
export async function saveIndex(environment: Environment, state: State): Promise<void> {
  const { clock, config, logger } = environment;
  // Skip small databases. Also skip if the scrubber (the background verification of the files) is off, because then
  // only a full read at startup verifies the database.
  if (state.backend.sizeInUseBytes < config.savedIndexDatabaseBytesMin || config.scrubIntervalMs === 0) return;
  const path = savedIndexPath(environment.dirs);
  const startMs = clock.now();
  const late = new AbortController();
  const outcome = Promise.withResolvers<number>();
  // Use a timer, so that even a write that hangs cannot delay the shutdown.
  const timer = clock.setTimer(SAVE_MS_MAX, () => {
    late.abort(new UnusableIndexError(`it takes more than ${SAVE_MS_MAX / 1000} s`));
    outcome.reject(late.signal.reason as Error);
  });
  writeFile(environment, state, late.signal).then(outcome.resolve, outcome.reject);
  try {
    const bytes = await outcome.promise;
    logger.info("saved the index", { path, bytes, took: `${(clock.now() - startMs).toFixed(3)}ms` });
  } catch (error) {
    logger.info("the index is not saved; the next start reads the whole database", { path, reason: reasonOf(error) });
  } finally {
    timer.cancel();
  }
}

/** Writes the file, and resolves to its length. */
async function writeFile({ config, dirs, fileSystem }: Environment, state: State, late: AbortSignal): Promise<number> {
  const { backend } = state;
  if (backend.fatalError !== undefined) throw backend.fatalError;
  if (!backend.hasChecksums) throw new UnusableIndexError("the database has no checksums yet");
  // If a key refers to a lease that does not exist, only the database records that lease ID, and the saved index would
  // lack it. The ID matters because a lease with that ID may be granted again.
  if (state.hasOrphans) throw new UnusableIndexError("some keys have a lease that does not exist");
  const path = savedIndexPath(dirs);
  const freeBytes = (await fileSystem.availableBytes?.(dirs.member)) ?? Number.POSITIVE_INFINITY;
  const bytesMax = freeBytes - RESERVE_SEGMENTS * (config.walSegmentBytes ?? SEGMENT_BYTES);
  late.throwIfAborted();
  const file = await fileSystem.open(path, "create");
  try {
    const writer = new ChunkWriter(file);
    for (const chunk of chunksOf(state)) {
      late.throwIfAborted();
      if (writer.writtenBytes + chunk.length > bytesMax) throw new UnusableIndexError("the disk is nearly full");
      await writer.write(chunk);
    }
    await file.close();
    return writer.writtenBytes;
  } catch (error) {
    await discard(fileSystem, file, path);
    throw error;
  }
}

/** Yields the chunks of the file. Each chunk is valid only until the next one is requested. */
function* chunksOf({ backend, store, lessor }: State): Generator<Uint8Array, void, void> {
  const out = new RecordWriter(CHUNK_BYTES);
  function* section(steps: ChunkSteps): Generator<Uint8Array, void, void> {
    for (const _ of steps) yield out.take();
    const rest = out.take();
    if (rest.length > 0) yield rest;
  }
  yield FORMAT;
  yield bindingOf(backend.file.state.meta);
  yield* section(writePageMap(backend.file.pageMap(), out));
  yield* section(writeStore(store, out));
  yield* section(writeLeases(lessor.attachedKeys(), out));
  yield EMPTY_BYTES;
}
