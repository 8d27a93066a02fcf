/**
 * Detects changes to TLS files, so that they can be reloaded. The files are checked synchronously before each
 * handshake: a few stat(2) calls take about ten microseconds, against a millisecond for the handshake. A file watcher
 * could miss a rename, or the symlink swap of a mounted Kubernetes Secret.
 */
import { readFileSync, statSync } from "node:fs";
import { readErrorText } from "../../base/io/node/file-error.ts";
import { ProblemError, type ProblemOptions } from "../../base/remedy/problem.ts";

export class WatchedFiles {
  readonly #paths: readonly string[];
  #seen: string | undefined;

  constructor(paths: readonly string[]) {
    this.#paths = paths.filter((path) => path !== "");
  }

  /** True on the first call, and if any file was modified, replaced, removed or created since the previous call. */
  changed(): boolean {
    const now = this.#paths.map(fingerprint).join("\n");
    if (now === this.#seen) return false;
    this.#seen = now;
    return true;
  }
}

function fingerprint(path: string): string {
  try {
    const stat = statSync(path, { bigint: true });
    return `${stat.dev}:${stat.ino}:${stat.size}:${stat.mtimeNs}:${stat.ctimeNs}`;
  } catch (error) {
    // The file is missing or inaccessible. The attempt to read it will report the reason.
    return (error as NodeJS.ErrnoException).code ?? String(error);
  }
}

/** A TLS file could not be read, or has invalid contents. */
export class TlsFileError extends ProblemError {
  override readonly name = "TlsFileError";
  /** The files or directories that the error concerns. */
  readonly paths: readonly string[];

  constructor(message: string, paths: readonly string[], options?: ProblemOptions) {
    super(message, options);
    this.paths = paths;
  }
}

/** Reads a file. Throws TlsFileError with the Go error message that etcd would log. */
export function readTlsFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    throw new TlsFileError(readErrorText(path, cause), [path], { cause });
  }
}
