/** Finds the files of a built release, and unpacks its tarballs. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { cache } from "../real/programs.ts";
import { repository } from "../support/repository.ts";

export type Processor = "amd64" | "arm64";

export interface Unpacked {
  readonly directory: string;
  /** The command that starts a program on x86-64. */
  command(program: "etcd" | "etcdctl" | "etcdutl"): string[];
}

const manifest = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as { version: string };
export const VERSION: string = manifest.version;

export function releaseFiles(): Record<Processor | "npm" | "chart" | "checksums", string> {
  const directory = process.env["ETCD_TS_RELEASE"] ?? join(repository, "release");
  return {
    amd64: join(directory, `etcd-ts-v${VERSION}-linux-amd64.tar.gz`),
    arm64: join(directory, `etcd-ts-v${VERSION}-linux-arm64.tar.gz`),
    npm: join(directory, `etcd-ts-${VERSION}.tgz`),
    chart: join(directory, `etcd-ts-chart-${VERSION}.tgz`),
    checksums: join(directory, "SHA256SUMS"),
  };
}

export function unpack(processor: Processor, parent: string): Unpacked {
  const directory = join(parent, processor);
  mkdirSync(directory);
  execFileSync("tar", ["-xzf", releaseFiles()[processor], "-C", directory, "--strip-components=1"]);
  const emulator = processor === "arm64" ? ["qemu-aarch64", "-L", cache("arm64-libraries/usr/aarch64-linux-gnu")] : [];
  return { directory, command: (program) => [...emulator, join(directory, program)] };
}
