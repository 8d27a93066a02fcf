/**
 * Builds the release tarball for this machine's processor, its SBOM and their checksums. Publishes nothing.
 *
 *     npm run release -- [--out DIRECTORY]
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { linkSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { goPlatform } from "../../src/cli/flags/help.ts";
import { repository } from "../../test/support/repository.ts";
import { licensesText, listComponents, readManifest, sbomText } from "./components.ts";
import { buildExecutable, PROGRAM_NAMES } from "./executable.ts";
import { releaseNode } from "./release-node.ts";

const DOCUMENTS = ["README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE", "docs", "contrib"];

const { values } = parseArgs({ options: { out: { type: "string", default: "release" } } });
if (process.platform !== "linux") {
  console.error("The executable can be built only on Linux. On other systems, install with npm.");
  process.exit(1);
}
const product = readManifest(repository);
const name = `${product.name}-v${product.version}-linux-${goPlatform(process).goArch}`;
const out = resolve(values.out);
mkdirSync(out, { recursive: true });
execFileSync(process.execPath, ["--import", "tsx", "scripts/install-programs.ts", "node-26"], {
  cwd: repository,
  stdio: ["ignore", 2, 2],
});
const stage = mkdtempSync(join(tmpdir(), "etcd-ts-release-"));
try {
  await assemble(join(stage, name));
  const anonymous = ["--owner=0", "--group=0", "--numeric-owner", "--mode=u+w,go-w,a+rX", "--sort=name"];
  execFileSync("tar", ["-czf", join(out, `${name}.tar.gz`), ...anonymous, name], { cwd: stage });
  writeFileSync(join(out, "SHA256SUMS"), [`${name}.tar.gz`, `${name}.cdx.json`].map(checksumLine).join(""));
  console.log(join(out, `${name}.tar.gz`));
} finally {
  rmSync(stage, { recursive: true, force: true });
}

async function assemble(directory: string): Promise<void> {
  mkdirSync(directory);
  const node = releaseNode()!;
  const output = join(directory, "etcd");
  const components = listComponents({ node, stage, sources: await buildExecutable({ node, stage, output }) });
  // Hard links, so that each program still works after it is moved alone.
  for (const program of PROGRAM_NAMES.slice(1)) linkSync(output, join(directory, program));
  execFileSync("cp", ["-RL", ...DOCUMENTS, directory], { cwd: repository });
  symlinkSync("docs", join(directory, "Documentation"));
  writeFileSync(join(directory, "THIRD-PARTY-LICENSES.txt"), licensesText(components));
  for (const path of [join(directory, "sbom.cdx.json"), join(out, `${name}.cdx.json`)])
    writeFileSync(path, sbomText(product, components));
}

function checksumLine(file: string): string {
  const digest = createHash("sha256").update(readFileSync(join(out, file)));
  return `${digest.digest("hex")}  ${file}\n`;
}
