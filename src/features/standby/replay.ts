/** Watches all keys of the source cluster, and replays each revision as one entry in the standby's Raft log. */

import { Slices } from "../../base/io/slices.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { LogRequest } from "../../etcd/state/apply/raft-request.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import type { CopyLog } from "./copy-log.ts";
import { SnapshotNeeded, SourceConflict } from "./follow-errors.ts";
import { isOutdated, keyCount, leaseGrants, leaseTtls } from "./leases.ts";
import { RevisionRequest } from "./rules/revision-request.ts";
import type { Source } from "./source.ts";
import type { EventGroup } from "./source-watch.ts";

/** The parts of the standby that are needed to replay the source's revisions. */
type ReplayingMember = Pick<Member, "config" | "clock" | "state">;

/** Far below the 5000 unapplied entries at which the member rejects logins. */
const BATCH_REVISIONS_MAX = 1000;

export interface ReplayParts {
  readonly member: ReplayingMember;
  readonly log: CopyLog;
  readonly source: Source;
  /** The source's watch events. They may start before the copy's next revision; such events are skipped. */
  readonly events: AsyncIterable<EventGroup>;
  onCopied(revisions: number): void;
}

interface Finished extends Pick<RevisionRequest, "leases" | "events"> {
  readonly request: LogRequest;
}

export class Replay {
  readonly #parts: ReplayParts;
  /** The latest revision for which an event has arrived. */
  #revision: number;
  #open: RevisionRequest | undefined = undefined;
  #batch: Finished[] = [];

  /** The standby must have applied all entries of its Raft log. */
  constructor(parts: ReplayParts) {
    this.#parts = parts;
    this.#revision = parts.member.state.store.revision;
  }

  /** Replays events until an error occurs. Never resolves. */
  async run(): Promise<void> {
    const { member } = this.#parts;
    const copied = this.#revision;
    const slices = new Slices(member.clock);
    for await (const events of this.#parts.events) {
      for (const [i, event] of events.entries()) {
        if (this.#open !== undefined && event?.kv?.modRevision !== this.#open.revision && this.#close())
          await this.#flush();
        if (event === undefined || (event.kv !== undefined && event.kv.modRevision <= copied)) continue;
        const open = this.#open ?? this.#begin(event.kv?.modRevision);
        if (open.needsStore) await this.#flush();
        open.add(event);
        if (i % 256 === 255 && slices.isOver) await slices.next();
      }
      await this.#flush();
    }
  }

  #begin(revision: number | undefined): RevisionRequest {
    const { state, config } = this.#parts.member;
    // Revisions can be missing: etcd before 3.5.16 loses a delete event at the revision of a compaction.
    if (revision !== this.#revision + 1)
      throw new SnapshotNeeded(`the source has sent revision ${revision} after ${this.#revision}`);
    this.#revision = revision;
    this.#open = new RevisionRequest(revision, state, config.followLimits);
    return this.#open;
  }

  /**
   * Adds the revision whose events were being collected to the batch. Returns true if the batch must be flushed before
   * the next revision.
   */
  #close(): boolean {
    const open = this.#open!;
    const request = open.finish();
    if (request === undefined) throw new SnapshotNeeded(`revision ${open.revision} does not fit into a log entry`);
    this.#open = undefined;
    this.#batch.push({ request, leases: open.leases, events: open.events });
    // Flush after a revocation, because a later revision may use the same lease ID again.
    return request.field === RequestField.LeaseRevoke || this.#batch.length >= BATCH_REVISIONS_MAX;
  }

  async #flush(): Promise<void> {
    const { member, log, source, onCopied } = this.#parts;
    const batch = this.#batch.splice(0);
    if (batch.length === 0) return;
    const leasesOf = (part: readonly Finished[]): bigint[] => [...new Set(part.flatMap(({ leases }) => [...leases]))];
    // Read the TTL of each lease that may lose all its keys within the batch, because the source may then have granted
    // its ID again with another TTL (`leases.ts`). Each event removes at most one key from a lease.
    const earlierEvents = batch.slice(0, -1).reduce((sum, { events }) => sum + events, 0);
    const ttls = await leaseTtls(
      source,
      leasesOf(batch).filter((id) => keyCount(member, id) <= earlierEvents),
    );
    // If the standby's lease has a different TTL than the source's, write one revision at a time, so that the lease can
    // be replaced while it has no keys.
    const parts = [...ttls].some((lease) => isOutdated(member, lease)) ? batch.map((each) => [each]) : [batch];
    for (const part of parts) {
      const before = member.state.store.revision;
      const named = leasesOf(part).flatMap((id) => (ttls.has(id) ? [[id, ttls.get(id)!] as const] : []));
      await log.write(() => [...leaseGrants(member, named), ...part.map(({ request }) => request)]);
      if (member.state.store.revision !== before + part.length)
        throw new SourceConflict(`a revision after ${before} deletes keys that the copy lacks: one side is damaged`);
      onCopied(part.length);
    }
  }
}
