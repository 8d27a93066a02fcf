/**
 * Applies an undelete plan (plan.ts), which lists the deleted keys to restore. It writes each key only if it is still
 * absent, and rebinds a volume only if that is unchanged.
 */

import { setTimeout as delay } from "node:timers/promises";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { rawText } from "../../base/text/raw-text.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { EtcdError } from "../../client/errors.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { op } from "../../client/kv/operation.ts";
import { compare } from "../../client/kv/transaction.ts";
import { GuardedWriter, sendOrSplit, txnBatches } from "../guarded-writes.ts";
import { selectionText } from "../selection/selection.ts";
import type { Cancellable, Entry } from "../source/source.ts";
import { withOwnersOf } from "./owner-references.ts";
import type { UndeletePlan } from "./plan.ts";
import type { PlanItem } from "./rules.ts";
import { storedObject } from "./stored-object.ts";
import { isIrreplaceable } from "./timeline.ts";
import { wavesOf } from "./waves.ts";

/** The time that Kubernetes gets to see one wave of objects (waves.ts). Nothing in etcd tells when it has. */
const WAVE_PAUSE_MS = 2000;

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
  if (plan.outcome === "ambiguous") throw new ToolError("history allows several readings, so nothing was written");
  if (plan.outcome === "compacted") throw new ToolError("the deletion's history was compacted, so nothing was written");
  const refused = plan.items.filter(({ action }) => action === "refuse").length;
  if (refused > 0 && !options.skipRefused)
    throw new ToolError(`${refused} key(s) were refused, so nothing was written`);
  const items = plan.items.filter(({ action }) => action === "restore");
  const bindings = plan.volumes.flatMap(({ volume: { entry }, value }) =>
    value === undefined ? [] : { key: entry.key, value, current: entry },
  );
  const result: UndeleteResult = { restored: 0, appeared: [], transactions: 0 };
  try {
    await new GuardedWriter(client, options).write(bindings);
    for (const [i, { creates, unowned, adopts }] of wavesOf(items).entries()) {
      if (i > 0) await delay(WAVE_PAUSE_MS);
      const entries = creates.map((item) => {
        const value = plannedValue(item);
        return { ...item.object.entry, value: (unowned.has(item) && withOwnersOf(value)) || value };
      });
      for (const batch of txnBatches(entries)) await sendOrSplit(batch, (part) => write(client, part, result, options));
      for (const item of adopts) await addOwners(client, item, options);
    }
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    const state = `${result.restored} of ${items.length} keys are confirmed written`;
    throw new ToolError(
      `${error.message}; ${state}. Undelete ${selectionText(plan.selection)} from revision ${plan.revision} for the rest`,
      ExitCode.Error,
      error,
    );
  }
  const appeared = new Set(result.appeared.map(rawText));
  const lost = items.map(({ object }) => object).filter((each) => appeared.has(each.key) && isIrreplaceable(each));
  if (lost.length > 0) {
    const keys = terminalText(lost.map(({ key }) => key).join(", "));
    throw new ToolError(
      `restored ${result.restored} key(s), but not these, which were created meanwhile: ${keys}`,
    ).withHint(`stop what creates them, delete them, and undelete them from revision ${plan.revision}.`);
  }
  return result;
}

function plannedValue({ object, value = object.entry.value }: PlanItem): Uint8Array {
  return value;
}

/** Gives an object its owner references back, unless it has been replaced, or a controller has adopted it. */
async function addOwners(client: EtcdClient, item: PlanItem, { signal }: Cancellable): Promise<void> {
  const { entry, uid } = item.object;
  for (;;) {
    const live = await client.get(entry.key, { signal });
    if (live === undefined) return;
    const now = storedObject({ ...entry, value: live.valueBytes }, []);
    const value = now.uid === uid && now.owners.length === 0 && withOwnersOf(live.valueBytes, plannedValue(item));
    if (!value) return;
    const { succeeded } = await client
      .txn()
      .if(compare.modRevision(entry.key, "=", live.modRevision))
      .then(op.put(entry.key, value))
      .commit({ signal });
    if (succeeded) return;
  }
}

async function write(
  client: EtcdClient,
  batch: readonly Entry[],
  result: UndeleteResult,
  { signal }: Cancellable,
): Promise<void> {
  for (let absent = batch; absent.length > 0;) {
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
