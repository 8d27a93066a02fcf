/** Versions that the programs print. */
import { availableParallelism } from "node:os";
import type { LogFields } from "../base/io/logger.ts";
import { readPackageFile } from "../base/io/package-files.ts";
import { SERVER_VERSION_TEXT } from "../etcd/state/version/server-version.ts";
import { goPlatform, type ProgramVersions } from "./flags/help.ts";

/** Reads the package version from the package.json above the compiled program. */
function packageVersion(): string {
  for (const up of ["../../package.json", "../../../package.json"]) {
    try {
      const manifest = JSON.parse(readPackageFile(new URL(up, import.meta.url)).toString()) as {
        name?: string;
        version?: string;
      };
      if (manifest.name === "etcd-ts" && manifest.version !== undefined) return manifest.version;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
  return "unknown";
}

/** Reads the Git commit that scripts/build.mjs recorded beside the built programs. */
function builtCommit(): string {
  try {
    return readPackageFile(new URL("COMMIT", import.meta.url))
      .toString()
      .trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return "Not provided (run from the sources)";
  }
}

/** Collects the values that `etcd --version` prints. */
export function programVersions(): ProgramVersions {
  return {
    etcd: SERVER_VERSION_TEXT,
    package: packageVersion(),
    node: process.version,
    platform: process.platform,
    arch: process.arch,
    gitSha: builtCommit(),
  };
}

/** The fields about the program and the machine in the log line "starting an etcd server", under etcd's field names. */
export function machineFields(): LogFields {
  const { etcd, gitSha, node, platform, arch } = programVersions();
  const { os, goArch } = goPlatform({ platform, arch });
  const processors = availableParallelism();
  return {
    "etcd-version": etcd,
    "git-sha": gitSha,
    "go-version": `nodejs-${node}`,
    "go-os": os,
    "go-arch": goArch,
    "max-cpu-set": processors,
    "max-cpu-available": processors,
  };
}
