/** Builds the single executable (docs/internals/executable.md). */
import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { basename, join, resolve } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { repository } from "../../test/support/repository.ts";
import { addonPackage, nativeTarget, type Target } from "./target.ts";

export const PROGRAM_NAMES: readonly string[] = ["etcd", "etcdctl", "etcdutl"];

const BUNDLED = {
  bundle: true,
  platform: "node",
  format: "cjs",
  minifyWhitespace: true,
  minifySyntax: true,
  metafile: true,
  logLevel: "warning",
} as const;

/** The form that loadBundle() reads. */
const AS_FUNCTION = {
  ...BUNDLED,
  supported: { "dynamic-import": false },
  define: { "import.meta.url": "bundleUrl" },
  banner: { js: '(function (require, bundleUrl, module) { "use strict";' },
  footer: { js: "})" },
} satisfies BuildOptions;

/**
 * Builds in the empty directory `stage`, so that dist/ stays as it is. Returns the embedded libraries' sources.
 * `node` runs the build, and has the same version as the target's.
 */
export async function buildExecutable(
  { node, stage, output }: Record<"node" | "stage" | "output", string>,
  target: Target = nativeTarget(node),
): Promise<string[]> {
  const runNode = (...args: string[]): void => void execFileSync(node, args, { cwd: stage, stdio: ["ignore", 2, 2] });
  for (const name of readdirSync(repository).filter((each) => /^(src|scripts|.*\.json)$/.test(each)))
    cpSync(join(repository, name), join(stage, name), { recursive: true });
  symlinkSync(join(repository, "node_modules"), join(stage, "node_modules"));
  // Builds with the embedded Node, because V8 accepts only its own code cache. Other architectures get no cache.
  runNode("scripts/build.mjs", target.arch === process.arch ? "--no-types" : "--quick");
  await bundleEntryPoints(stage);
  const bundles = ["dist/backup-worker.cjs", ...filesIn(stage, "dist/cli")];
  const sources = await Promise.all(libraryNames(stage, bundles).map((name) => bundleLibrary(stage, name, target)));
  const assets = ["package.json", ...bundles, ...filesIn(stage, "libraries")];
  const config = {
    main: "main.js",
    executable: target.node,
    output,
    disableExperimentalSEAWarning: true,
    // For node:ffi.
    execArgv: ["--disable-warning=ExperimentalWarning"],
    assets: {
      ...Object.fromEntries(assets.map((path) => [path, path])),
      ...Object.fromEntries(PROGRAM_NAMES.map((name) => [`dist/cli/${name}.js`, "launch.cjs"])),
      "backup-worker.js": "main.js",
    },
  };
  writeFileSync(join(stage, "sea.json"), JSON.stringify(config));
  runNode("--build-sea", "sea.json");
  return [...sources.flat(), ...sdkPackages(stage).map(({ folder }) => resolve(stage, folder))];
}

async function bundleEntryPoints(stage: string): Promise<void> {
  const bundle = (form: BuildOptions, source: string, outfile: string): Promise<unknown> =>
    build({ ...form, absWorkingDir: stage, packages: "external", entryPoints: [source], outfile });
  await bundle(BUNDLED, "src/cli/executable/main.ts", "main.js");
  const sdks = Object.keys(JSON.parse(readFileSync(join(stage, "scripts/cloud-sdks.json"), "utf8")) as object);
  const alias = Object.fromEntries(sdks.map((name) => [name, `#sdk/${basename(name)}`]));
  await bundle(
    { ...AS_FUNCTION, alias, external: ["#sdk/*"] },
    "src/recovery/backup/writer/worker.ts",
    "dist/backup-worker.cjs",
  );
  await bundle(AS_FUNCTION, "src/cli/launch.ts", "launch.cjs");
}

/** The packages in dist/sdk/, as scripts/cloud-sdks.mjs lists them. */
function sdkPackages(stage: string): { readonly folder: string }[] {
  return JSON.parse(readFileSync(join(stage, "dist/sdk/packages.json"), "utf8")) as { folder: string }[];
}

function filesIn(stage: string, directory: string): string[] {
  return readdirSync(join(stage, directory), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(stage.length + 1));
}

/** The dependencies, and the subpaths and bundled SDKs that the bundles require. */
function libraryNames(stage: string, bundles: readonly string[]): string[] {
  const read = (path: string): string => readFileSync(join(stage, path), "utf8");
  const { dependencies } = JSON.parse(read("package.json")) as { dependencies: object };
  const required = bundles
    .filter((path) => path.endsWith(".cjs"))
    .flatMap((path) => [...read(path).matchAll(/\brequire\("([^"]+)"\)/g)].map((match) => match[1]!));
  return [...new Set([...Object.keys(dependencies), ...required])].filter((name) => !isBuiltin(name));
}

async function bundleLibrary(stage: string, name: string, { arch, modules }: Target): Promise<string[]> {
  const prebuilt = addonPackage(name, arch);
  const addon = prebuilt === undefined ? undefined : createRequire(import.meta.url).resolve(join(modules, prebuilt));
  if (addon !== undefined) cpSync(addon, join(stage, "libraries", basename(addon)));
  const { metafile } = await build({
    ...AS_FUNCTION,
    absWorkingDir: stage,
    preserveSymlinks: true,
    stdin: { contents: `module.exports = require(${JSON.stringify(name)});`, resolveDir: join(stage, "dist") },
    outfile: `libraries/${name.replace("#", "")}.cjs`,
    external: ["*.node"],
    plugins: addon === undefined ? [] : [embeddedAddon(basename(addon))],
  });
  return [...Object.keys(metafile.inputs), ...(addon === undefined ? [] : [addon])].map((path) => resolve(stage, path));
}

/** Replaces the loader that NAPI-RS generates, which searches the disk. */
function embeddedAddon(file: string): Plugin {
  return {
    name: "embedded-addon",
    setup: (bundler) =>
      bundler.onLoad({ filter: /\.js$/ }, ({ path }) =>
        readFileSync(path, "utf8").includes(file) ? { contents: `module.exports = require("${file}");` } : undefined,
      ),
  };
}
