/**
 * Access to this package's own files and dependencies. They are on disk after an npm install, or embedded in the single
 * executable.
 */
import { readFileSync } from "node:fs";
import { realGlobal } from "./real-global.ts";

export type Require = (name: string) => unknown;

export interface EmbeddedFiles {
  /** Reads an embedded file. Throws if the file is not embedded. */
  read(file: URL): Buffer;
  readonly require: Require;
}

// The embedded files are stored in a global, because each bundle has its own copy of this module.
const EMBEDDED = Symbol.for("etcd-ts.embedded-files");
const shared = globalThis as { [EMBEDDED]?: EmbeddedFiles };

/** Each thread of the single executable calls this before it loads a bundle. */
export function setEmbeddedFiles(files: EmbeddedFiles): void {
  shared[EMBEDDED] = files;
}

export function isSingleExecutable(): boolean {
  return shared[EMBEDDED] !== undefined;
}

export function readPackageFile(file: URL): Buffer {
  return shared[EMBEDDED]?.read(file) ?? readFileSync(file);
}

/** Returns a `require` function for the module at `url`. */
export function packageRequire(url: string | URL): Require {
  // node:module is loaded at run time, because webpack removes calls to an imported createRequire().
  return shared[EMBEDDED]?.require ?? realGlobal.process.getBuiltinModule("node:module").createRequire(url);
}
