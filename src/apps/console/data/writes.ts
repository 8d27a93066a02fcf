/** Edits and deletions. Each write succeeds only if the state that the user saw is still current. */

import { rawBytes } from "../../../base/text/raw-text.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { op } from "../../../client/kv/operation.ts";
import { compare } from "../../../client/kv/transaction.ts";
import { keySpan, prefixSpan } from "../../inspect/source/key-span.ts";
import type { Cancellable, Source } from "../../inspect/source/source.ts";
import { Refusal } from "../problem.ts";
import type { ParamsOf, ResultOf } from "../protocol.ts";
import { grantLease, leaseId } from "./access-writes.ts";
import { editableText } from "./values.ts";

/**
 * Creates or updates a key. An existing key keeps its lease, unless another is given. If the write fails, a lease
 * that was granted for it expires unused.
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
  const lease = await givenLease(client, params);
  const put = op.put(key, rawBytes(params.value), { lease, ignoreLease: current !== undefined && lease === undefined });
  const { succeeded } = await client
    .txn()
    .if(compare.modRevision(key, "=", revision))
    .then(put)
    .commit();
  if (!succeeded) throw conflict;
  return null;
}

async function givenLease(client: EtcdClient, { ttlSeconds, id }: ParamsOf<"put">): Promise<bigint | undefined> {
  if (ttlSeconds === undefined && id === undefined) return undefined;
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
