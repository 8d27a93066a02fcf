/**
 * Checks that nothing durable runs ahead of a member's WAL (ADR 0068): a database commit, a snapshot record or a backup
 * upload may begin only when the WAL has the last entry that it covers. What is durable is taken from the WAL's own
 * promises, not from the gate that is being checked.
 */

import type { BoltFile } from "../../src/etcd/disk/bolt/bolt-file.ts";
import type { WriteBuffer } from "../../src/etcd/disk/bolt/commit/write-buffer.ts";
import type { Member } from "../../src/etcd/member/member.ts";
import { loadConsistentIndex } from "../../src/etcd/state/apply/consistent-index.ts";
import type { BackendReader } from "../../src/etcd/state/mvcc/backend.ts";
import type { Findings } from "./violation.ts";

interface Position {
  readonly index: number;
  readonly term: number;
}

const CHECKERS = new WeakMap<Member, DurabilityChecker>();

export class DurabilityChecker {
  readonly #member: Member;
  readonly #findings: Findings;
  /** The last durable entry of the WAL. */
  #durable: Position;
  /** The highest index that a database had when it was opened. One that a leader sent may be ahead of the WAL. */
  #openedIndex = 0;
  #state: Member["state"] | undefined;
  #file: BoltFile | undefined;

  static of(member: Member): DurabilityChecker {
    return CHECKERS.get(member)!;
  }

  /** Observes one run of a member. Must be created before the member's first tick. */
  constructor(member: Member, findings: Findings) {
    const { wal, storage } = member.stored;
    CHECKERS.set(member, this);
    this.#member = member;
    this.#findings = findings;
    this.#durable = { index: storage.lastIndex(), term: Number(storage.term(storage.lastIndex())) };
    const append = wal.append.bind(wal);
    wal.append = (state, entries, mayHoldLoop) => {
      const write = append(state, entries, mayHoldLoop);
      const note = (): void => {
        this.#durable = entries.at(-1) ?? this.#durable;
      };
      if (write === undefined) note();
      else write.then(note, () => undefined);
      return write;
    };
    const { snapshotFiles } = member;
    const save = snapshotFiles.save.bind(snapshotFiles);
    snapshotFiles.save = (snapshot) => {
      this.check("a snapshot file", snapshot.metadata!);
      return save(snapshot);
    };
    this.#watchDatabase();
    member.onApplied.add(() => this.#watchDatabase());
  }

  /** Excuses the member, for a test that acknowledges writes which never reach its WAL. */
  excuse(): void {
    this.#openedIndex = Number.POSITIVE_INFINITY;
  }

  /** Call when `what`, which covers the log up to `index`, is about to be written. */
  check(what: string, { index, term = 0 }: { readonly index: number; readonly term?: number }): void {
    const durable = this.#durable;
    this.#findings.check(
      index <= this.#openedIndex || (index <= durable.index && term <= durable.term),
      () =>
        `${this.#member.config.name} writes ${what} at index ${index}, term ${term}, ` +
        `but its WAL is durable only up to index ${durable.index}, term ${durable.term}`,
    );
  }

  /** A snapshot and a defragmentation replace the file. */
  #watchDatabase(): void {
    const { state, consistentIndex } = this.#member;
    if (state !== this.#state) this.#openedIndex = Math.max(this.#openedIndex, consistentIndex);
    this.#state = state;
    const { file } = state.backend;
    if (file === this.#file) return;
    this.#file = file;
    const commit = file.commit.bind(file);
    file.commit = (changes, options) => {
      const buckets = changes as WriteBuffer["buckets"];
      const get: BackendReader["get"] = (bucket, key) => buckets.get(bucket)?.get(key) ?? undefined;
      this.check("its database", loadConsistentIndex({ get } as BackendReader));
      return commit(changes, options);
    };
  }
}
