/**
 * Selects the Raft entries that are safe to replay onto a database that has lost keys. A transaction that compares such
 * a key could take the other branch, and write data that the cluster never wrote.
 */
import { EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import { type Entry, EntryType } from "../../../base/proto/generated/raft.ts";
import { DeleteRangeRequest, PutRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { RaftRequestReader, RequestField } from "../../../etcd/state/apply/raft-request.ts";

const OTHER_STATE: readonly number[] = [RequestField.LeaseGrant, RequestField.LeaseRevoke, RequestField.Alarm];

export interface SafeEntries {
  /** All entries, with the skipped ones replaced by empty entries. */
  readonly entries: readonly Entry[];
  readonly skipped: number;
  /** The keys, or start keys of ranges, that the skipped transactions may have changed, as Latin-1 strings. */
  readonly skippedKeys: readonly string[];
}

/** Skips the unsafe entries. `currentKeys` are the keys that are known to have their newest value in the database. */
export function safeEntries(entries: readonly Entry[], currentKeys: ReadonlySet<string>): SafeEntries {
  // The keys that replayed entries have written. Their revisions may differ from the cluster's.
  const changed = new Set<string>();
  const skippedKeys: string[] = [];
  let skipped = 0;
  let hasSkippedRange = false;
  const isKnown = ({ key, rangeEnd }: TxnRequest["compare"][number]): boolean =>
    !hasSkippedRange && rangeEnd.length === 0 && currentKeys.has(latin1(key)) && !changed.has(latin1(key));
  const safe = entries.map((entry) => {
    const { field, body } = requestOf(entry);
    const txns = field === RequestField.Txn ? withNested(TxnRequest.decode(body)) : [];
    const isSafe = txns.every(({ compare }) => compare.every(isKnown));
    const keys = keysWrittenBy(entry);
    for (const key of keys) changed.add(key);
    if (isSafe) return entry;
    skipped++;
    skippedKeys.push(...keys);
    hasSkippedRange ||= txns.some(({ success, failure }) =>
      [...success, ...failure].some(({ requestDeleteRange }) => requestDeleteRange?.rangeEnd.length),
    );
    return { type: entry.type, term: entry.term, index: entry.index, data: EMPTY_BYTES };
  });
  return { entries: safe, skipped, skippedKeys };
}

/** Returns the keys, or start keys of ranges, that the entry may change, as Latin-1 strings. */
export function keysWrittenBy(entry: Entry): string[] {
  const { field, body } = requestOf(entry);
  if (field === RequestField.Put) return [latin1(PutRequest.decode(body).key)];
  if (field === RequestField.DeleteRange) return [latin1(DeleteRangeRequest.decode(body).key)];
  if (field !== RequestField.Txn) return [];
  return withNested(TxnRequest.decode(body))
    .flatMap(({ success, failure }) => [...success, ...failure])
    .flatMap(({ requestPut, requestDeleteRange }) => requestPut ?? requestDeleteRange ?? [])
    .map(({ key }) => latin1(key));
}

/** True if the entry changes no lease, alarm, user or role. */
export function changesOnlyKeys(entry: Entry): boolean {
  const { field } = requestOf(entry);
  const isAuth = field >= RequestField.AuthEnable && field < RequestField.ClusterVersionSet;
  return !OTHER_STATE.includes(field) && (!isAuth || field === RequestField.Authenticate);
}

function withNested(txn: TxnRequest): TxnRequest[] {
  const nested = [...txn.success, ...txn.failure].flatMap(({ requestTxn }) => requestTxn ?? []);
  return [txn, ...nested.flatMap(withNested)];
}

function requestOf({ type, data }: Entry): { field: number; body: Uint8Array } {
  if (type !== EntryType.EntryNormal || data.length === 0) return { field: 0, body: EMPTY_BYTES };
  const request = new RaftRequestReader();
  request.read(data);
  return { field: request.isV2 ? 0 : request.field, body: data.subarray(request.start, request.end) };
}
