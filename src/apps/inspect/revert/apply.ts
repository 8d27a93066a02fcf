/** Applies a revert plan (plan.ts) to the cluster: writes the keys back to their earlier values. */
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { GuardedWriter, type WriteResult } from "../guarded-writes.ts";
import type { ApplyOptions } from "../undelete/apply.ts";
import { isWritten, type RevertPlan } from "./plan.ts";

/**
 * Writes the plan's keys. Rejects with ToolError, or with its subclass ConflictError if a key has changed since the
 * plan was made.
 */
export async function applyRevert(
  client: EtcdClient,
  plan: RevertPlan,
  options: ApplyOptions = {},
): Promise<WriteResult> {
  const refused = plan.items.filter(({ action }) => action === "refuse").length;
  if (refused > 0 && !options.skipRefused)
    throw new ToolError(`${refused} key(s) were refused, so nothing was written`);
  const writes = plan.items
    .filter(isWritten)
    .map(({ key, before, after }) => ({ key, value: after?.value, current: before }));
  const writer = new GuardedWriter(client, options);
  return await writer.run(writes.length, () => writer.write(writes));
}
