/**
 * Loads the key index that a clean stop has saved, while the database is being opened (ADR 0064). The file is only a
 * cache, and is ignored if anything about it is suspect. It is used for one start at most, so the start after a crash
 * reads the whole database.
 */
import { equalBytes } from "../../../base/bytes.ts";
import { type ChunkSteps, RecordReader } from "../../../base/chunked-records.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { FoundMeta, PageMapSource } from "../../disk/bolt/bolt-open.ts";
import type { Meta } from "../../disk/bolt/format/meta.ts";
import { type PageMap, readPageMap } from "../../disk/bolt/page-map.ts";
import { SavedStore, UnusableIndexError } from "../../state/mvcc/saved-store.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import { bindingOf, ChunkReader, FORMAT, savedIndexPath } from "./index-file.ts";

type Environment = Pick<MemberEnvironment, "clock" | "config" | "dirs" | "fileSystem" | "logger">;

interface Loaded {
  readonly pages: PageMap;
  readonly store: SavedStore;
}

export class IndexLoader implements PageMapSource {
  /** The loaded key index. Set only if {@link pageMapOf} has returned a map. */
  store: SavedStore | undefined;
  readonly prefetchBytesMax: number;
  readonly #environment: Environment;
  readonly #watchedPrefixes: readonly string[];

  constructor(environment: Environment, watchedPrefixes: readonly string[]) {
    this.prefetchBytesMax = environment.config.memoryBytes;
    this.#environment = environment;
    this.#watchedPrefixes = watchedPrefixes;
  }

  /**
   * Loads the saved index and removes its file. Returns the map of database pages, or undefined if the file is missing
   * or unusable. Never rejects.
   */
  async pageMapOf(found: FoundMeta): Promise<PageMap | undefined> {
    const { clock, dirs, fileSystem, logger } = this.#environment;
    const path = savedIndexPath(dirs);
    const startMs = clock.now();
    try {
      if ((await fileSystem.stat(path)) === undefined) return undefined;
      const { pages, store } = await this.#load(path, found).finally(() => fileSystem.remove(path));
      logger.info("loaded the saved index", { path, took: `${(clock.now() - startMs).toFixed(3)}ms` });
      this.store = store;
      return pages;
    } catch (error) {
      logger.info("the saved index is ignored; reading the whole database", { path, reason: reasonOf(error) });
      return undefined;
    }
  }

  async #load(path: string, { meta, damage, hasDoubtfulSeal }: FoundMeta): Promise<Loaded> {
    const { config, fileSystem } = this.#environment;
    // Loading the saved index skips the scan that verifies the database. --force-new-cluster needs that scan, because
    // it drops the other members, whose databases could repair damage that is found later.
    if (config.forceNewCluster) throw new UnusableIndexError("--force-new-cluster needs a verified database");
    if (config.scrubIntervalMs === 0) throw new UnusableIndexError("--scrub-interval is 0");
    if (meta.rootChecksum === undefined) throw new UnusableIndexError("the database has changed");
    if (damage !== undefined || hasDoubtfulSeal === true) throw new UnusableIndexError("a meta page is in doubt");
    const file = await fileSystem.open(path, "read");
    return await withClosing(file, () => this.#read(new ChunkReader(file), meta));
  }

  async #read(chunks: ChunkReader, meta: Meta): Promise<Loaded> {
    if (!equalBytes(await chunks.read(), FORMAT)) throw new UnusableIndexError("it has another format");
    if (!equalBytes(await chunks.read(), bindingOf(meta))) throw new UnusableIndexError("the database has changed");
    const input = new RecordReader();
    const section = async <Result>(steps: ChunkSteps<Result>): Promise<Result> => {
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done === true) return step.value;
        input.feed(await chunks.read());
      }
    };
    const pages = await section(readPageMap(input, meta.pageCount));
    const store = await section(SavedStore.read(input, this.#watchedPrefixes));
    for (let chunk = await chunks.read(); chunk.length > 0; chunk = await chunks.read()) store.addLeases(chunk);
    return { pages, store };
  }
}
