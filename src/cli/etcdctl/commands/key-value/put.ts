/** `etcdctl put`. */
import { KVPutMethod } from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { putRequest } from "../../arguments/operations.ts";
import { withSession } from "../../connection/session.ts";

export async function runPut(invocation: Invocation): Promise<void> {
  const request = putRequest(invocation.flags, invocation.args);
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    printer.put(await connection.call(KVPutMethod, request, deadline));
  });
}
