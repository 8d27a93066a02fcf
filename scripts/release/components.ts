/** The third-party software in the executable, as a licence file and as a CycloneDX SBOM. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gunzipSync } from "node:zlib";
import { loadBundle } from "../../src/base/io/node/compiled-code.ts";
import { repository } from "../../test/support/repository.ts";
import { sha256Of } from "./release-node.ts";

export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license: string;
}

export interface Component extends Manifest {
  readonly purl: string;
  readonly licenseText: string;
  readonly sha256?: string;
}

/** Development dependencies that scripts/build.mjs bundles into the programs. */
const INLINED = ["cborg"];
const SEPARATOR = `\n${"-".repeat(80)}\n`;

export function readManifest(directory: string): Manifest {
  return JSON.parse(readFileSync(join(directory, "package.json"), "utf8")) as Manifest;
}

/** Node.js, then the npm packages by name. `sources` are the files of the embedded libraries. */
export function listComponents(build: { node: string; stage: string; sources: readonly string[] }): Component[] {
  const directories = new Set([
    ...build.sources.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []),
    ...[...INLINED, ...consolePackages(build.stage)].map((name) => join(repository, "node_modules", name)),
  ]);
  const packages = new Map([...directories].map(npmComponent).map((each) => [each.purl, each]));
  return [nodeComponent(build.node), ...[...packages.values()].sort((a, b) => (a.purl < b.purl ? -1 : 1))];
}

/** Each section of the console's licence file starts with a package name. */
function consolePackages(stage: string): string[] {
  const bundle = loadBundle(pathToFileURL(join(stage, "dist/cli/console-assets.cjs")));
  const { gzipBase64 } = (bundle.run() as Map<string, { gzipBase64: string }>).get("/licenses.txt")!;
  const sections = gunzipSync(Buffer.from(gzipBase64, "base64")).toString().split(SEPARATOR);
  return sections.map((section) => section.split("\n")[0]!);
}

function nodeComponent(node: string): Component {
  const { version } = readManifest(join(node, "../.."));
  const licenseText = licenseFiles(join(node, "../.."));
  return {
    name: "node",
    version,
    license: "MIT",
    purl: `pkg:generic/node@${version}`,
    licenseText,
    sha256: sha256Of(node),
  };
}

function npmComponent(directory: string): Component {
  const { name, version, license } = readManifest(directory);
  // The licence of a prebuilt add-on is in its parent package.
  const parent = /^(?:@yuuang\/)?(.+)-linux-\w+-gnu$/.exec(name)?.[1];
  let licenseText = licenseFiles(parent === undefined ? directory : join(repository, "node_modules", parent));
  if (licenseText === "" && license === "Apache-2.0") licenseText = "The text of this licence is in the file LICENSE.";
  if (licenseText === "" && license === "MIT")
    licenseText = "The package has no licence file. The text is at https://spdx.org/licenses/MIT.html";
  if (licenseText === "") throw new Error(`${name} has no licence file`);
  return { name, version, license, purl: `pkg:npm/${name.replace("@", "%40")}@${version}`, licenseText };
}

function licenseFiles(directory: string): string {
  return readdirSync(directory)
    .filter((name) => /^(licen[cs]e|notice|copying)/i.test(name))
    .map((name) => readFileSync(join(directory, name), "utf8"))
    .join("\n");
}

export function licensesText(components: readonly Component[]): string {
  return components
    .map((each) => `${each.name} ${each.version} (${each.license})\n\n${each.licenseText}`)
    .join(SEPARATOR);
}

export function sbomText(product: Manifest, components: readonly Component[], commit: string): string {
  const fields = ({ name, version, license }: Manifest): object => ({
    name,
    version,
    licenses: [{ expression: license }],
  });
  const sbom = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: {
      component: { type: "application", ...fields(product), properties: [{ name: "etcd-ts:commit", value: commit }] },
    },
    components: components.map((each) => ({
      type: "library",
      ...fields(each),
      purl: each.purl,
      hashes: each.sha256 && [{ alg: "SHA-256", content: each.sha256 }],
    })),
  };
  return `${JSON.stringify(sbom, null, 2)}\n`;
}
