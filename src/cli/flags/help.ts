/** The server's help and version output, in etcd's layout: the usage on stderr, then the flags in groups on stdout. */
import type { TableOption } from "../../etcd/member/config/options/option-table.ts";
import { KNOWN_FEATURES } from "./feature-gates.ts";

/** The usage text, printed on stderr for --help and after every flag error. */
export const USAGE = `Usage:

  etcd [flags]
    Start a server.

  etcd --version
    Show the version.

  etcd -h | --help
    Show this help.

  etcd --config-file
    Path of a configuration file (YAML or JSON). With it, all other flags and the environment are ignored.
    Values are written as on the command line. A duration without a unit is in nanoseconds.

  etcd --check-config [flags]
    Print the effective settings and exit, with status 1 if one is invalid or has no effect (etcd-ts only).

  etcd dev [--members 3] [--demo]
    Start a temporary local cluster with backups and a web console (etcd-ts only).

  etcd gateway
    Forward TCP connections to the members of a cluster.

  etcd grpc-proxy
    Serve the API in front of a cluster.
`;

/** The list of flags, printed on stdout for --help. */
export function flagsHelp(options: readonly TableOption[]): string {
  const etcd = groupsHelp(options.filter(({ isOwn }) => !isOwn));
  const own = groupsHelp(options.filter(({ isOwn }) => isOwn));
  return `${etcd}\nUnsafe flags may break what the consensus protocol promises.\n${own}`;
}

function groupsHelp(options: readonly TableOption[]): string {
  let text = "";
  let group = "";
  for (const option of options) {
    if (option.group !== group) {
      group = option.group;
      text += `\n${group}:\n`;
    }
    text += `  --${option.name}${option.shown === false ? "" : ` '${option.shown ?? option.default}'`}\n`;
    for (const line of helpLines(option)) text += `    ${line}\n`;
  }
  return text;
}

export function helpLines({ help, kind }: TableOption): readonly string[] {
  return [...help.split("\n"), ...(kind === "feature-gates" ? KNOWN_FEATURES : [])];
}

export interface ProgramVersions {
  /** The etcd version that this server is compatible with. */
  readonly etcd: string;
  /** The version of this package. */
  readonly package: string;
  readonly node: string;
  /**
   * The operating system in Node's naming, such as linux. `arch` is the CPU architecture in the same naming, such as
   * x64.
   */
  readonly platform: string;
  readonly arch: string;
  readonly gitSha: string;
}

/** Converts Node's platform and architecture names to Go's: linux, amd64. */
export function goPlatform({ platform, arch }: Pick<ProgramVersions, "platform" | "arch">): {
  readonly os: string;
  readonly goArch: string;
} {
  return {
    os: platform === "win32" ? "windows" : platform,
    goArch: arch === "x64" ? "amd64" : arch === "ia32" ? "386" : arch,
  };
}

/** The output of --version. etcd's lines come first, so that tools that parse them keep working. */
export function versionLines(versions: ProgramVersions): string {
  const { os, goArch } = goPlatform(versions);
  return [
    `etcd Version: ${versions.etcd}`,
    `Git SHA: ${versions.gitSha}`,
    `Go Version: none (Node.js ${versions.node})`,
    `Go OS/Arch: ${os}/${goArch}`,
    `etcd-ts: ${versions.package}`,
    "",
  ].join("\n");
}
