/**
 * Loads a bundle with the V8 code cache that was created at build time (ADR 0041). Without the cache, V8 parses the
 * whole bundle and compiles every function that startup calls, which is about 40% of the startup work.
 *
 * The cache of `etcd.cjs` is the file `etcd.cjs.<V8 version>-<architecture>`. It holds a SHA-256 of V8's data and the
 * bundle's source, followed by V8's data. V8 itself checks only the source length and its own version and flags. A
 * cache that does not match is ignored, and the bundle is compiled as usual.
 */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { Script } from "node:vm";
import { packageRequire, type Require, readPackageFile } from "../package-files.ts";

const DIGEST_BYTES = 32;

/** A bundle that is ready to run. `isPrepared` is true if V8 accepted the code cache. */
export interface LoadedBundle {
  readonly script: Script;
  readonly isPrepared: boolean;
  /** Runs the bundle and returns its exports. */
  run(): unknown;
}

type BundleFunction = (require: Require, bundleUrl: string, module: { exports: unknown }) => void;

/** Returns the location of a bundle's code cache for this V8 version and architecture. */
export function codeFile(bundle: URL): URL {
  return new URL(`${bundle.href}.${process.versions.v8}-${process.arch}`);
}

/**
 * Loads a bundle whose source is one {@link BundleFunction} (scripts/build.mjs). The bundle cannot use import(),
 * because cached code loses the callback that resolves dynamic imports.
 */
export function loadBundle(bundle: URL): LoadedBundle {
  const text = readPackageFile(bundle);
  const code = readCode(codeFile(bundle), text);
  const script = new Script(text.toString("utf8"), {
    filename: fileURLToPath(bundle),
    ...(code === undefined ? {} : { cachedData: code }),
  });
  return {
    script,
    isPrepared: script.cachedDataRejected === false,
    run: () => {
      const module = { exports: {} };
      // The bundle runs outside Jest's VM context, and its dependencies must too: inside that context, bcrypt rejects
      // our objects and jose fails to load.
      (script.runInThisContext() as BundleFunction)(packageRequire(bundle), bundle.href, module);
      return module.exports;
    },
  };
}

/** Returns the contents of a {@link codeFile}: the digest of `code` and the bundle's `text`, followed by `code`. */
export function sealCode(code: Uint8Array, text: Uint8Array): Uint8Array {
  return Buffer.concat([digest(code, text), code]);
}

function readCode(file: URL, text: Uint8Array): Buffer | undefined {
  let sealed: Buffer;
  try {
    sealed = readPackageFile(file);
  } catch {
    return undefined; // There is no cache for this Node version. The cache is only an optimization.
  }
  const code = sealed.subarray(DIGEST_BYTES);
  return digest(code, text).equals(sealed.subarray(0, DIGEST_BYTES)) ? code : undefined;
}

function digest(code: Uint8Array, text: Uint8Array): Buffer {
  return createHash("sha256").update(code).update(text).digest();
}
