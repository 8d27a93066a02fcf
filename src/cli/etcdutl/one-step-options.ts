/**
 * Converts the flags of a one-step restore to its options. A one-step restore (`--member`, one-step.ts) replaces a
 * member's data in place and keeps the old data aside.
 */
import { randomBytes } from "node:crypto";
import type { OneStepOptions } from "../../backup/restore/one-step.ts";
import { newToken, parseSeats } from "../../backup/restore/restored-cluster.ts";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { changing } from "../../base/text/printed-command.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import { repeatedCommand } from "../backup/history-commands.ts";
import type { Invocation } from "../cobra/command.ts";

const REVISION_BUMP_MAX = 2 ** 50;

/**
 * `fixed` has flag values that replace the user's in printed commands, such as the absolute time that `10m ago` meant.
 * Throws ToolError.
 */
export function oneStepOptions(
  invocation: Invocation,
  defaultRevisionBump: number,
  fixed: Readonly<Record<string, string>> = {},
): OneStepOptions {
  const { flags } = invocation;
  const name = flags.text("member");
  if (flags.bigint("bump-revision") > REVISION_BUMP_MAX)
    throw new ToolError(`--bump-revision must be at most ${REVISION_BUMP_MAX}`, ExitCode.BadArgs);
  const given = (flag: string): string | undefined => (flags.changed(flag) ? flags.text(flag) : undefined);
  const cluster = given("initial-cluster");
  return {
    name,
    dataDir: flags.text("data-dir") || `${name}.etcd`,
    walDir: flags.text("wal-dir"),
    seats: cluster === undefined ? undefined : parseSeats(cleanUrlList(cluster).join(",")),
    token: given("initial-cluster-token") || newToken(Date.now(), randomBytes(4).toString("hex")),
    revisionBump: flags.changed("bump-revision") ? flags.number("bump-revision") : defaultRevisionBump,
    dropsLeases: flags.bool("drop-leases"),
    expectedState: given("expect-state"),
    commandWith(initialCluster) {
      const words = repeatedCommand(invocation, { ...fixed, "initial-cluster": initialCluster });
      const repeated = words.filter((word) => !/^--(expect-state|initial-cluster-token)=/.test(word));
      return changing`${repeated}`;
    },
  };
}
