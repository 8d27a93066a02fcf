// Builds dist/, which the package ships, from src/. Type errors are printed and fail the build.
//   --quick     only bundles: no type check, no declarations, no code compiled in advance
//   --no-types  skips only the type check and the declarations
import { execFile } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { buildCloudSdks, SDK_IMPORTS, SDK_OPTIONS } from "./cloud-sdks.mjs";
import { buildConsoleAssets } from "./console-assets.mjs";
import { root, runOrExit } from "./repository.mjs";
import { sourceCommit } from "./source-commit.mjs";

const dist = join(root, "dist");
const execute = promisify(execFile);
const PROGRAMS = ["etcd", "etcdctl", "etcdutl"];
const isQuick = process.argv.includes("--quick");
const hasTypes = !isQuick && !process.argv.includes("--no-types");

rmSync(dist, { recursive: true, force: true });
mkdirSync(dist);
if (hasTypes) {
  runOrExit(process.execPath, ["node_modules/typescript/bin/tsc", "-p", "tsconfig.build.json"]);
  keepExportedDeclarations();
}
// dist/ is CommonJS: programs start about 10 ms sooner without Node's ES module loader, and older TypeScript lets
// CommonJS code import types only from CommonJS.
writeFileSync(join(dist, "package.json"), `${JSON.stringify({ type: "commonjs", imports: SDK_IMPORTS })}\n`);
await buildCloudSdks();

// Each file costs about a millisecond at every start, so hundreds of small modules cost a tenth of a second. Each
// program and the server is therefore bundled as one function, which V8 can load from a code cache (ADR 0041).
const AS_FUNCTION = [
  "--format=cjs",
  "--out-extension:.js=.cjs",
  "--supported:dynamic-import=false",
  "--define:import.meta.url=bundleUrl",
  '--banner:js=(function (require, bundleUrl, module) { "use strict";',
  "--footer:js=})",
];
const AS_COMMONJS = [
  "--format=cjs",
  "--define:import.meta.url=fileUrl",
  '--banner:js="use strict"; const fileUrl = require("node:url").pathToFileURL(__filename).href;',
];
bundle(
  [...["etcd", "etcdutl", "proxy", "dev"].map((name) => `cli/${name}=src/cli/${name}.ts`), "cli/etcdctl=src/cli/etcdctl-core.ts", "cli/etcdctl-full=src/cli/etcdctl.ts"],
  [...AS_FUNCTION, "--minify-whitespace"],
);
bundle(
  PROGRAMS.map((name) => `cli/${name}=src/cli/launch.ts`),
  [...AS_COMMONJS, "--inject:./scripts/node-version.mjs"],
);
for (const name of PROGRAMS) chmodSync(join(dist, `cli/${name}.js`), 0o755);
writeFileSync(join(dist, "cli/COMMIT"), `${sourceCommit(root)}\n`);
bundle(["backup-worker=src/recovery/backup/writer/worker.ts"], AS_COMMONJS);
buildConsoleAssets();
// Libraries keep their white space, because users' stack traces point into them.
bundle(["server/index=src/start/index.ts"], AS_FUNCTION);
const IMPORTED = ["server/index=src/start/library.ts", "client/index=src/client/index.ts", "core/raft/index=src/etcd/raft/index.ts", "kubernetes/index=src/apps/kubernetes/index.ts"];
bundle(IMPORTED, ["--format=esm", "--out-extension:.js=.mjs"]);
// A variant for bundlers, which would omit the file that server/index.mjs reads. Addons are resolved from the location
// of the user's bundle. The banner cannot test `typeof __filename`: webpack makes that "string" even in an ES module.
bundle(
  ["server/bundled=src/start/index.ts"],
  [
    "--format=esm",
    "--out-extension:.js=.mjs",
    "--define:import.meta.url=bundleUrl",
    '--banner:js=import { pathToFileURL as bundleToUrl } from "node:url"; let bundleUrl; try { bundleUrl = bundleToUrl(__filename).href; } catch { bundleUrl = import.meta.url; }',
  ],
);
// CommonJS builds for Jest, which does not load ES modules by default. Node loads the ES modules for `require` too, so
// that a program has only one copy of each class.
bundle(IMPORTED, AS_COMMONJS);
if (!isQuick) await Promise.all(["server/index", "cli/etcd", "cli/etcdctl", "cli/etcdctl-full", "cli/etcdutl"].map(compileAhead));

/** Removes the declarations that no export of the package reaches. Some of those need packages that users lack. */
function keepExportedDeclarations() {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const reached = new Set(Object.values(exports).flatMap(({ types }) => (types ? join(root, types) : [])));
  for (const file of reached)
    for (const [, path] of readFileSync(file, "utf8").matchAll(/(?:from |import\(?\s*)"(\.\.?\/[^"]+)\.[jt]s"/g))
      reached.add(join(dirname(file), `${path}.d.ts`));
  const texts = [...reached].map((file) => [file, readFileSync(file)]);
  rmSync(dist, { recursive: true });
  for (const [file, text] of texts) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

/** Writes dist/OUTPUT.js for each `OUTPUT=SOURCE`. */
function bundle(entries, options) {
  runOrExit("node_modules/.bin/esbuild", [
    ...entries,
    "--bundle",
    "--platform=node",
    "--target=node26.15",
    "--packages=external",
    // Bundled, because `require` cannot load it.
    "--alias:cborg=./node_modules/cborg/cborg.js",
    ...SDK_OPTIONS,
    "--minify-syntax",
    "--outdir=dist",
    "--log-level=warning",
    ...options,
  ]);
}

/** Exercises a bundle and saves V8's code cache for it. Without the cache, the bundle works but starts more slowly. */
async function compileAhead(name) {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-"));
  // etcd's environment variables would configure the programs, and V8 accepts a code cache only under the same V8
  // flags.
  const env = Object.fromEntries(Object.entries(process.env).filter(([variable]) => !/^(ETCD|NODE_OPTIONS$)/.test(variable)));
  try {
    await execute(process.execPath, ["scripts/compile-ahead.ts", name, folder], { cwd: root, env, timeout: 60_000, killSignal: "SIGKILL" });
  } catch (error) {
    console.warn(`${name} was not compiled in advance and will start more slowly: ${error.message}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
