/**
 * Detects that the member's files were removed, moved or replaced while it runs. The member could keep writing to its
 * open files, but its next start would not find the acknowledged writes. So it rejects writes until the files are back,
 * and does not touch whatever is now at their paths. Reads and backups continue, since the open files may be the last
 * copy of the data.
 *
 * DIVERGES: etcd exits within 30 s if a directory is missing, and detects nothing else (ADR 0047).
 */
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { FencedFileSystem } from "../../../base/io/fenced-file-system.ts";
import { FileError, type FileSystem } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { BoltBackend } from "../../disk/bolt/backend.ts";
import type { Wal } from "../../disk/wal/wal.ts";

/** The interval between checks. Writes may still be acknowledged for this long after the files have gone. */
export const DATA_DIR_CHECK_MS = 1000;

type Database = Pick<BoltBackend, "isAtPath">;

export class DataDirWatch {
  /** The error for writes while a file is not at its path. Undefined otherwise. */
  refusal: EtcdError | undefined;
  /**
   * The file system through which the member must do all path operations. While a file is missing it is fenced: every
   * path behaves as if its directory had been removed.
   */
  readonly fileSystem: FencedFileSystem;
  readonly #unfenced: FileSystem;
  readonly #logger: Logger;
  readonly #databasePath: string;
  /**
   * True once the file system has confirmed that the open WAL file is at its path. Some file systems never can, so a
   * negative result is only trusted after a positive one.
   */
  #wasLogInPlace = false;
  /**
   * Whether the open database was at its path at the last check. Undefined until the file system has confirmed that
   * once.
   */
  #isDatabaseInPlace: boolean | undefined;
  #isChecking = false;

  constructor({ fileSystem, logger }: { fileSystem: FileSystem; logger: Logger }, databasePath: string) {
    this.fileSystem = new FencedFileSystem(fileSystem);
    this.#unfenced = fileSystem;
    this.#logger = logger;
    this.#databasePath = databasePath;
  }

  /**
   * Checks the files. Call at startup, and then every {@link DATA_DIR_CHECK_MS}. A failing or stalled disk leaves the
   * result unchanged.
   */
  async check(wal: Wal, database: Database): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    try {
      this.#found(await this.#missingPath(wal, database), wal);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
    } finally {
      this.#isChecking = false;
    }
  }

  async #missingPath(wal: Wal, database: Database): Promise<string | undefined> {
    const { tailFile } = wal;
    if (await tailFile.isAtPath()) this.#wasLogInPlace = true;
    // Ignore a segment that stopped being the last one during the check, since it may have been purged.
    else if (this.#wasLogInPlace && tailFile === wal.tailFile) return tailFile.path;
    return (await this.#hasDatabase(database)) ? undefined : this.#databasePath;
  }

  async #hasDatabase(database: Database): Promise<boolean> {
    const isAtPath = await database.isAtPath();
    if (isAtPath === true || (isAtPath === false && this.#isDatabaseInPlace !== undefined)) {
      this.#isDatabaseInPlace = isAtPath;
      return isAtPath;
    }
    // The file's identity cannot be checked, so check only that the path exists.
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
