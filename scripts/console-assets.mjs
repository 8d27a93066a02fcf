// Bundles the console's page into dist/cli/console-assets.cjs. That file has the form of the programs' bundles, so it
// is loaded as they are, also from a single executable.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, extname, join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { buildSync } from "esbuild";
import { root } from "./repository.mjs";

const TYPES = {
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".txt": "text/plain; charset=utf-8",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
};

export function buildConsoleAssets() {
  const { outputFiles, metafile } = buildSync({
    absWorkingDir: root,
    entryPoints: [
      { in: "src/apps/console/ui/main.tsx", out: "app" },
      { in: "src/apps/console/ui/styles/app.css", out: "app" },
      { in: "src/apps/console/ui/icon.svg", out: "icon" },
    ],
    loader: { ".svg": "copy", ".woff2": "file" },
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2023",
    legalComments: "none",
    outdir: "dist",
    write: false,
    metafile: true,
  });
  const assets = [...outputFiles, { path: "licenses.txt", contents: licenses(metafile) }].map(({ path, contents }) => [
    `/${basename(path)}`,
    { type: TYPES[extname(path)], gzipBase64: gzipSync(contents).toString("base64") },
  ]);
  const bundle = `(function (require, bundleUrl, module) { module.exports = new Map(${JSON.stringify(assets)}); })\n`;
  writeFileSync(join(root, "dist/cli/console-assets.cjs"), bundle);
}

/** The licenses of the bundled packages, which must be distributed with them. */
function licenses({ inputs }) {
  const folders = new Set(
    Object.keys(inputs).flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []),
  );
  const texts = [...folders].sort().map((folder) => {
    const file = readdirSync(resolve(root, folder)).find((name) => /^licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`${folder} has no license file`);
    return `${folder.split("node_modules/").at(-1)}\n\n${readFileSync(resolve(root, folder, file), "utf8")}`;
  });
  return texts.join(`\n${"-".repeat(80)}\n`);
}
