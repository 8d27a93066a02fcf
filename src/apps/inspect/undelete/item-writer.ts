/**
 * Writes the items of an undelete plan. A deleted key is written only if it is still absent. A live object that has
 * changed since the plan was made is read and edited again.
 */
import { rawText } from "../../../base/text/raw-text.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { op } from "../../../client/kv/operation.ts";
import { compare } from "../../../client/kv/transaction.ts";
import { textAt } from "../../kubernetes/document.ts";
import type { StoredValue } from "../../kubernetes/keyring.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { sendOrSplit, txnBatches } from "../guarded-writes.ts";
import type { Cancellable, Entry } from "../source/source.ts";
import { editedValue } from "./edit-object.ts";
import type { PlanItem } from "./rules.ts";
import { type Uids, withUids } from "./uids.ts";

export interface UndeleteResult {
  restored: number;
  /** Keys that another client created after the plan was made. They were not overwritten. */
  readonly appeared: Uint8Array[];
  transactions: number;
}

export interface WriterOptions extends Cancellable {
  /** Called with what each key should now hold. That includes a live object that went before it could be changed. */
  readonly onWritten: (entry: Entry, item: PlanItem) => void;
}

interface Write extends StoredValue {
  readonly item: PlanItem;
  /** Of the version to replace, or 0. */
  readonly modRevision: number;
}

export class ItemWriter {
  readonly result: UndeleteResult = { restored: 0, appeared: [], transactions: 0 };
  readonly #client: EtcdClient;
  readonly #options: WriterOptions;
  readonly #written = new Set<string>();
  /** Maps the planned UIDs of the objects that appeared to their real ones, which their dependents must name. */
  readonly #appeared = new Map<string, string>();

  constructor(client: EtcdClient, options: WriterOptions) {
    this.#client = client;
    this.#options = options;
  }

  async write(items: readonly PlanItem[], uids: Uids): Promise<void> {
    // Values are edited one batch at a time, as a compressed one grows.
    const writes = items.values().map((item) => {
      const { entry } = item.object;
      return writeOf(item, { ...entry, value: item.value ?? entry.value }, uids);
    });
    for (const batch of txnBatches(writes)) await sendOrSplit(batch, (part) => this.#commit(part, uids));
  }

  async #commit(batch: readonly Write[], uids: Uids): Promise<void> {
    const { signal, onWritten } = this.#options;
    const report = ({ item, value }: Write): void => onWritten({ ...item.object.entry, value }, item);
    for (let rest = batch; rest.length > 0;) {
      if (this.#appeared.size > 0)
        rest = rest.map((each) => ({
          ...each,
          value: editedValue(each, (object) => withUids(object, this.#appeared)),
        }));
      const response = await this.#client
        .txn()
        .if(...rest.map(({ key, modRevision }) => compare.modRevision(key, "=", modRevision)))
        .then(...rest.map(({ key, value }) => op.put(key, value)))
        .else(...rest.map(({ key }) => op.get(key)))
        .commit({ signal });
      if (response.succeeded) {
        rest.forEach(report);
        for (const { key } of rest) this.#written.add(rawText(key));
        this.result.restored = this.#written.size;
        this.result.transactions++;
        return;
      }
      rest = rest.flatMap((write, i) => {
        const { item, key, modRevision } = write;
        const found = response.results[i];
        if ((found?.modRevision ?? 0) === modRevision) return write;
        if (found === undefined) {
          report(write);
          return [];
        }
        const live = { key, value: found.valueBytes, modRevision: found.modRevision };
        const uid = textAt(decodeStored(live).object, "metadata", "uid");
        if (item.exists && uid === item.object.uid) return writeOf(item, live, uids);
        this.result.appeared.push(key);
        if (uid !== "" && item.object.uid !== "") this.#appeared.set(uids.get(item.object.uid) ?? item.object.uid, uid);
        return [];
      });
    }
  }
}

function writeOf(item: PlanItem, stored: Omit<Write, "item">, uids: Uids): Write {
  const { object, exists, edits = [] } = item;
  const value =
    object.path === undefined || !object.isReadable
      ? stored.value
      : editedValue(stored, (old) => edits.reduce((result, edit) => edit(result), withUids(old, uids)));
  return { item, key: stored.key, value, modRevision: exists ? stored.modRevision : 0 };
}
