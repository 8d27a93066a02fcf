/** `etcdctl compaction`. */
import { KVService } from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeOut } from "../../../print/output.ts";
import { parseInt64 } from "../../arguments/integers.ts";
import { withSession } from "../../connection/session.ts";

export async function runCompaction(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const revision = parseInt64(args[0]!, 10);
  if (!revision.ok) throw new CommandExit(ExitCode.Error, revision.reason);
  await withSession(invocation, async ({ connection, deadline }) => {
    await connection.call(
      KVService.compact,
      { revision: Number(revision.value), physical: flags.bool("physical") },
      deadline,
    );
  });
  writeOut(`compacted revision ${revision.value}\n`);
}
