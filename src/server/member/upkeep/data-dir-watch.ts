/**
 * Notices that the member's files were removed, moved or replaced while it runs. It could go on writing to them, but
 * its next start would not find what it has acknowledged. So it takes no writes until they are back, and leaves alone
 * what has their names now. Reads and backups go on: what it holds open may be the last copy.
 *
 * DIVERGES: etcd exits within 30 s if a folder is missing, and notices nothing else (ADR 0047).
 */
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { FencedFileSystem } from "../../../io/fenced-file-system.ts";
import { FileError, type FileSystem } from "../../../io/file-system.ts";
import type { Logger } from "../../../io/logger.ts";
import type { BoltBackend } from "../../../storage/bolt/backend.ts";
import type { Wal } from "../../../storage/wal/wal.ts";

/** Writes are acknowledged for up to so long after their files have gone. */
export const DATA_DIR_LOOK_MS = 1000;

type Database = Pick<BoltBackend, "isAtPath">;

export class DataDirWatch {
  /** The answer to writes while a file is not in its place. */
  refusal: EtcdError | undefined;
  /** For all that the member does with paths. */
  readonly fileSystem: FencedFileSystem;
  readonly #unfenced: FileSystem;
  readonly #logger: Logger;
  readonly #databasePath: string;
  /** A file system that does not know an open file again by its name never says so, and is not believed. */
  #wasLogInPlace: boolean;
  /** The last verdict; undefined until the file system has recognized the database once. */
  #isDatabaseInPlace: boolean | undefined;
  #isLooking: boolean;

  constructor({ fileSystem, logger }: { fileSystem: FileSystem; logger: Logger }, databasePath: string) {
    this.refusal = undefined;
    this.fileSystem = new FencedFileSystem(fileSystem);
    this.#unfenced = fileSystem;
    this.#logger = logger;
    this.#databasePath = databasePath;
    this.#wasLogInPlace = false;
    this.#isDatabaseInPlace = undefined;
    this.#isLooking = false;
  }

  /**
   * To be called at the start, and every {@link DATA_DIR_LOOK_MS}. A disk that fails or stands still changes nothing.
   */
  async look(wal: Wal, database: Database): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      this.#found(await this.#missingPath(wal, database), wal);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
    } finally {
      this.#isLooking = false;
    }
  }

  async #missingPath(wal: Wal, database: Database): Promise<string | undefined> {
    const { tailFile } = wal;
    if (await tailFile.isAtPath()) this.#wasLogInPlace = true;
    // A segment that is no longer the last one may have been purged.
    else if (this.#wasLogInPlace && tailFile === wal.tailFile) return tailFile.path;
    return (await this.#hasDatabase(database)) ? undefined : this.#databasePath;
  }

  async #hasDatabase(database: Database): Promise<boolean> {
    const isAtPath = await database.isAtPath();
    if (isAtPath === true || (isAtPath === false && this.#isDatabaseInPlace !== undefined)) {
      this.#isDatabaseInPlace = isAtPath;
      return isAtPath;
    }
    // Without a verdict on its identity, only the name can be checked.
    return this.#isDatabaseInPlace !== false && (await this.#unfenced.stat(this.#databasePath)) !== undefined;
  }

  #found(missingPath: string | undefined, wal: Wal): void {
    const isMissing = missingPath !== undefined;
    if (isMissing === this.fileSystem.isFenced) return;
    this.fileSystem.isFenced = isMissing;
    wal.hold(isMissing);
    if (isMissing) {
      this.refusal = textError(GrpcCode.Unavailable, `etcdserver: ${missingPath} was removed, moved or replaced`);
      this.#logger.error(
        "a file of this member was removed, moved or replaced; writes are refused until it is back. If it was removed or replaced, save a snapshot before the member stops",
        { path: missingPath },
      );
    } else {
      this.refusal = undefined;
      this.#logger.info("the files of this member are back in their place");
    }
  }
}
