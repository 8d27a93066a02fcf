// Bundles what the backup stores use of the cloud SDKs into dist/sdk/, at the versions in package-lock.json
// (docs/internals/dependencies.md). The other bundles load these files as `#sdk/NAME`, which dist/package.json maps.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { build } from "esbuild";
import { root } from "./repository.mjs";

/** The exports that src/recovery/backup/store uses at run time, by package. */
const SDKS = JSON.parse(readFileSync(join(root, "scripts/cloud-sdks.json"), "utf8"));

/** Options of esbuild that make a bundle load the SDKs from dist/sdk/. */
export const SDK_OPTIONS = [
  ...Object.keys(SDKS).map((name) => `--alias:${name}=#sdk/${basename(name)}`),
  "--external:#sdk/*",
];
export const SDK_IMPORTS = { "#sdk/*": "./sdk/*.js" };

export async function buildCloudSdks() {
  const sources = await Promise.all(Object.entries(SDKS).map(bundleSdk));
  const folders = new Set(
    sources.flat().flatMap((path) => /node_modules\/(?:.*node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(path) ?? []),
  );
  const packages = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(resolve(root, folder, "package.json"), "utf8"));
    return { name, version, license, folder };
  });
  writeFileSync(join(root, "dist/sdk/packages.json"), `${JSON.stringify(packages, null, 2)}\n`);
  writeFileSync(join(root, "dist/sdk/LICENSES.txt"), packages.map(licenseText).join(`\n${"-".repeat(80)}\n`));
}

/** Returns the files that were read. */
async function bundleSdk([name, exports]) {
  const { metafile } = await build({
    absWorkingDir: root,
    stdin: { contents: `export { ${exports.join(", ")} } from "${name}";`, resolveDir: root },
    outfile: `dist/sdk/${basename(name)}.js`,
    bundle: true,
    platform: "node",
    target: "node26.15",
    format: "cjs",
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 500,
    preserveSymlinks: true,
    // The single executable cannot run import().
    supported: { "dynamic-import": false },
    // Azure's SDK needs some file's URL to require Node's own modules. The single executable has no __filename.
    // It also compares each body with FormData, which would load Node's fetch(), and that fails under --jitless.
    define: { "import.meta.url": "programUrl", FormData: "undefined" },
    banner: { js: '"use strict"; const programUrl = require("node:url").pathToFileURL(process.execPath).href;' },
    metafile: true,
    logLevel: "warning",
  });
  return Object.keys(metafile.inputs);
}

function licenseText({ name, version, license, folder }) {
  const texts = readdirSync(resolve(root, folder))
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .map((file) => readFileSync(resolve(root, folder, file), "utf8"));
  const fallback = `The package has no licence file. The text is at https://spdx.org/licenses/${license}.html`;
  return `${name} ${version} (${license})\n\n${texts.join("\n") || fallback}`;
}
