/** Sets the version and builds a release ("Releasing" in CONTRIBUTING.md). Publishes nothing. See USAGE. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { goPlatform } from "../../src/cli/flags/help.ts";
import { repository } from "../../test/support/repository.ts";
import { buildChart, buildPackage, buildTarball, writeChecksums } from "./archives.ts";
import { ARCHITECTURES } from "./target.ts";
import { isVersion, setVersion } from "./version.ts";

const USAGE = `usage: npm run release -- [X.Y.Z | --all | --arch amd64|arm64] [--out DIRECTORY]
  (nothing)    build the tarball for this machine's processor, its SBOM and SHA256SUMS
  --arch NAME  the same for that processor
  --all        build both tarballs and their SBOMs, the npm package, the chart and SHA256SUMS
  X.Y.Z        set this version everywhere, then build as with --all
  --out        where to write (default: release)`;

const OPTIONS = {
  out: { type: "string", default: "release" },
  all: { type: "boolean", default: false },
  arch: { type: "string" },
  help: { type: "boolean", default: false },
} as const;

const { version, isAll, goArchs, out } = readArguments();
if (process.platform !== "linux") {
  console.error("The executable can be built only on Linux. On other systems, install with npm.");
  process.exit(1);
}
if (version !== undefined) {
  for (const file of setVersion(repository, version)) console.error(`set ${version} in ${file}`);
}
// The commit is determined once and passed to every build, because the executable is built in a copy without git.
const { sourceCommit } = (await import(join(repository, "scripts/source-commit.mjs"))) as {
  sourceCommit: (root: string) => string;
};
const commit = sourceCommit(repository);
process.env["SOURCE_COMMIT"] = commit;
mkdirSync(out, { recursive: true });
// Written last, so that a failed build does not look complete.
rmSync(join(out, "SHA256SUMS"), { force: true });
execFileSync(process.execPath, ["scripts/install-programs.ts", "node-26"], {
  cwd: repository,
  stdio: ["ignore", 2, 2],
});
const files = isAll ? [buildPackage(out), buildChart(out)] : [];
for (const goArch of goArchs) files.push(...(await buildTarball({ out, goArch })));
writeChecksums(out, files);
for (const file of files.filter((each) => each.endsWith("gz"))) console.log(join(out, file));
if (version !== undefined && !readFileSync(join(repository, "CHANGELOG.md"), "utf8").includes(`\n## ${version}`))
  console.error(`warning: CHANGELOG.md has no section ${version}. Add it, and build again.`);
if (!/^[0-9a-f]+$/.test(commit))
  console.error(`warning: these files record the commit "${commit}". Publish only a build of a clean checkout.`);

function readArguments(): { version: string | undefined; isAll: boolean; goArchs: string[]; out: string } {
  try {
    const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const [version, extra] = positionals;
    const isAll = values.all || version !== undefined;
    if (extra !== undefined) throw new Error(`unexpected argument "${extra}"`);
    if (version !== undefined && !isVersion(version))
      throw new Error(`"${version}" is not a version such as 1.2.3 or 1.2.3-rc.1`);
    if (values.arch !== undefined && isAll) throw new Error("--arch cannot be combined with a version or --all");
    if (values.arch !== undefined && !Object.hasOwn(ARCHITECTURES, values.arch))
      throw new Error(`unknown processor "${values.arch}"`);
    const goArchs = isAll ? Object.keys(ARCHITECTURES) : [values.arch ?? goPlatform(process).goArch];
    return { version, isAll, goArchs, out: resolve(values.out) };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    process.exit(1);
  }
}
