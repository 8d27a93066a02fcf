/** Edits, deletions and undeletes. Each write succeeds only if the state that the user saw is still current. */

import { rawBytes } from "../../base/text/raw-text.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { op } from "../../client/kv/operation.ts";
import { compare } from "../../client/kv/transaction.ts";
import { keySpan, prefixSpan } from "../../inspect/source/key-span.ts";
import type { Cancellable, Source } from "../../inspect/source/source.ts";
import { applyUndelete } from "../../inspect/undelete/apply.ts";
import type { UndeletePlan, Selection as UndeleteSelection } from "../../inspect/undelete/plan.ts";
import { Refusal } from "../problem.ts";
import type { ParamsOf, ResultOf, Selection, UndeletePreview } from "../protocol.ts";
import { grantLease, leaseId } from "./access-writes.ts";
import { capped } from "./listings.ts";
import { editableText } from "./values.ts";

const PLAN_ITEMS_MAX = 500;

/**
 * Creates or updates a key. An existing key keeps its lease. If the write fails, a lease that was granted for it
 * expires unused.
 */
export async function putKey(client: EtcdClient, params: ParamsOf<"put">): Promise<null> {
  const { revision } = params;
  const key = rawBytes(params.key);
  const conflict = new Refusal(
    "conflict",
    `the key ${revision === 0 ? "already exists" : `changed after revision ${revision}`}; nothing was written`,
  );
  const current = await client.get(key);
  if ((current?.modRevision ?? 0) !== revision) throw conflict;
  if (current !== undefined && editableText(current.valueBytes) === undefined)
    throw new Refusal("forbidden", "protobuf, encrypted and other binary values cannot be edited");
  const lease = await newKeyLease(client, params);
  const put = op.put(key, rawBytes(params.value), { lease, ignoreLease: current !== undefined });
  const { succeeded } = await client
    .txn()
    .if(compare.modRevision(key, "=", revision))
    .then(put)
    .commit();
  if (!succeeded) throw conflict;
  return null;
}

async function newKeyLease(
  client: EtcdClient,
  { revision, ttlSeconds, id }: ParamsOf<"put">,
): Promise<bigint | undefined> {
  if (ttlSeconds === undefined && id === undefined) return undefined;
  if (revision !== 0) throw new Refusal("invalid", "only a new key takes a TTL or a lease");
  if (ttlSeconds !== undefined && id !== undefined) throw new Refusal("invalid", "give a TTL or a lease, not both");
  return leaseId(id ?? (await grantLease(client, ttlSeconds!)));
}

export async function countSelection(
  source: Source,
  { key, prefix = "" }: ParamsOf<"count">,
  { signal }: Cancellable,
): Promise<ResultOf<"count">> {
  const span = key === undefined ? prefixSpan(prefix) : keySpan(rawBytes(key));
  const { revision } = await source.view(span, { signal });
  return { count: await source.count(span, { revision, signal }), revision };
}

/**
 * Deletes a key or a prefix. Fails with a conflict if, after the count that the user confirmed, the key changed or the
 * prefix gained a key.
 */
export async function deleteSelection(
  client: EtcdClient,
  { key, prefix, revision }: ParamsOf<"delete">,
): Promise<null> {
  if (key === undefined && !prefix)
    throw new Refusal("invalid", "a deletion needs a key or a prefix that is not empty");
  const selector = key === undefined ? { prefix: rawBytes(prefix!) } : rawBytes(key);
  const guard = key === undefined ? compare.createRevision : compare.modRevision;
  const { succeeded } = await client
    .txn()
    .if(guard(selector, "<", revision + 1))
    .then(op.delete(selector))
    .commit();
  if (!succeeded) throw new Refusal("conflict", "the keys changed after they were counted; nothing was deleted");
  return null;
}

export function undeleteSelection({ key, prefix = "", namespace }: Selection): UndeleteSelection {
  if (namespace !== undefined) return { namespace };
  return key === undefined ? { prefix: rawBytes(prefix) } : { key: rawBytes(key) };
}

/**
 * Summarizes an undelete plan (the keys that would be restored) for the page. Keys that are refused as unsafe to
 * restore come first, so that the item limit never hides them.
 */
export function previewOf({ items, revision, existing, warnings }: UndeletePlan): UndeletePreview {
  const rows = items.map(({ object, action, reason }) => ({ key: object.key, action, reason }));
  const only = (wanted: (typeof rows)[number]["action"]): typeof rows => rows.filter(({ action }) => action === wanted);
  const [refused, restorable] = [only("refuse"), only("restore")];
  const shown = capped([...refused, ...restorable, ...only("skip")], PLAN_ITEMS_MAX);
  return { ...shown, revision, existing, warnings, restorable: restorable.length, refused: refused.length };
}

/**
 * Applies a freshly made undelete plan. It is not cancelled with the request, because closing the browser tab must not
 * leave a namespace half restored.
 */
export async function undelete(
  client: EtcdClient,
  plan: UndeletePlan,
  confirmedCount: number,
): Promise<ResultOf<"undelete">> {
  if (previewOf(plan).restorable !== confirmedCount)
    throw new Refusal("conflict", "the cluster changed after the plan was made; nothing was written");
  const { restored } = await applyUndelete(client, plan);
  return { restored };
}
