/**
 * Applies an undelete plan (plan.ts), which lists the deleted keys to restore. It writes the original bytes to the
 * original keys, each only if the key is still absent.
 */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { EtcdError } from "../../client/errors.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { op } from "../../client/kv/operation.ts";
import { compare } from "../../client/kv/transaction.ts";
import { txnBatches } from "../guarded-writes.ts";
import type { Cancellable, Entry } from "../source/source.ts";
import type { UndeletePlan } from "./plan.ts";

export interface ApplyOptions extends Cancellable {
  /**
   * If true, a plan in which some keys were refused as unsafe to restore is still applied, without those keys. By
   * default, nothing of such a plan is written.
   */
  readonly skipRefused?: boolean | undefined;
}

export interface UndeleteResult {
  restored: number;
  /** Keys that another client created after the plan was made. They were not overwritten. */
  readonly appeared: Uint8Array[];
  transactions: number;
}

/**
 * Writes the plan's keys. The safety checks are not repeated, so make the plan immediately before. Throws ToolError.
 */
export async function applyUndelete(
  client: EtcdClient,
  plan: UndeletePlan,
  options: ApplyOptions = {},
): Promise<UndeleteResult> {
  const refused = plan.items.filter(({ action }) => action === "refuse").length;
  if (refused > 0 && !options.skipRefused)
    throw new ToolError(`${refused} key(s) were refused, so nothing was written`);
  const entries = plan.items.filter(({ action }) => action === "restore").map(({ object }) => object.entry);
  const result: UndeleteResult = { restored: 0, appeared: [], transactions: 0 };
  try {
    for (const batch of txnBatches(entries)) await write(client, batch, result, options);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    const state = `${result.restored} of ${entries.length} keys are confirmed written`;
    throw new ToolError(
      `${error.message}; ${state}. Repeat the undelete from revision ${plan.revision} for the rest`,
      ExitCode.Error,
      error,
    );
  }
  return result;
}

async function write(
  client: EtcdClient,
  batch: readonly Entry[],
  result: UndeleteResult,
  { signal }: Cancellable,
): Promise<void> {
  for (let absent = batch; absent.length > 0; ) {
    const response = await client
      .txn()
      .if(...absent.map(({ key }) => compare.missing(key)))
      .then(...absent.map(({ key, value }) => op.put(key, value)))
      .else(...absent.map(({ key }) => op.get(key, { keysOnly: true })))
      .commit({ signal });
    if (response.succeeded) {
      result.restored += absent.length;
      result.transactions++;
      return;
    }
    for (const found of response.results) if (found !== undefined) result.appeared.push(found.keyBytes);
    absent = absent.filter((_, i) => response.results[i] === undefined);
  }
}
