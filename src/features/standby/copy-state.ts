/**
 * A standby's state that outlives a connection: what it knows about its copy and the source cluster. The durable part,
 * `record`, is stored in the member's record.
 */
import { idHex, latin1Bytes } from "../../base/bytes.ts";
import { Semaphore } from "../../base/io/semaphore.ts";
import type { FollowStatus } from "../../base/proto/follow-methods.ts";
import { KeyValue } from "../../base/proto/generated/kv.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type MarkerLocation, writeMarker } from "../../recovery/markers/marker-file.ts";
import type { FollowRecord } from "../../recovery/rules/markers.ts";
import { CopyLag } from "./rules/copy-lag.ts";
import { staleUrls } from "./rules/source-members.ts";
import type { CopyView } from "./source.ts";

/** The parts of the standby that its status is derived from. */
type StandbyMember = Pick<Member, "config" | "clock" | "state" | "snapshotFiles">;

export class CopyState implements CopyView {
  record: FollowRecord;
  hasCopy = false;
  /** If set, the next session takes a snapshot of the source, and logs this as the reason. */
  snapshotReason: string | undefined = undefined;
  /** The client URL of the source member that the standby is reading from. Undefined while disconnected. */
  endpoint: string | undefined = undefined;
  /** Why the last session failed, or why the standby is waiting. Cleared when a session succeeds. */
  problem = "";
  revisionsCopied = 0;
  snapshotsCopied = 0;
  lastEqual: FollowStatus["lastEqual"] = undefined;
  snapshot: FollowStatus["snapshot"] = undefined;
  readonly lag: CopyLag;
  readonly #member: StandbyMember;
  readonly #location: MarkerLocation;
  readonly #saves: Semaphore = new Semaphore({ activeMax: 1 });

  constructor(member: StandbyMember, location: MarkerLocation, record: FollowRecord) {
    const { clock } = member;
    // Only a new standby starts with no lag. If the record was damaged, the age of the copy is unknown.
    const isNew = record.currentMs === 0 && record.phase === "following";
    const ageMs = isNew ? 0 : Math.max(0, clock.wallNow() - record.currentMs);
    this.record = record;
    this.lag = new CopyLag(clock.now() - ageMs);
    this.lag.sourceRevision = record.sourceRevision;
    this.#member = member;
    this.#location = location;
  }

  get lagMs(): number {
    const { state, clock } = this.#member;
    return this.lag.ms(state.store.revision, clock.now());
  }

  get revision(): number {
    return this.#member.state.store.revision;
  }

  get usedBytes(): number {
    return this.#member.state.backend.sizeInUseBytes;
  }

  lastChange(): ReturnType<CopyView["lastChange"]> {
    const { store } = this.#member.state;
    const { revision } = store;
    let change: ReturnType<CopyView["lastChange"]>;
    const visit = ({ key }: { readonly key: string }): undefined => {
      const stored = store.get(key, revision);
      change = { revision, key: latin1Bytes(key), kv: stored && KeyValue.decode(new Uint8Array(stored)) };
    };
    // A raised revision has no key.
    if (revision > store.compactRevision)
      store.scanEvents({ revision, subRevision: 0 }, revision, 1, { wants: (key) => key !== "", visit });
    return change;
  }

  async freeBytes(wantedBytes: number): Promise<number> {
    const { fileSystem, dirs } = this.#location;
    const { snapshotFiles } = this.#member;
    const read = async (): Promise<number> => (await fileSystem.availableBytes?.(dirs.root)) ?? Infinity;
    const free = await read();
    if (free >= wantedBytes) return free;
    await snapshotFiles.databases.removeUnused();
    await snapshotFiles.freeDiskSpace();
    return await read();
  }

  /** Saves changes to the record. `record` shows them only once they are durable. */
  save(changes: Partial<FollowRecord>): Promise<void> {
    return this.#saves.run(async () => {
      const currentMs = Math.round(this.#member.clock.wallNow() - this.lagMs);
      const record = { ...this.record, currentMs, sourceRevision: this.lag.sourceRevision, ...changes };
      await writeMarker(this.#location, "follow", record);
      this.record = record;
    });
  }

  /** Passes the chunks through, and reports the progress in the `snapshot` field. The caller must clear that field. */
  async *withProgress(chunks: AsyncIterable<Uint8Array>, sizeBytes: number): AsyncGenerator<Uint8Array> {
    let receivedBytes = 0;
    this.snapshot = { receivedBytes, totalBytes: sizeBytes };
    for await (const chunk of chunks) {
      receivedBytes += chunk.length;
      this.snapshot = { receivedBytes, totalBytes: Math.max(sizeBytes, receivedBytes) };
      yield chunk;
    }
  }

  status(): FollowStatus {
    const { config, state } = this.#member;
    const { phase, reason, sourceId } = this.record;
    const stale = staleUrls(this.record.members, config.follow);
    const running = this.endpoint === undefined ? "connecting" : "following";
    return {
      state: phase === "following" ? (this.hasCopy ? running : "copying") : "stopped",
      problem: phase === "following" ? this.problem : reason,
      source: config.follow,
      endpoint: this.endpoint ?? "",
      ...(stale.length === 0 ? {} : { staleUrls: stale }),
      sourceClusterId: idHex(sourceId),
      revision: state.store.revision,
      // The watch may have delivered revisions newer than the last polled source revision.
      sourceRevision: Math.max(this.lag.sourceRevision, phase === "following" ? state.store.revision : 0),
      lagSeconds: Math.round(this.lagMs) / 1000,
      revisionsCopied: this.revisionsCopied,
      snapshotsCopied: this.snapshotsCopied,
      ...(this.snapshot === undefined ? {} : { snapshot: this.snapshot }),
      ...(this.lastEqual === undefined ? {} : { lastEqual: this.lastEqual }),
    };
  }
}
