/** Builds contrib/Dockerfile with buildah and without a network, on a base image made of this machine's files. */
import { cpSync, mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { findProgram, releaseNode } from "../programs.ts";
import { repository } from "../reference.ts";
import { copyNodeLibraries, copyPrograms, writeFiles } from "./container.ts";
import { must } from "./sandbox.ts";

export interface Image {
  readonly root: string;
  readonly user: number;
  /** The `config` object of the OCI image configuration. */
  readonly config: { readonly User?: string; readonly Entrypoint?: string[]; readonly Cmd?: string[] };
}

export type Images = Readonly<Record<"standard" | "kubeadm", Image>>;

export function buildImages(folder: string): Images {
  const storage = [`--root=${folder}/storage`, "--runroot=/run/buildah", "--storage-driver=vfs"];
  const buildah = (...args: string[]): string => must(["buildah", ...storage, ...args], { cwd: repository }).trim();
  const base = buildah("from", "scratch");
  fillBase(buildah("mount", base));
  buildah("config", "--env=PATH=/usr/local/bin:/usr/bin", "--env=npm_config_offline=true", base);
  // As in Node's image.
  buildah("config", '--entrypoint=["docker-entrypoint.sh"]', "--cmd=node", base);
  buildah("commit", "--rm", base, "localhost/base");
  // Stands in for the download of the dependencies.
  must(["cp", "-R", realpathSync(join(repository, "node_modules")), join(folder, "modules")]);
  const options = [
    ...[
      "--isolation=chroot",
      "--pull-never",
      "--layers",
      "--file=contrib/Dockerfile",
      "--build-arg=NODE=localhost/base",
    ],
    `--volume=${dirname(releaseNode()!)}:/node:ro`,
    `--volume=${folder}/modules:/source/node_modules`,
    `--volume=${join(realpathSync(findProgram("npm")!), "../..")}:/npm:ro`,
  ];
  const build = (tag: string, ...target: string[]): Image => {
    buildah("bud", ...options, `--tag=${tag}`, ...target, ".");
    const { config } = (JSON.parse(buildah("inspect", "--type=image", tag)) as { OCIv1: Pick<Image, "config"> }).OCIv1;
    const root = buildah("mount", buildah("from", "--pull-never", tag));
    cpSync(releaseNode()!, join(root, "node/node"));
    return { root, user: Number(config.User?.split(":")[0] ?? 0), config };
  };
  return { standard: build("localhost/standard"), kubeadm: build("localhost/kubeadm", "--target=kubeadm") };
}

/** The parts of Node's image that the Dockerfile and the programs use. */
function fillBase(root: string): void {
  mkdirSync(join(root, "usr/local/bin"), { recursive: true });
  // The vfs driver copies the base for every step, so Node's 150 MB are mounted for the build and added afterwards.
  symlinkSync("/node/node", join(root, "usr/local/bin/node"));
  copyNodeLibraries(releaseNode()!, root);
  copyPrograms(["sh", "env", "cp", "ln", "mkdir", "install", "flock"], root);
  symlinkSync("usr/bin", join(root, "bin"));
  symlinkSync("/npm/bin/npm-cli.js", join(root, "usr/local/bin/npm"));
  mkdirSync(join(root, "tmp"));
  writeFiles(join(root, "etc"), { passwd: "root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n" });
}
