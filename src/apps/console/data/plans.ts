/**
 * Plans of undeletes, reverts, imports and copies. A plan lists the writes that the operation would make. The server
 * keeps each plan under an ID, so that the console's page can only apply the plan that it displayed.
 */

import { createHash, randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { concatBytes, equalBytes } from "../../../base/bytes.ts";
import { stringifyBigJson } from "../../../base/text/big-json.ts";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { applyCopy, planCopy } from "../../inspect/copy.ts";
import { applyPlan } from "../../inspect/rewind/apply.ts";
import { type Pause, pauseText } from "../../inspect/rewind/controller-lease.ts";
import { applyImport, planImport } from "../../inspect/rewind/import.ts";
import type { Plan } from "../../inspect/rewind/plan.ts";
import { contentsOf } from "../../inspect/rewind/present.ts";
import { planRevert, type RevertPlan } from "../../inspect/rewind/revert.ts";
import { documentOf } from "../../inspect/rewind/stored-object.ts";
import type { PlanItem } from "../../inspect/rewind/wanted.ts";
import { historyLimit } from "../../inspect/source/history-limit.ts";
import { ALL_KEYS, keySpan, prefixSpan } from "../../inspect/source/key-span.ts";
import type { ScanOptions } from "../../inspect/source/scan.ts";
import type { Entry, Source } from "../../inspect/source/source.ts";
import { ImportFile } from "../../inspect/transfer/import-file.ts";
import { planUndelete, type UndeletePlan } from "../../inspect/undelete/plan.ts";
import { encryptionOf } from "../../kubernetes/encryption.ts";
import type { Backend } from "../backend.ts";
import { oneOf } from "../http/params.ts";
import { Refusal } from "../problem.ts";
import type { ParamsOf, PauseNote, PlanAction, Preview, ResultOf, UndeletePreview, ValueDiff } from "../protocol.ts";
import { plannerSelection, previewOf } from "./undelete.ts";
import { holdsSecret, valueDiff } from "./values.ts";

const KEPT_MAX = 4;

/** Keeps the most recent uploads or plans between the requests of a dialog. */
class RecentStore<T> {
  readonly #noun: string;
  readonly #values = new Map<string, T>();

  constructor(noun: string) {
    this.#noun = noun;
  }

  /** Stores a value, evicts the oldest beyond the limit, and returns the new ID. */
  add(value: T): string {
    const id = randomUUID();
    for (const old of [...this.#values.set(id, value).keys()].slice(0, -KEPT_MAX)) this.#values.delete(old);
    return id;
  }

  get(id: string): T {
    const value = this.#values.get(id);
    if (value === undefined)
      throw new Refusal("conflict", `the console no longer holds this ${this.#noun}; start again`);
    return value;
  }
}

interface Item {
  readonly before: Entry | undefined;
  /** The value to write, under the key that it comes from. That key decides too whether it is masked. */
  readonly after: Entry | undefined;
  readonly action: PlanAction;
  readonly reason?: string | undefined;
  readonly note?: string | undefined;
  readonly key: Uint8Array;
}

/** Applies a plan. It takes no abort signal, because closing the browser tab must not leave a plan half written. */
type Apply = (client: EtcdClient) => Promise<ResultOf<"applyPlan">>;

/**
 * The maximum number of a plan's keys that are listed per action (such as add, delete or refuse). The limit is per
 * action so that routine items never hide a refusal or a deletion.
 */
const LISTED_MAX = 1000;

class PlanItems {
  readonly counts: Preview["counts"] = { refuse: 0, delete: 0, change: 0, add: 0, skip: 0 };
  readonly listed: Item[] = [];
  /** The number of secrets whose new key would not be recognised as a secret's. */
  unmasked = 0;

  constructor(items: readonly Item[] = []) {
    for (const item of items) this.add(item);
  }

  add(item: Item): void {
    const { key, action, reason, note, before, after } = item;
    // A copy, because an item keeps its whole plan in memory.
    if (this.counts[action]++ < LISTED_MAX) this.listed.push({ key, action, reason, note, before, after });
    if (after === undefined || equalBytes(key, after.key) || (action !== "add" && action !== "change")) return;
    if (holdsSecret(after) && !holdsSecret({ key, value: after.value })) this.unmasked++;
  }
}

export class Plans {
  readonly #uploads = new RecentStore<readonly Uint8Array[]>("file");
  readonly #plans = new RecentStore<{ listed: readonly Item[]; apply: Apply }>("plan");
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  undelete(params: ParamsOf<"undeletePlan">, options: ScanOptions): Promise<UndeletePreview> {
    const request = { selection: plannerSelection(params), isRestarted: params.isRestarted };
    const plan = async (source: Source, more: ScanOptions = {}): Promise<UndeletePlan> => {
      // A moment of the backup is the state to restore from, as with --at.
      const revision =
        options.revision ?? (params.timeMs === undefined ? undefined : (await source.view(ALL_KEYS)).revision);
      return await planUndelete({ ...more, ...request, revision, source, cluster: this.#backend.cluster() });
    };
    return this.#backend.backed(params, async (source) => {
      const shown = await plan(source, options);
      const digest = digestOf(shown);
      const apply: Apply = async (client) => {
        // Plan again before writing, because the checks depend on the live keys.
        const fresh = await this.#backend.backed(params, plan);
        if (digestOf(fresh) !== digest) throw outdated();
        return { written: (await applyPlan(client, fresh)).written };
      };
      const isUnknown = shown.outcome === "nothing" && shown.existing === 0 && options.revision === undefined;
      const limit =
        shown.outcome === "compacted"
          ? await historyLimit(source)
          : isUnknown
            ? await source.otherHistories?.()
            : undefined;
      const warnings = [...source.warnings, ...shown.warnings];
      return {
        ...previewOf(shown),
        warnings,
        limit,
        pauses: notesOf(shown.pauses),
        id: this.#plans.add({ listed: [], apply }),
      };
    });
  }

  async revert(params: ParamsOf<"revertPlan">, options: ScanOptions): Promise<Preview> {
    const { key, prefix = "", deletesNew, isRestarted } = params;
    const span = key === undefined ? prefixSpan(prefix) : keySpan(rawBytes(key));
    const plan = (more: ScanOptions): Promise<RevertPlan> =>
      this.#backend.at(params, (source) =>
        planRevert({ ...more, source, cluster: this.#backend.cluster(), span, deletesNew, isRestarted }),
      );
    const shown = await plan(options);
    const [{ revision }, digest] = [shown, digestOf(shown)];
    return this.#keep(new PlanItems(shown.items), shown, async (client) => {
      // Plan again before writing, because the checks on Kubernetes objects depend on other keys, which may have
      // changed.
      const fresh = await plan({ revision });
      if (digestOf(fresh) !== digest) throw outdated();
      return await applyPlan(client, fresh, { isStrict: true });
    });
  }

  async import(params: ParamsOf<"importPlan">, options: ScanOptions): Promise<Preview> {
    const { id, from, to, detachesLeases, isRestarted } = params;
    const chunks = this.#uploads.get(id);
    const leases = detachesLeases ? "detach" : "skip";
    const prefixes = {
      fromPrefix: from === undefined ? from : rawBytes(from),
      toPrefix: to === undefined ? to : rawBytes(to),
    };
    const shown = new PlanItems();
    const { clusterRevision, counts, pauses, warnings } = await withFile(chunks, prefixes, (file) => {
      const { fromPrefix = file.prefix, toPrefix } = prefixes;
      const keyInFile = (key: Uint8Array): Uint8Array =>
        toPrefix === undefined ? key : concatBytes([fromPrefix!, key.subarray(toPrefix.length)]);
      // An encrypted value opens only under its new key.
      const visit = ({ after, ...item }: PlanItem): void =>
        shown.add({
          ...item,
          after: after && (encryptionOf(after.value) ? after : { ...after, key: keyInFile(item.key) }),
        });
      return planImport(this.#backend.cluster(), file, { ...options, leases, isRestarted, visit });
    });
    return this.#keep(shown, { unchanged: counts.unchanged, pauses, warnings }, (client) =>
      withFile(chunks, prefixes, async (file) => {
        const fresh = await planImport(this.#backend.cluster(), file, {
          leases,
          isRestarted,
          unchangedSince: clusterRevision,
        });
        if (!isDeepStrictEqual(fresh.counts, counts)) throw outdated();
        return await applyImport(client, fresh, { isStrict: true });
      }),
    );
  }

  /** Validates an uploaded file completely, and keeps it for a later import plan. */
  upload(chunks: readonly Uint8Array[]): Promise<ResultOf<"upload">> {
    return withFile(chunks, {}, async ({ count, prefix }) => ({
      id: this.#uploads.add(chunks),
      count,
      prefix: prefix && rawText(prefix),
    }));
  }

  async copy({ key, prefix = "", to, action }: ParamsOf<"copyPlan">, options: ScanOptions): Promise<Preview> {
    const isRename = oneOf(["copy", "rename"], action) === "rename";
    const names = { from: rawBytes(key ?? prefix), to: rawBytes(to), isPrefix: key === undefined };
    const plan = await planCopy(this.#backend.cluster(), { ...names, isRename }, options);
    return this.#keep(new PlanItems(plan.items), { unchanged: 0, pauses: [], warnings: plan.warnings }, (client) =>
      applyCopy(client, plan),
    );
  }

  diff(params: ParamsOf<"planDiff">): ValueDiff {
    const item = this.#plans.get(params.id).listed.find(({ key }) => rawText(key) === params.key);
    if (item === undefined) throw new Refusal("invalid", "the plan does not list this key");
    return valueDiff(item, params);
  }

  apply(client: EtcdClient, id: string): ReturnType<Apply> {
    return this.#plans.get(id).apply(client);
  }

  #keep(
    { counts, listed, unmasked }: PlanItems,
    summary: Pick<RevertPlan, "unchanged" | "pauses" | "warnings">,
    apply: Apply,
  ): Preview {
    const items = Object.keys(counts)
      .flatMap((wanted) => listed.filter(({ action }) => action === wanted))
      .map(({ key, action, note, reason = note }) => ({ key: rawText(key), action, reason }));
    const total = Object.values(counts).reduce((sum, count) => sum + count);
    const warnings = [...summary.warnings];
    if (unmasked > 0) warnings.push(`${unmasked} secret value(s) will no longer be masked under their new names`);
    const { unchanged, pauses } = summary;
    return {
      unchanged,
      pauses: notesOf(pauses),
      warnings,
      id: this.#plans.add({ listed, apply }),
      counts,
      items,
      total,
    };
  }
}

