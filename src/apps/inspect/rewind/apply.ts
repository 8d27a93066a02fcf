/**
 * Writes a plan (plan.ts). If the plan needs it, the controllers are paused first, and the plan is made again once they
 * have stopped. It is also made again if a key changes in a way that only the checks can judge.
 */
import { isDeepStrictEqual } from "node:util";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { type Document, textAt } from "../../kubernetes/document.ts";
import { decodeStored, haveSameContents } from "../../kubernetes/stored-value.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { isOutage } from "../source/outage.ts";
import type { Entry } from "../source/source.ts";
import { type Pause, pauseText, STOP_HINT } from "./controller-lease.ts";
import { ControllerLock } from "./controller-lock.ts";
import { editedValue } from "./edit-object.ts";
import type { Plan } from "./plan.ts";
import { contentsOf } from "./present.ts";
import { CLAIMS, NAMESPACES, VOLUMES } from "./resources.ts";
import { inNextGeneration, unmarked } from "./revival.ts";
import { isWritten, type PlanItem } from "./wanted.ts";
import { ConflictError, changedError, txnBytes, type Write, type WriteResult, Writer } from "./writer.ts";

/** How often the plan is made again because a key changed. */
const CONFLICTS_MAX = 5;
/** How long the cluster may be unreachable during a pause. In k3s, the controller manager takes its member with it. */
const OUTAGE_MS_MAX = 120_000;
const TICK_MS = 1000;
const SHOWN_KEYS_MAX = 10;
/**
 * These lose their deletion mark before the wait. A provisioner does not pause, and the namespace controller would go
 * on to the claims.
 */
const URGENT: ReadonlySet<string | undefined> = new Set([NAMESPACES, CLAIMS, VOLUMES]);

export interface ApplyOptions {
  /** If true, a plan with refused keys is applied without them. By default, nothing of it is written. */
  readonly skipRefused?: boolean | undefined;
  /** If true, it stops at an object whose contents have changed since the plan, as it always does at a plain key. */
  readonly isStrict?: boolean | undefined;
  readonly clock?: Clock | undefined;
  /** Called when a pause begins and ends, and for each key that turns out otherwise than planned. */
  readonly onNotice?: ((text: string) => void) | undefined;
  /** Called about once a second during a wait. */
  readonly onWait?: ((text: string) => void) | undefined;
}

/** Rejects with ToolError, or with its subclass ConflictError if a key has changed since the plan was made. */
export async function applyPlan(client: EtcdClient, plan: Plan, options: ApplyOptions = {}): Promise<WriteResult> {
  const writer = new Writer(client);
  const written = plan.items.filter(isWritten);
  requireWritable(
    { refused: plan.items.filter(({ action }) => action === "refuse").length, pauses: plan.pauses },
    options,
  );
  await requirePermitted(writer, plan);
  if (written.length > 0) await writer.requireFit(written.map(writeOf).reduce(largerWrite));
  return await writer.run(written.length, () => writePlan(writer, plan, { ...options, client }));
}

/** Throws ToolError unless a plan may be written. */
export function requireWritable(
  { refused, pauses }: { readonly refused: number; readonly pauses: readonly Pause[] },
  { skipRefused }: ApplyOptions,
): void {
  if (refused > 0 && !skipRefused)
    throw new ToolError(`${refused} key(s) are refused, so nothing was written`).withHint(
      "remove the causes, or add --skip-refused to write the others.",
    );
  const blocked = pauses.find(({ obstacle }) => obstacle !== undefined);
  if (blocked !== undefined) throw new ToolError(`${pauseText(blocked)}; nothing was written`).withHint(STOP_HINT);
}

/** A user who may not write the plan must not stop the controllers for nothing. */
export async function requirePermitted(writer: Writer, { items, pauses }: Plan): Promise<void> {
  if (pauses.length > 0) await writer.requirePermitted(items.filter(isWritten).map(({ key }) => key));
}

export function writeOf({ key, before, after }: PlanItem): Write {
  return { key, value: after?.value, current: before };
}

export function largerWrite(a: Write | undefined, b: Write): Write {
  return a !== undefined && txnBytes(a) >= txnBytes(b) ? a : b;
}

/** The part of {@link applyPlan} that writes. */
export async function writePlan(
  writer: Writer,
  plan: Plan,
  options: ApplyOptions & { readonly client: EtcdClient },
): Promise<void> {
  const run = new Run(writer, plan, options);
  try {
    run.report(await run.write());
  } finally {
    await run.resume();
  }
}

class Run {
  readonly #writer: Writer;
  readonly #first: Plan;
  readonly #options: ApplyOptions;
  readonly #cluster: ClusterSource;
  readonly #clock: Clock;
  readonly #locks = new Map<string, ControllerLock>();
  readonly #done = new Set<string>();

  constructor(writer: Writer, first: Plan, options: ApplyOptions & { readonly client: EtcdClient }) {
    this.#writer = writer;
    this.#first = first;
    this.#options = options;
    this.#cluster = new ClusterSource(options.client);
    this.#clock = options.clock ?? new NodeClock();
  }

