/** The images of a node, as archives in a cache that is keyed by their inputs. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Images } from "../../real/deploy/image.ts";
import { PROGRAMS } from "../../real/programs.ts";
import { repository } from "../../support/repository.ts";
import type { KubeNode } from "./kube-node.ts";
import { IMAGE_CACHE, PAUSE_IMAGE } from "./node-files.ts";

const BUILDER = "test/cluster/node/build-images.ts";
const CACHED_MAX = 5;

function filesOf(path: string): string[] {
  if (!statSync(join(repository, path)).isDirectory()) return [path];
  return readdirSync(join(repository, path)).flatMap((name) => filesOf(join(path, name)));
}

/** The files that the Dockerfile copies, except for tests and documents. */
function productInputs(): string[] {
  const manifests = readdirSync(repository).filter((name) => /^(package|tsconfig).*\.json$/.test(name));
  const builders = ["contrib/Dockerfile", "test/real/deploy/image.ts", "test/real/deploy/container.ts"];
  return [...manifests, ...builders, "scripts", "src"]
    .flatMap(filesOf)
    .filter((path) => !/\.test\.ts$|^scripts\/test/.test(path));
}

/** Builds a set of archives unless it is cached, and returns its directory as a node sees it. */
async function archives(set: "kubernetes" | "etcd-ts", inputs: readonly string[]): Promise<string> {
  const hash = createHash("sha256").update(JSON.stringify([PROGRAMS["kubernetes"], PROGRAMS["node-26"], PAUSE_IMAGE]));
  for (const path of [BUILDER, "test/cluster/node/image-archive.ts", ...inputs])
    hash.update(`${path}\0`).update(readFileSync(join(repository, path)));
  const name = `${set}-${hash.digest("hex").slice(0, 16)}`;
  const output = join(IMAGE_CACHE, name);
  if (!existsSync(output)) {
    console.error(`building the images of ${set}`);
    mkdirSync(IMAGE_CACHE, { recursive: true });
    const unshare = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"];
    const build = ["flock", IMAGE_CACHE, process.execPath, BUILDER, set, output];
    await promisify(execFile)("setpriv", ["--pdeathsig=KILL", ...unshare, ...build], { cwd: repository });
  }
  utimesSync(output, new Date(), new Date());
  const cached = readdirSync(IMAGE_CACHE).map((each) => join(IMAGE_CACHE, each));
  for (const path of cached.sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs).slice(CACHED_MAX))
    rmSync(path, { recursive: true, force: true });
  return `/opt/images/${name}`;
}

/** The path in a node of a target of contrib/Dockerfile, built from the current sources. */
export async function imageArchive(target: keyof Images): Promise<string> {
  return `${await archives("etcd-ts", productInputs())}/${target}.tar`;
}

/** Imports the current build. Running containers keep the previous one. */
export async function loadImage(node: KubeNode, target: keyof Images): Promise<void> {
  await node.sh(`ctr --namespace k8s.io images import ${await imageArchive(target)}`);
}

export async function loadKubernetesImages(node: KubeNode): Promise<void> {
  const folder = await archives("kubernetes", []);
  await node.until("ctr version || { tail /var/log/containerd.log; false; }", 60_000);
  await node.sh(`for archive in ${folder}/*.tar; do ctr --namespace k8s.io images import $archive; done`);
}
