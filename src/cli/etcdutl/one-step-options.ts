/** Converts the flags of a restore to its options: with --member, or with etcd's flags. */
import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { changing } from "../../base/text/printed-command.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import type { NamedByFlags, NamedBySource, NewestCheck } from "../../recovery/backup/restore/restore-options.ts";
import { newToken, parseSeats } from "../../recovery/backup/restore/restored-cluster.ts";
import { csvField, repeatedCommand } from "../backup/history-commands.ts";
import type { Invocation } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { requestedBump } from "./member-flags.ts";

export function etcdOptions(flags: FlagSet): NamedByFlags {
  const name = flags.text("name");
  return {
    name,
    dataDir: outputDirectory(flags, name),
    walDir: flags.text("wal-dir"),
    peerURLs: cleanUrlList(flags.text("initial-advertise-peer-urls")),
    initialCluster: cleanUrlList(flags.text("initial-cluster")).join(","),
    initialClusterToken: flags.text("initial-cluster-token"),
    revisionBump: requestedBump(flags),
  };
}

/**
 * `fixed` has flag values that replace the user's in printed commands, such as the absolute time that `10m ago` meant.
 * Throws ToolError.
 */
export function oneStepOptions(invocation: Invocation, fixed: Readonly<Record<string, string>> = {}): NamedBySource {
  const { flags } = invocation;
  const name = flags.text("member");
  const given = (flag: string): string | undefined => (flags.changed(flag) ? flags.text(flag) : undefined);
  const cluster = given("initial-cluster");
  return {
    name,
    dataDir: outputDirectory(flags, name),
    walDir: flags.text("wal-dir"),
    seats: cluster === undefined ? undefined : parseSeats(cleanUrlList(cluster).join(",")),
    initialClusterToken: given("initial-cluster-token") || newToken(Date.now(), randomBytes(4).toString("hex")),
    revisionBump: requestedBump(flags),
    dropsLeases: flags.bool("drop-leases"),
    expectedState: given("expect-state"),
    commandWith(initialCluster) {
      const words = repeatedCommand(invocation, { ...fixed, "initial-cluster": initialCluster });
      const repeated = words.filter((word) => !/^--(expect-state|initial-cluster-token)=/.test(word));
      return changing`${repeated}`;
    },
  };
}

/** Returns the options of `newest-state.ts`, with the keys from --identity. */
export function newestCheck(flags: FlagSet, check: Pick<NewestCheck, "ownBackup"> & Partial<NewestCheck>): NewestCheck {
  const identityFiles = flags.lookup("identity") === undefined ? [] : flags.list("identity");
  const keyFlags = identityFlags(identityFiles);
  return { archives: [], readUrl: undefined, directories: [], identityFiles, keyFlags, ...check };
}

export function identityFlags(paths: readonly string[]): string[] {
  return paths.map((path) => `--identity=${csvField(resolve(path))}`);
}

/** DIVERGES: for an empty --data-dir, as from an unset shell variable, etcdutl restores to the default (ADR 0071). */
function outputDirectory(flags: FlagSet, name: string): string {
  if (!flags.changed("data-dir")) return `${name}.etcd`;
  if (flags.text("data-dir") === "") throw new ToolError("--data-dir is empty", ExitCode.BadArgs);
  return flags.text("data-dir");
}