  /** Resolves to the last plan, all of whose writes are done. */
  async write(): Promise<Plan> {
    let conflicts = 0;
    for (let plan = this.#first; ; plan = await this.#outlast(plan.again)) {
      const pauses = plan.pauses.filter(({ root }) => !this.#locks.has(root));
      if (pauses.length > 0) {
        await this.#pause(pauses, plan);
        continue;
      }
      const writes = plan.items.filter(isWritten).map((item) => this.#writeOf(item, item.rewrite));
      try {
        await this.#writer.write(writes, this.#done);
        return plan;
      } catch (error) {
        const isPassing = error instanceof ConflictError || (isOutage(error) && this.#locks.size > 0);
        if (!isPassing || ++conflicts > CONFLICTS_MAX) throw error;
      }
    }
  }

  /** Names the keys that were to be written, and were not. Throws ToolError if the checks refused one after all. */
  report(last: Plan): void {
    const keysOf = (plan: Plan, action: PlanItem["action"]): Map<string, PlanItem> =>
      new Map(plan.items.filter((each) => each.action === action).map((each) => [each.wanted.object.key, each]));
    const [known, refused] = [keysOf(this.#first, "refuse"), keysOf(last, "refuse")];
    for (const key of keysOf(this.#first, "add").keys()) {
      if (!this.#done.has(key) && !refused.has(key) && last.live.has(key))
        this.#options.onNotice?.(`${key} was created meanwhile, and was left alone`);
    }
    for (const text of last.warnings) if (!this.#first.warnings.includes(text)) this.#options.onNotice?.(text);
    const late = [...refused].filter(([key]) => !known.has(key)).map(([key, { reason }]) => `${key} (${reason})`);
    if (late.length === 0) return;
    const shown = terminalText(late.slice(0, SHOWN_KEYS_MAX).join(", "));
    const text = `${late.length} key(s) changed meanwhile, and are refused now: ${shown}`;
    if (!this.#options.skipRefused)
      throw new ToolError(text).withHint("remove the causes, and repeat it for these keys.");
    this.#options.onNotice?.(text);
  }

  async resume(): Promise<void> {
    this.#writer.fences.length = 0;
    for (const [root, lock] of this.#locks) {
      try {
        await lock.release();
        this.#options.onNotice?.(`the controllers of ${root} may run again`);
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        this.#options.onNotice?.(`the controllers of ${root} return when their Lease expires: ${error.message}`);
      }
    }
  }

  async #pause(pauses: readonly Pause[], plan: Plan): Promise<void> {
    for (const pause of pauses) {
      const lock = new ControllerLock(this.#cluster, pause, this.#clock);
      this.#options.onNotice?.(`pausing the controllers of ${pause.root}`);
      await lock.acquire();
      this.#locks.set(pause.root, lock);
      this.#writer.fences.push(lock);
    }
    await this.#unmarkUrgent(plan);
    const remainingMs = (): number => Math.max(...this.#locks.values().map((lock) => lock.remainingMs));
    while (remainingMs() > 0) {
      this.#options.onWait?.(`waiting ${Math.ceil(remainingMs() / 1000)} s for kube-controller-manager to exit`);
      await sleep(this.#clock, Math.min(TICK_MS, remainingMs()));
    }
  }

  /** The next plan makes up for any key that this misses. */
  async #unmarkUrgent({ items }: Plan): Promise<void> {
    const unmark = (live: Entry): Uint8Array => editedValue(live, (old) => inNextGeneration(unmarked(old)));
    const urgent = items.filter(
      ({ action, wanted }) => action === "change" && wanted.cancels && URGENT.has(wanted.object.path?.resource),
    );
    for (const item of urgent) {
      const write = this.#writeOf({ ...item, after: { ...item.before!, value: unmark(item.before!) } }, unmark);
      await this.#writer.write([write], this.#done).catch((error: unknown) => {
        if (!(error instanceof ConflictError || isOutage(error))) throw error;
      });
    }
  }

  #writeOf(item: PlanItem, rewrite: PlanItem["rewrite"]): Write {
    const { key, before, wanted } = item;
    // The contents of a key that only has to exist are not overwritten.
    const isStrict = wanted.goal !== "exists" && (this.#options.isStrict === true || wanted.object.path === undefined);
    const planned = this.#first.live.get(wanted.object.key)?.entry;
    if (isStrict && before !== undefined && !this.#done.has(wanted.object.key) && !isUnedited(planned, before))
      throw changedError(key);
    const renewed = (current: Entry): Write | undefined =>
      identityOf(current) === identityOf(before!) && (!isStrict || isUnedited(before, current))
        ? { key, value: rewrite!(current), current, renewed }
        : undefined;
    return { ...writeOf(item), renewed: rewrite && renewed };
  }

  /** Repeats a read while the cluster is unreachable during a pause. */
  async #outlast<T>(read: () => Promise<T>): Promise<T> {
    for (const endMs = this.#clock.now() + OUTAGE_MS_MAX; ; await sleep(this.#clock, TICK_MS)) {
      try {
        return await read();
      } catch (error) {
        if (!isOutage(error) || this.#locks.size === 0 || this.#clock.now() >= endMs) throw error;
        this.#options.onWait?.("waiting for the cluster to respond again");
      }
    }
  }
}

/** A change of the UID or of the deletion mark needs the checks again. */
function identityOf(entry: Entry): string {
  const { object } = decodeStored(entry);
  return ["uid", "deletionTimestamp"].map((name) => textAt(object, "metadata", name)).join();
}

/** True if nobody but controllers has written the key between these versions. */
function isUnedited(earlier: Entry | undefined, later: Entry): boolean {
  if (earlier === undefined || haveSameContents(earlier, later)) return earlier !== undefined;
  const [a, b] = [earlier, later].map((entry): Document | undefined => decodeStored(entry).object);
  return textAt(a, "metadata", "uid") !== "" && b !== undefined && isDeepStrictEqual(contentsOf(a!), contentsOf(b));
}
