/** The native parts of the executable for one processor: Node.js and the add-ons. None of them is run here. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repository } from "../../test/support/repository.ts";
import { RELEASE_NODE_VERSION } from "./release-node.ts";

/** Maps Go's architecture names, which our tarballs use as etcd's do, to Node's. */
export const ARCHITECTURES: Readonly<Record<string, string>> = { amd64: "x64", arm64: "arm64" };

export interface Target {
  /** As in `process.arch`. */
  readonly arch: string;
  /** The path of the Node.js program to embed. */
  readonly node: string;
  /** The node_modules directory that has the packages of the add-ons. */
  readonly modules: string;
}

interface Pin {
  readonly version: string;
  readonly integrity?: string;
}

/** The package with the prebuilt add-on of a dependency, if it has one. */
export function addonPackage(dependency: string, arch: string): string | undefined {
  if (dependency === "ffi-rs") return `@yuuang/ffi-rs-linux-${arch}-gnu`;
  return dependency.startsWith("@node-rs/") ? `${dependency}-linux-${arch}-gnu` : undefined;
}

export function nativeTarget(node: string): Target {
  return { arch: process.arch, node, modules: join(repository, "node_modules") };
}

/** Downloads the parts for another processor into `directory`. `npm install` refuses such packages. */
export function downloadTarget({ arch, directory }: Record<"arch" | "directory", string>): Target {
  const { packages } = JSON.parse(readFileSync(join(repository, "package-lock.json"), "utf8")) as {
    packages: Record<string, Pin & { dependencies: object }>;
  };
  const modules = join(directory, "node_modules");
  for (const name of Object.keys(packages[""]!.dependencies).flatMap((each) => addonPackage(each, arch) ?? [])) {
    const pin = packages[`node_modules/${name}`];
    if (pin === undefined) throw new Error(`package-lock.json does not list ${name}`);
    unpack(name, pin, modules);
  }
  unpack(`node-linux-${arch}`, { version: RELEASE_NODE_VERSION }, modules);
  return { arch, node: join(modules, `node-linux-${arch}/bin/node`), modules };
}

function unpack(name: string, { version, integrity }: Pin, modules: string): void {
  const directory = join(modules, name);
  mkdirSync(directory, { recursive: true });
  const pack = ["pack", `${name}@${version}`, "--loglevel=error", `--pack-destination=${directory}`];
  const archive = join(directory, execFileSync("npm", pack, { cwd: repository, encoding: "utf8" }).trim());
  const digest = `sha512-${createHash("sha512").update(readFileSync(archive)).digest("base64")}`;
  if (integrity !== undefined && digest !== integrity)
    throw new Error(`${name}@${version} does not have the checksum that package-lock.json records`);
  execFileSync("tar", ["-xzf", archive, "--strip-components=1", "--no-same-owner"], { cwd: directory });
}
