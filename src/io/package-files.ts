/** The package's own files and libraries: on disk after an npm install, or embedded in the single executable. */
import { readFileSync } from "node:fs";
import { realGlobal } from "./real-global.ts";

export type Require = (name: string) => unknown;

export interface EmbeddedFiles {
  /** Throws if the file is not embedded. */
  read(file: URL): Buffer;
  readonly require: Require;
}

// A global, because each bundle has its own copy of this module.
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

/** The `require` of the module at `url`. */
export function packageRequire(url: string | URL): Require {
  // Not imported, because webpack removes an imported createRequire().
  return shared[EMBEDDED]?.require ?? realGlobal.process.getBuiltinModule("node:module").createRequire(url);
}
