/**
 * The entry point of the single executable and of its backup worker (docs/internals/executable.md). It loads bundles,
 * libraries and native add-ons from the executable's assets, and writes nothing to disk.
 */
import { writeFileSync } from "node:fs";
import { basename } from "node:path";
import { getRawAsset } from "node:sea";
import { isMainThread } from "node:worker_threads";
import { loadBundle } from "../../base/io/node/compiled-code.ts";
import { type EmbeddedFiles, setEmbeddedFiles } from "../../base/io/package-files.ts";

/**
 * The base URL of embedded files. No file can exist below /dev/null, so a lookup that misses the assets cannot load
 * code from disk.
 */
const ROOT = "file:///dev/null/etcd-ts/";
const MFD_CLOEXEC = 1;
/** RTLD_LAZY and RTLD_NODELETE. The add-on of ffi-rs crashes if it is unloaded when a worker thread exits. */
const DLOPEN_FLAGS = 0x1001;

const libraries = new Map<string, unknown>();

const EMBEDDED_FILES: EmbeddedFiles = {
  read: (file) => asset(file.href.slice(ROOT.length)),
  require: (name) => process.getBuiltinModule(name) ?? library(name),
};

setEmbeddedFiles(EMBEDDED_FILES);
const program = /etcdctl|etcdutl/.exec(basename(process.argv0))?.[0] ?? "etcd";
runEmbedded(isMainThread ? `dist/cli/${program}.js` : "dist/backup-worker.cjs");

/** Runs an embedded bundle and returns its exports. */
function runEmbedded(path: string): unknown {
  return loadBundle(new URL(path, ROOT)).run();
}

/** Returns an embedded asset without copying it. The memory is read-only. */
function asset(path: string): Buffer {
  return Buffer.from(getRawAsset(path) as ArrayBuffer);
}

function library(name: string): unknown {
  // The bundled SDKs are named `#sdk/NAME`.
  const path = `libraries/${name.replace("#", "")}.cjs`;
  if (!libraries.has(name)) libraries.set(name, name.endsWith(".node") ? loadAddon(name) : runEmbedded(path));
  return libraries.get(name);
}

/**
 * Loads a native add-on through a memfd. dlopen(3) needs a path, and a memfd has one even if all file systems are
 * read-only or mounted noexec.
 */
function loadAddon(name: string): unknown {
  const ffi = process.getBuiltinModule("node:ffi");
  const libc = ffi.dlopen("libc.so.6", { memfd_create: { arguments: ["string", "u32"], return: "i32" } });
  // The descriptor is never closed: if another add-on reused its number, dlopen(3) would see the same path and return
  // this add-on.
  const fd = libc.functions.memfd_create(name, MFD_CLOEXEC);
  if (fd < 0) throw new Error(`cannot load ${name}: memfd_create failed`);
  writeFileSync(fd, asset(`libraries/${name}`));
  const addon = { exports: {} };
  process.dlopen(addon, `/proc/self/fd/${fd}`, DLOPEN_FLAGS);
  return addon.exports;
}
