/**
 * `etcdctl follow status`, `promote` and `reset`, which act on a standby. The standby makes all decisions; these
 * commands only send the request and print the response.
 */
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import type { FollowStatus, Promotion } from "../../../../base/proto/follow-methods.ts";
import { progressText } from "../../../../base/text/human-bytes.ts";
import { changing, reading } from "../../../../base/text/printed-command.ts";
import { shellCommand } from "../../../../base/text/shell-quote.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { MaintenanceClient } from "../../../../client/admin/maintenance-client.ts";
import { EtcdError } from "../../../../client/errors.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeOut } from "../../../print/output.ts";
import { withClient } from "../../connection/flag-client.ts";
import { pastedEtcdctl } from "../../connection/pasted-etcdctl.ts";
import { badArgs } from "../../connection/session.ts";

/** The timeout for `promote` and `reset`. It is long because a promotion may hash and copy the whole database. */
const COMMAND_TIMEOUT_MS = 3_600_000;

interface Target {
  readonly maintenance: MaintenanceClient;
  readonly status: FollowStatus;
  /** The start of a printed etcdctl command that targets this member: the program name and its connection flags. */
  readonly etcdctl: readonly string[];
  readonly isJson: boolean;
}

export function runStatus(invocation: Invocation): Promise<void> {
  return withStandby(invocation, async ({ status, etcdctl, isJson }) => {
    print(isJson ? [JSON.stringify(status)] : statusLines(status, etcdctl));
    if (status.state !== "following") throw new CommandExit(ExitCode.Error, undefined);
  });
}

export function runPromote(invocation: Invocation): Promise<void> {
  return withStandby(invocation, async ({ maintenance, status, etcdctl, isJson }) => {
    requireCopy(status);
    const result = await maintenance.followPromote({
      force: invocation.flags.bool("force"),
      timeoutMs: COMMAND_TIMEOUT_MS,
    });
    if ("refusal" in result) {
      const force = shellCommand(changing`${etcdctl} follow promote --force`);
      const hint = `to promote anyway, and lose whatever the copy lacks: ${force}`;
      throw new CommandExit(ExitCode.Error, `not promoted: ${terminalText(result.refusal)}`, hint);
    }
    print(isJson ? [JSON.stringify(result)] : promotionLines(result));
  });
}

export function runReset(invocation: Invocation): Promise<void> {
  return withStandby(invocation, async ({ maintenance, status, etcdctl }) => {
    requireCopy(status);
    await maintenance.followReset({ timeoutMs: COMMAND_TIMEOUT_MS });
    print([
      `The standby restarts. It moves its copy of revision ${status.revision} to set-aside in its data directory,`,
      "and serves again once it has a new one. To see whether it has:",
      `  ${shellCommand(reading`${etcdctl} follow status`)}`,
    ]);
  });
}

function requireCopy({ state }: FollowStatus): void {
  if (state === "copying") throw new CommandExit(ExitCode.Error, "this standby has no copy yet");
}

function withStandby(invocation: Invocation, use: (target: Target) => Promise<void>): Promise<void> {
  return withClient(invocation, async ({ maintenance }, { endpoints }) => {
    if (endpoints.length > 1) throw badArgs("--endpoints must name only the standby, and not its source");
    const endpoint = endpoints[0]!;
    const status = await maintenance.followStatus().catch((error: unknown) => {
      if (error instanceof EtcdError && error.code === GrpcCode.Unimplemented) return null;
      throw error;
    });
    if (status === null)
      throw new CommandExit(
        ExitCode.Error,
        `${endpoint} is no standby`,
        "it was started without --follow, or has been promoted.",
      );
    const isJson = (process.env.ETCDCTL_WRITE_OUT || invocation.flags.text("write-out")) === "json";
    await use({ maintenance, status, etcdctl: pastedEtcdctl(invocation)(endpoint), isJson });
  });
}

function statusLines(status: FollowStatus, etcdctl: readonly string[]): string[] {
  const { state, problem, lastEqual: equal } = status;
  const method = equal?.hash === undefined ? "keys and values" : `hash ${equal.hash}`;
  const lines = [
    `State:       ${state}${problem === "" ? "" : `: ${terminalText(problem)}`}`,
    `Source:      ${terminalText(status.endpoint || status.source.join(","))} (cluster ${status.sourceClusterId})`,
    `Revision:    ${status.revision} (the source was last seen at ${status.sourceRevision})`,
    `Lag:         ${status.lagSeconds.toFixed(1)} s`,
    `Copied:      ${status.revisionsCopied} revisions and ${status.snapshotsCopied} snapshots since the start`,
    `Last equal:  ${equal ? `revision ${equal.revision}, ${method}, at ${new Date(equal.timeMs).toISOString()}` : "not since the start"}`,
    ...(status.snapshot === undefined ? [] : [`Snapshot:    ${progressText(status.snapshot)} received`]),
    ...(status.staleUrls ?? []).map(
      (url) => `Warning:     ${terminalText(url)} in --follow is no member of the source`,
    ),
  ];
  if (state !== "stopped") return lines;
  return [
    ...lines,
    "",
    "The copy may be the only good one. To go on with it, stop the source's clients, and run:",
    `  ${shellCommand(changing`${etcdctl} follow promote`)}`,
    "To set it aside, and follow the source as it is now:",
    `  ${shellCommand(changing`${etcdctl} follow reset`)}`,
  ];
}

function promotionLines({ isVerified, copiedRevision, revision, loss }: Promotion): string[] {
  const outcome = isVerified
    ? [`Promoted at revision ${revision}. The copy equals its source, and watchers can resume.`]
    : [
        `Promoted without verification: ${terminalText(loss)}.`,
        `The revision went from ${copiedRevision} to ${revision}, so watchers will list again.`,
      ];
  return [
    ...outcome,
    "This member takes writes now. Keep clients off the source, and remove --follow before the next start.",
  ];
}

function print(lines: readonly string[]): void {
  writeOut(`${lines.join("\n")}\n`);
}
