/**
 * Ten classic bugs of replicated servers. The simulation's own tests patch each into the running code temporarily, to
 * prove that the simulation finds it. Each bug states the guarantee that it breaks and the conditions that expose it.
 */
import { equalBytes, utf8 } from "../../src/base/bytes.ts";
import { LeaseRevokeRequest } from "../../src/base/proto/generated/rpc.ts";
import { BoltBackend } from "../../src/etcd/disk/bolt/backend.ts";
import { Wal } from "../../src/etcd/disk/wal/wal.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { Raft } from "../../src/etcd/raft/raft.ts";
import { respondToReadIndex } from "../../src/etcd/raft/read-index.ts";
import { StateType } from "../../src/etcd/raft/state-type.ts";
import { LOCAL_APPEND_THREAD, MessageType, NONE } from "../../src/etcd/raft/types.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { Lessor } from "../../src/etcd/state/lease/lessor.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { WatcherState, type WatchStream } from "../../src/etcd/state/watch/watcher.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import type { Fault } from "./faults.ts";
import {
  askedTwiceForAVote,
  olderEntriesFirst,
  readsFromADeposedLeader,
  replacedEndOfALog,
  type Situation,
  twoChangesAtOnce,
} from "./situations.ts";

export interface PlantedBug {
  readonly name: string;
  /** Patches code that all members share; returns a function that undoes the patch. */
  readonly install?: () => () => void;
  /** Patches one member at each start. */
  readonly plant?: (running: RunningMember) => void;
  /** What exposes the bug: random faults, or a scripted situation that they produce too rarely. */
  readonly shows: { readonly faults: readonly Fault[]; readonly everyMs: number } | Situation;
  readonly config?: Partial<MemberConfig>;
}

/** Replaces a method of a class; returns a function that restores it. */
function replace<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  make: (original: T[K]) => T[K],
): () => void {
  const original = prototype[name];
  prototype[name] = make(original);
  return () => {
    prototype[name] = original;
  };
}

const CONSISTENT_INDEX = utf8("consistent_index");

export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    name: "commit of an older term without a current entry",
    install: () =>
      replace(
        Raft.prototype,
        "maybeCommit",
        () =>
          function (this: Raft): boolean {
            const index = this.tracker.committed();
            return this.log.maybeCommit(index, this.log.termOrZero(index));
          },
      ),
    shows: olderEntriesFirst,
  },
  {
    name: "vote not persisted",
    plant: ({ member }) => {
      const ready = member.node.ready.bind(member.node);
      member.node.ready = () => {
        const next = ready();
        for (const message of next.messages) if (message.to === LOCAL_APPEND_THREAD) message.vote = NONE;
        return next;
      };
    },
    shows: askedTwiceForAVote,
  },
  {
    name: "stale read index",
    install: () =>
      replace(
        Raft.prototype,
        "step",
        (original) =>
          function (this: Raft, message) {
            if (
              message.type !== MessageType.MsgReadIndex ||
              this.state !== StateType.StateLeader ||
              !this.committedEntryInCurrentTerm()
            )
              return original.call(this, message);
            respondToReadIndex(this, message, this.log.committed);
            return undefined;
          },
      ),
    shows: readsFromADeposedLeader,
  },
  {
    name: "lost truncation of the log",
    install: () => {
      const lastIndexes = new WeakMap<Wal, number>();
      return replace(
        Wal.prototype,
        "append",
        (original) =>
          function (this: Wal, state, entries, mayHoldLoop) {
            const last = lastIndexes.get(this) ?? 0;
            const kept = entries.filter(({ index }) => index > last);
            lastIndexes.set(this, Math.max(last, entries.at(-1)?.index ?? 0));
            return original.call(this, state, kept, mayHoldLoop);
          },
      );
    },
    shows: replacedEndOfALog,
    // Snapshots are rare, so a restart reads the whole WAL again.
    config: { snapshotCount: 10_000, snapshotCatchupEntries: 5000 },
  },
  {
    name: "double apply after restart",
    install: () => {
      const previous = new WeakMap<BoltBackend, Uint8Array>();
      return replace(
        BoltBackend.prototype,
        "put",
        (original) =>
          function (this: BoltBackend, bucket, key, value) {
            if (bucket !== Bucket.Meta || !equalBytes(key, CONSISTENT_INDEX)) {
              original.call(this, bucket, key, value);
              return;
            }
            // Recorded one batch late.
            original.call(this, bucket, key, previous.get(this) ?? value);
            previous.set(this, value.slice());
          },
      );
    },
    shows: { faults: ["crash"], everyMs: 500 },
  },
  {
    name: "lease expired by a deposed leader",
    install: () => replace(Lessor.prototype, "demote", () => function (this: Lessor): void {}),
    plant: ({ member }) => {
      let led = false;
      member.clock.setRepeating(500, () => {
        led ||= member.isLeader;
        if (!led || member.isLeader) return;
        for (const id of member.state.lessor.tick(member.clock.now()))
          member.proposer.propose(
            RequestField.LeaseRevoke,
            LeaseRevokeRequest.encode({ id }),
            member.state.auth.rootInfo(),
            {
              settle: () => undefined,
            },
          );
      });
    },
    shows: { faults: ["transfer", "partition"], everyMs: 1500 },
  },
  {
    name: "watch gap at snapshot install",
    plant: ({ member: { hub } }) => {
      const streams = new Set<WatchStream>();
      const openStream = hub.openStream.bind(hub);
      hub.openStream = (signals) => {
        const stream = openStream(signals);
        streams.add(stream);
        return stream;
      };
      const restore = hub.restore.bind(hub);
      hub.restore = () => {
        restore();
        for (const stream of streams)
          for (const watcher of stream.watchers.values())
            if (watcher.state === WatcherState.Waiting) watcher.minRevision = hub.revision + 1;
      };
    },
    shows: { faults: ["partition"], everyMs: 1500 },
    config: { snapshotCount: 20, snapshotCatchupEntries: 3 },
  },
  {
    name: "log let go ahead of what is applied durably",
    install: () =>
      replace(
        BoltBackend.prototype,
        "commit",
        () =>
          function (this: BoltBackend): Promise<void> {
            return Promise.resolve();
          },
      ),
    shows: { faults: ["crash", "crashAtDisk"], everyMs: 400 },
    config: { snapshotCount: 10, snapshotCatchupEntries: 3, backendBatchIntervalMs: 2000 },
  },
  {
    name: "overlapping changes of the configuration",
    install: () =>
      replace(
        Raft.prototype,
        "step",
        (original) =>
          function (this: Raft, message) {
            if (message.type === MessageType.MsgProp) this.pendingConfIndex = 0;
            return original.call(this, message);
          },
      ),
    shows: twoChangesAtOnce,
  },
  {
    name: "acknowledgement before fsync",
    install: () =>
      replace(
        Wal.prototype,
        "append",
        (original) =>
          function (this: Wal, state, entries) {
            original.call(this, state, entries, false)?.catch(() => undefined);
            return undefined;
          },
      ),
    // The bug shows when the disk is slow and nothing waits for it.
    shows: { faults: ["crashAll", "diskStall"], everyMs: 400 },
  },
];
