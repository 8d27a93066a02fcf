/**
 * `etcdutl backup check`: tests whether a backup store (a directory, bucket or container) has the permissions and
 * behaviour that backups need.
 */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { checkStore } from "../../recovery/backup/check/store-check.ts";
import type { Invocation } from "../cobra/command.ts";
import { givenArchiveFlag } from "./archive-flags.ts";
import { resultFormat } from "./backup-output.ts";

export async function check({ stdout, stderr }: CommandContext, { args, flags }: Invocation): Promise<void> {
  const format = resultFormat(flags);
  const unused = givenArchiveFlag(flags);
  if (unused !== undefined)
    throw new ToolError(`check reads no backup, and does not use --${unused}`, ExitCode.BadArgs).withHint(
      "`etcdutl backup verify` checks a backup and its key.",
    );
  const abort = new AbortController();
  const interrupt = (): void => {
    stderr("Removing the test objects; interrupt again to leave them.\n");
    abort.abort();
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  const report = await checkStore(args[0]!, abort.signal).finally(() =>
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt),
  );
  const lines = [
    ...report.steps.flatMap(({ name, result, problem, advice }) => [
      `${result.padEnd(11)}${name}${problem === undefined ? "" : `: ${problem}`}`,
      ...(advice === undefined ? [] : [`${"".padEnd(11)}fix: ${advice}`]),
    ]),
    ...report.warnings.map((warning) => `warning: ${warning}`),
    ...report.leftovers.map((leftover) => `warning: could not remove ${leftover}`),
    ...(report.ok ? ["OK: backups and restores work with this store"] : []),
  ];
  stdout(format(report, lines));
  if (!report.ok) throw new ToolError(abort.signal.aborted ? "interrupted" : "the store failed the check");
}
