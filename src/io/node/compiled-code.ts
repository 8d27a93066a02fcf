/**
 * A bundle with the code that V8 compiled for it when it was built (ADR 0041). Without that, V8 reads the whole bundle
 * and compiles each function that a start calls, some 40 % of its work.
 *
 * Beside `etcd.cjs` stands `etcd.cjs.<version of V8>-<processor>`: SHA-256 over what follows and the bundle's text,
 * then V8's data. V8 itself only compares the text's length and its own version and flags. What does not fit is not
 * used: the bundle then runs as any other script.
 */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { Script } from "node:vm";
import { packageRequire, type Require, readPackageFile } from "../package-files.ts";

const DIGEST_BYTES = 32;

/** `isPrepared`: V8 need not compile `script`. */
export interface LoadedBundle {
  readonly script: Script;
  readonly isPrepared: boolean;
  /** Runs it and gives what it exports. */
  run(): unknown;
}

type BundleFunction = (require: Require, bundleUrl: string, module: { exports: unknown }) => void;

/** Where the compiled code of a bundle is for this Node. */
export function codeFile(bundle: URL): URL {
  return new URL(`${bundle.href}.${process.versions.v8}-${process.arch}`);
}

/**
 * Reads a bundle whose text is one {@link BundleFunction} (scripts/build.mjs). It cannot use import(): V8 forgets who
 * would answer that.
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
      // The bundle runs outside of Jest's context, and so must its packages: in there bcrypt refuses our objects, and
      // jose does not load.
      (script.runInThisContext() as BundleFunction)(packageRequire(bundle), bundle.href, module);
      return module.exports;
    },
  };
}

/** What {@link codeFile} holds for a bundle of this text. */
export function sealCode(code: Uint8Array, text: Uint8Array): Uint8Array {
  return Buffer.concat([digest(code, text), code]);
}

function readCode(file: URL, text: Uint8Array): Buffer | undefined {
  let sealed: Buffer;
  try {
    sealed = readPackageFile(file);
  } catch {
    return undefined; // Built by another Node, or not at all: it is only quicker with it.
  }
  const code = sealed.subarray(DIGEST_BYTES);
  return digest(code, text).equals(sealed.subarray(0, DIGEST_BYTES)) ? code : undefined;
}

function digest(code: Uint8Array, text: Uint8Array): Buffer {
  return createHash("sha256").update(code).update(text).digest();
}
