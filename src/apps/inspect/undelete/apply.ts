/**
 * Applies an undelete plan (plan.ts). If Kubernetes was still deleting, it then watches the objects, and writes again
 * what the controllers take, until they have stopped.
 */

import { setTimeout as delay } from "node:timers/promises";
import { ExitCode } from "../../../base/errors/exit-code.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { ConflictError, GuardedWriter } from "../guarded-writes.ts";
import { selectionText } from "../selection/selection.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import type { Cancellable } from "../source/source.ts";
import { ItemWriter, type UndeleteResult } from "./item-writer.ts";
import type { UndeletePlan } from "./plan.ts";
import type { PlannedWrites } from "./plan-writes.ts";
import { Rematch } from "./rematch.ts";
import type { PlanItem } from "./rules.ts";
import { API_SERVICES, DEFINITIONS, isIrreplaceable } from "./timeline.ts";

export type { UndeleteResult };

/**
 * The time that the API server gets to serve a restored kind. Nothing in etcd tells when it does. Until then, the
 * garbage collector takes the 404 for an owner of that kind as its deletion.
 */
const DEFINITION_PAUSE_MS = 2000;
const ROUNDS_MAX = 5;
const SHOWN_KEYS_MAX = 10;

export interface ApplyOptions extends Cancellable {
  /**
   * If true, a plan in which some keys were refused as unsafe to restore is still applied, without those keys. By
   * default, nothing of such a plan is written.
   */
  readonly skipRefused?: boolean | undefined;
  /** Waits for Kubernetes. Default: a timer. */
  readonly wait?: ((durationMs: number) => Promise<unknown>) | undefined;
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
  const { signal, wait = (durationMs) => delay(durationMs, undefined, { signal }) } = options;
  const items = plan.items.filter(isWritten);
  const rematch = plan.race && new Rematch(new ClusterSource(client), plan.race, { signal });
  const writer = new ItemWriter(client, { signal, onWritten: (entry, item) => rematch?.expect(entry, item) });
  const { result } = writer;
  const write = async ({ items: all, volumes, uids }: PlannedWrites): Promise<void> => {
    await new GuardedWriter(client, options).write(
      volumes.flatMap(({ volume: { entry }, value }) => (value ? { key: entry.key, value, current: entry } : [])),
    );
    for (const [i, wave] of wavesOf(all.filter(isWritten)).entries()) {
      if (i > 0) await wait(DEFINITION_PAUSE_MS);
      await writer.write(wave, uids);
    }
  };
  const rest = `Undelete ${selectionText(plan.selection)} from revision ${plan.revision} for the rest`;
  const lost: string[] = [];
  try {
    await write(plan);
    for (let round = 1; rematch !== undefined; round++) {
      await wait(plan.race!.quietMs);
      const again = await rematch.plan();
      lost.push(
        ...again.items.flatMap(({ action, object, reason }) =>
          action === "refuse" ? `${object.key} (${reason})` : [],
        ),
      );
      const taken = again.items.filter(isWritten);
      if (taken.length === 0) break;
      if (round === ROUNDS_MAX) {
        lost.push(...taken.map(({ object }) => `${object.key} (it is deleted again and again)`));
        break;
      }
      await write(again);
    }
    const woken = await rematch?.wakeUps();
    // Without the signal: an interruption would leave dependents with their owners' old UIDs.
    if (woken) await new ItemWriter(client, { onWritten() {} }).write(woken.items, woken.uids);
  } catch (error) {
    if (!(error instanceof EtcdError || error instanceof ConflictError)) throw error;
    const state = `${result.restored} of ${items.length} keys are confirmed written`;
    throw new ToolError(`${error.message}; ${state}. ${rest}`, ExitCode.Error, error);
  }
  if (lost.length > 0) {
    const shown = terminalText(lost.slice(0, SHOWN_KEYS_MAX).join(", "));
    throw new ToolError(`lost the race with Kubernetes' controllers for ${lost.length} key(s): ${shown}`).withHint(
      `stop what deletes them. ${rest}.`,
    );
  }
  const appeared = new Set(result.appeared.map(rawText));
  const replaced = items.map(({ object }) => object).filter((each) => appeared.has(each.key) && isIrreplaceable(each));
  if (replaced.length > 0) {
    const keys = terminalText(replaced.map(({ key }) => key).join(", "));
    throw new ToolError(
      `restored ${result.restored} key(s), but not these, which were created meanwhile: ${keys}`,
    ).withHint(`stop what creates them, delete them, and undelete them from revision ${plan.revision}.`);
  }
  return result;
}

function isWritten({ action }: PlanItem): boolean {
  return action === "restore";
}

/** Splits off the definitions, if objects with owners have to wait until their kinds are served. */
function wavesOf(items: readonly PlanItem[]): (readonly PlanItem[])[] {
  const isDefinition = ({ object: { path, owners } }: PlanItem): boolean =>
    (path?.resource === DEFINITIONS || path?.resource === API_SERVICES) && owners.length === 0;
  const waits =
    items.some((each) => isDefinition(each) && !each.exists) && items.some(({ object }) => object.owners.length > 0);
  return waits ? [items.filter(isDefinition), items.filter((each) => !isDefinition(each))] : [items];
}
