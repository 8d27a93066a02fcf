/**
 * The one plan of `undelete`, `revert` and `import`, which differ only in where the wanted state (wanted.ts) comes
 * from. It compares that state with the live cluster, checks each write, and finds out whose controllers must be
 * paused. It writes nothing: apply.ts does.
 */
import { randomUUID } from "node:crypto";
import { pinnedSource } from "../source/pinned-source.ts";
import type { Source } from "../source/source.ts";
import type { CheckOptions, LiveState } from "./checks.ts";
import { type Pause, pausesFor } from "./controller-lease.ts";
import { itemsOf } from "./items.ts";
import { type LiveOptions, LiveReader } from "./live-state.ts";
import { pauseCauses } from "./pauses.ts";
import type { StoredObject } from "./stored-object.ts";
import { type Earlier, withSurvivors } from "./survivors.ts";
import type { PlanItem, Wanted } from "./wanted.ts";
import { warningsFor } from "./warnings.ts";

export interface PlanOptions extends LiveOptions, Omit<CheckOptions, "newUid"> {
  /** The live cluster. If undefined, all keys count as missing, and the plan must not be applied. */
  readonly cluster: Source | undefined;
  /** The cluster's revision that the command has compared with, to say what it wants. */
  readonly clusterRevision: number;
  readonly earlier?: Earlier | undefined;
  /** True if the user says that the controller manager is stopped, or has restarted since the deletion. */
  readonly isRestarted?: boolean | undefined;
}

export interface Plan {
  /** The keys that do not have their wanted state, in write order. */
  readonly items: readonly PlanItem[];
  /** The live objects that the plan was checked against, by key. */
  readonly live: ReadonlyMap<string, StoredObject>;
  readonly pauses: readonly Pause[];
  readonly warnings: readonly string[];
  /** Compares the same wanted state with the cluster as it is now. It needs neither the source nor any history. */
  again(): Promise<Plan>;
}

export const EMPTY_PLAN: Plan = { items: [], live: new Map(), pauses: [], warnings: [], again: async () => EMPTY_PLAN };

export async function planWanted(asked: readonly Wanted[], options: PlanOptions): Promise<Plan> {
  const { cluster, clusterRevision, earlier } = options;
  if (cluster === undefined) return await planOf(asked, undefined, options);
  // At a later revision, what a deletion has taken since the command looked would be neither asked for nor a survivor.
  const reader = new LiveReader(pinnedSource(cluster, clusterRevision), options);
  const current = await reader.objects(keysOf(asked));
  return await planNow(await withSurvivors(reader, asked, { current, earlier }), options);
}

async function planNow(wanted: readonly Wanted[], options: PlanOptions): Promise<Plan> {
  const reader = new LiveReader(options.cluster!, options);
  const current = await reader.objects(keysOf(wanted));
  // Controllers may have marked more objects since.
  const renewed = wanted.map((each) => {
    const live = current.get(each.object.key);
    return live?.isTerminating && live.uid === each.object.uid ? { ...each, cancels: true } : each;
  });
  return await planOf(renewed, await reader.state(renewed, current), options);
}

function keysOf(wanted: readonly Wanted[]): string[] {
  return wanted.filter(({ skip }) => skip === undefined).map(({ object }) => object.key);
}

async function planOf(wanted: readonly Wanted[], state: LiveState | undefined, options: PlanOptions): Promise<Plan> {
  const { cluster, isRestarted, signal } = options;
  const items = itemsOf(wanted, state, { ...options, newUid: randomUUID, nowMs: Date.now() });
  return {
    items,
    live: state?.objects ?? new Map(),
    pauses: cluster === undefined || isRestarted ? [] : await pausesFor(cluster, pauseCauses(items), { signal }),
    warnings: warningsFor(items, state),
    again: () => planNow(wanted, options),
  };
}
