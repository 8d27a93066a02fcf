/** Builds the files of a release into the directory `out`. Each function returns their names. */
import { execFileSync } from "node:child_process";
import { linkSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { releaseNode } from "../../test/real/programs.ts";
import { repository } from "../../test/support/repository.ts";
import { licensesText, listComponents, readManifest, sbomText } from "./components.ts";
import { buildExecutable, PROGRAM_NAMES } from "./executable.ts";
import { sha256Of, verifyNode } from "./release-node.ts";
import { ARCHITECTURES, downloadTarget, nativeTarget } from "./target.ts";

const DOCUMENTS = ["README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE", "docs", "contrib"];
const ANONYMOUS = ["--owner=0", "--group=0", "--numeric-owner", "--mode=u+w,go-w,a+rX", "--sort=name"];

/** The tarball with the executable, then its SBOM. */
export async function buildTarball({ out, goArch }: Record<"out" | "goArch", string>): Promise<string[]> {
  const product = readManifest(repository);
  const name = `${product.name}-v${product.version}-linux-${goArch}`;
  const stage = mkdtempSync(join(tmpdir(), "etcd-ts-release-"));
  try {
    const directory = join(stage, name);
    mkdirSync(directory);
    const node = releaseNode()!;
    // This Node.js runs the build, even when the target is another architecture.
    verifyNode({ arch: process.arch, node });
    const arch = ARCHITECTURES[goArch] ?? process.arch;
    const target = arch === process.arch ? nativeTarget(node) : downloadTarget({ arch, directory: join(stage, arch) });
    if (target.node !== node) verifyNode(target);
    const output = join(directory, "etcd");
    const sources = await buildExecutable({ node, stage, output }, target);
    const components = listComponents({ node: target.node, stage, sources });
    // Hard links, so that each program still works after it is moved alone.
    for (const program of PROGRAM_NAMES.slice(1)) linkSync(output, join(directory, program));
    execFileSync("cp", ["-RL", ...DOCUMENTS, directory], { cwd: repository });
    symlinkSync("docs", join(directory, "Documentation"));
    writeFileSync(join(directory, "THIRD-PARTY-LICENSES.txt"), licensesText(components));
    const commit = readFileSync(join(stage, "dist/cli/COMMIT"), "utf8");
    writeFileSync(join(directory, "COMMIT"), commit);
    for (const path of [join(directory, "sbom.cdx.json"), join(out, `${name}.cdx.json`)])
      writeFileSync(path, sbomText(product, components, commit.trim()));
    execFileSync("tar", ["-czf", join(out, `${name}.tar.gz`), ...ANONYMOUS, name], { cwd: stage });
    return [`${name}.tar.gz`, `${name}.cdx.json`];
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

/** The npm package. Rebuilds dist/, even where npm is configured to ignore scripts. */
export function buildPackage(out: string): string {
  const { name, version } = readManifest(repository);
  const pack = ["pack", "--ignore-scripts=false", "--loglevel=error", `--pack-destination=${out}`];
  execFileSync("npm", pack, { cwd: repository, stdio: ["ignore", 2, 2] });
  return `${name}-${version}.tgz`;
}

/** A chart's archive is a tarball of its directory. The name that `helm package` gives it is the npm package's. */
export function buildChart(out: string): string {
  const { name, version } = readManifest(repository);
  const file = `${name}-chart-${version}.tgz`;
  const cwd = join(repository, "contrib/helm");
  execFileSync("tar", ["-czf", join(out, file), "--dereference", "--hard-dereference", ...ANONYMOUS, name], { cwd });
  return file;
}

export function writeChecksums(out: string, files: readonly string[]): void {
  writeFileSync(join(out, "SHA256SUMS"), files.map((file) => `${sha256Of(join(out, file))}  ${file}\n`).join(""));
}