function notesOf(pauses: readonly Pause[]): PauseNote[] {
  return pauses.map((each) => ({ text: pauseText(each), isPossible: each.obstacle === undefined }));
}

/**
 * Returns a text that is equal for two plans only if they write the same versions over the same contents. What
 * controllers write into an object meanwhile does not count.
 */
function digestOf({ items }: Plan): string {
  const hash = createHash("sha256");
  for (const {
    action,
    wanted: { object, goal },
    before,
  } of items.filter((each) => each.action !== "skip")) {
    const live = before && object.isReadable ? documentOf({ entry: before }) : undefined;
    const overwritten = goal === "exists" ? object.uid : live ? contentsOf(live) : (before?.modRevision ?? 0);
    const version = goal === "absent" || (goal === "exists" && before) ? 0 : object.entry.modRevision;
    hash.update(stringifyBigJson([action, object.key, version, overwritten]));
  }
  return hash.digest("hex");
}

/** The error for a plan that differs when it is made again just before writing. */
function outdated(): Refusal {
  return new Refusal("conflict", "the cluster changed after the plan was made; nothing was written");
}

async function withFile<T>(
  chunks: readonly Uint8Array[],
  options: Parameters<typeof ImportFile.read>[1],
  use: (file: ImportFile) => Promise<T>,
): Promise<T> {
  const file = await ImportFile.read(chunks, options);
  return await use(file).finally(() => file.close());
}
