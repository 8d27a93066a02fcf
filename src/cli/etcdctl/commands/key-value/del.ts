/**
 * `etcdctl del`. Deleting a range without --range first prints a warning and waits two seconds, so that the user can
 * cancel.
 */
import { goQuote } from "../../../../base/go/go-quote.ts";
import { sleep } from "../../../../base/io/clock.ts";
import { KVDeleteRangeMethod } from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { writeError } from "../../../print/output.ts";
import { deleteRequest } from "../../arguments/operations.ts";
import { clock, withSession } from "../../connection/session.ts";
import { hintAtStar } from "./get.ts";

const WARNING_MS = 2000;

export async function runDel(invocation: Invocation): Promise<void> {
  const { request, needsWarning } = deleteRequest(invocation.flags, invocation.args);
  if (needsWarning) await warnOfRange(invocation.args);
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    const reply = await connection.call(KVDeleteRangeMethod, request, deadline);
    printer.del(reply);
    if (reply.deleted === 0) hintAtStar(invocation.args[0]!);
  });
}

/** Prints which range will be deleted, and waits two seconds. */
export async function warnOfRange(args: readonly string[]): Promise<void> {
  writeError(
    `Warning: Keys between ${goQuote(args[0]!)} and ${goQuote(args[1]!)} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
  );
  await sleep(clock, WARNING_MS);
}
