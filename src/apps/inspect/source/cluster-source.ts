/**
 * A source (source.ts) that reads a live cluster. It uses only the standard etcd API, with the permissions of the
 * client's user.
 */
import { X509Certificate } from "node:crypto";
import { equalBytes, keyAfter } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import { parseVersion } from "../../../base/text/semver.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient, EtcdClientOptions } from "../../../client/etcd-client.ts";
import type { KeySelector } from "../../../client/kv/key-range.ts";
import type { KeyValue } from "../../../client/kv/key-value.ts";
import type { ReplayOptions } from "../../../client/watch/watch-replay.ts";
import type { WatchEvent } from "../../../client/watch/watch-types.ts";
import { ALL_KEYS, coveredParts, type KeySpan, keySpan, requestSpan } from "./key-span.ts";
import { undefinedOnError } from "./scan.ts";
import type {
  AccessInfo,
  Cancellable,
  EntriesOptions,
  Entry,
  KeySize,
  LeaseInfo,
  ReadOptions,
  ReplayRange,
  ReplayVisitor,
  Retention,
  Source,
  SourceView,
} from "./source.ts";

/**
 * The client's own options can be passed here. `auth` or the TLS certificate identifies the user, whose roles determine
 * which keys are readable.
 */
export interface ClusterSourceOptions extends Pick<EtcdClientOptions, "auth" | "tls"> {
  /** Uses serializable reads, which one member serves from its local data, even without a quorum. */
  readonly serializable?: boolean | undefined;
  /** Reading a user's roles needs a quorum. Without one, only the ranges that were viewed count as readable. */
  readonly lacksQuorum?: boolean | undefined;
}

/**
 * Keys per page. Without RangeStream (before etcd 3.7), etcd counts the rest of the range for every page, so pages are
 * large to keep their number low.
 */
const PAGE_KEYS = 1000;
const KEYS_ONLY_PAGE_KEYS = 10_000;
/** The events of several key ranges are sorted in memory, this many revisions at a time. */
const MERGED_REVISIONS = 5000;

export class ClusterSource implements Source {
  readonly kind = "cluster";
  readonly warnings: readonly string[] = [];
  readonly client: EtcdClient;
  readonly #options: ClusterSourceOptions;
  readonly #viewed: KeySpan[] = [];
  #reportsProgressEarly: boolean | undefined = undefined;

  /** The caller owns the client and must close it. */
  constructor(client: EtcdClient, options: ClusterSourceOptions = {}) {
    this.client = client;
    this.#options = options;
  }

  get lacksQuorum(): boolean {
    return this.#options.lacksQuorum === true;
  }

  async view(span: KeySpan, { signal }: Cancellable = {}): Promise<SourceView> {
    const probe = { ...this.#read({ signal }), limit: 1, keysOnly: true };
    const revisionOf = async (part: KeySpan): Promise<number> =>
      (await this.client.range(selectorOf(part), probe)).header.revision;
    try {
      const revision = await revisionOf(span);
      if (this.lacksQuorum) this.#viewed.push(span);
      return { revision, spans: [span], isPartial: false };
    } catch (error) {
      if (!(error instanceof EtcdError) || error.kind !== "PermissionDenied") throw error;
      const spans = coveredParts(span, await this.#readableSpans({ signal }));
      if (spans.length === 0) throw error;
      return { revision: await revisionOf(spans[0]!), spans, isPartial: true };
    }
  }

  /** Returns a member's response header. Unlike its status, that needs no permission beyond reading some key. */
  async header(): Promise<ResponseHeader> {
    const { spans } = await this.view(ALL_KEYS);
    return (await this.client.range(selectorOf(spans[0]!), { ...this.#read({}), limit: 1, keysOnly: true })).header;
  }

  async *entries(span: KeySpan, options: EntriesOptions = {}): AsyncIterable<Entry> {
    for await (const kv of this.#keyValues(span, options)) yield entryOf(kv);
  }

  count(span: KeySpan, options: ReadOptions = {}): Promise<number> {
    return this.client.count(selectorOf(span), this.#read(options));
  }

  async *sizes(span: KeySpan, options: ReadOptions = {}): AsyncIterable<KeySize> {
    for await (const { keyBytes, valueBytes } of this.#keyValues(span, options))
      yield { key: keyBytes, bytes: keyBytes.length + valueBytes.length, historyBytes: 0 };
  }

  async changes(span: KeySpan, options: ReadOptions, visit: (change: Entry) => void): Promise<Retention> {
    // Validate the revision with a read first. A read rejects a future revision, whereas a watch would wait for it.
    const { header } = await this.client.range(selectorOf(span), { ...this.#read(options), limit: 1, keysOnly: true });
    const { revision = header.revision, signal } = options;
    return await this.#events(span, { revision, signal, visit: ({ kv }) => visit(entryOf(kv)) }, visit);
  }

  async replay(spans: readonly KeySpan[], range: ReplayRange, visit: ReplayVisitor): Promise<number> {
    const { signal } = range;
    await this.client.range(selectorOf(spans[0]!), { ...this.#read(range), limit: 1, keysOnly: true });
    let reached = range.from - 1;
    // Events wait here until their revision is complete, because a compaction can end the watches at any time.
    const pending: WatchEvent[] = [];
    const flush = (revision: number): void => {
      for (const { kv, prevKv } of pending.splice(0).sort((a, b) => a.kv.modRevision - b.kv.modRevision))
        visit(entryOf(kv), () => prevKv && entryOf(prevKv));
      reached = revision;
    };
    const add = (event: WatchEvent): void => {
      const { modRevision } = event.kv;
      if (spans.length === 1 && modRevision > reached + 1) flush(modRevision - 1);
      pending.push(event);
    };
    while (reached < range.revision) {
      const from = reached + 1;
      const revision = spans.length === 1 ? range.revision : Math.min(range.revision, reached + MERGED_REVISIONS);
      for (const span of spans) {
        const read = this.#events(span, { from, revision, signal, prevKv: true, visit: add });
        if ((await undefinedOnError("Compacted", read))?.compactRevision !== 0) return reached;
      }
      flush(revision);
    }
    return reached;
  }

  leaseIds(options: Cancellable = {}): Promise<readonly bigint[]> {
    return this.client.leases.list(options);
  }

  async lease(id: bigint, { signal }: Cancellable = {}): Promise<LeaseInfo | undefined> {
    const lease = await this.client.leases.timeToLive(id, { signal, keys: true });
    return lease.ttlSeconds < 0 ? undefined : lease;
  }

  async access(options: Cancellable = {}): Promise<AccessInfo> {
    const { auth } = this.client;
    const [status, users, roles] = await Promise.all([auth.status(options), auth.users(options), auth.roles(options)]);
    // A user or role that is deleted between the list and its own read is left out.
    const readUser = async (name: string) => {
      const granted = await undefinedOnError("UserNotFound", auth.rolesOfUser(name, options));
      return granted === undefined ? [] : [{ name, roles: granted }];
    };
    const readRole = async (name: string) => {
      const permissions = await undefinedOnError("RoleNotFound", auth.permissionsOfRole(name, options));
      return permissions === undefined ? [] : [{ name, permissions }];
    };
    return {
      isEnabled: status.enabled,
      users: (await Promise.all(users.map(readUser))).flat(),
      roles: (await Promise.all(roles.map(readRole))).flat(),
    };
  }

  async close(): Promise<void> {}

  /** `visitStored` gets the versions of the compaction's revision, if this release may have no events for them. */
  async #events(span: KeySpan, options: ReplayOptions, visitStored?: (change: Entry) => void): Promise<Retention> {
    const { signal } = options;
    if (this.#reportsProgressEarly === undefined) {
      // A release that denies this call to a user is a recent one.
      const status = await undefinedOnError("PermissionDenied", this.client.maintenance.status({ signal }));
      this.#reportsProgressEarly = status !== undefined && reportsProgressEarly(status.version);
    }
    if (this.#reportsProgressEarly) return await this.#changesAmongAll(span, options, visitStored);
    return { compactRevision: await this.client.replay(selectorOf(span), options) };
  }

  /** Each revision after the first changes some key, so a watch of all keys needs no progress response to end. */
  async #changesAmongAll(
    span: KeySpan,
    options: ReplayOptions,
    visitStored: ((change: Entry) => void) | undefined,
  ): Promise<Retention> {
    const { revision, signal, visit } = options;
    if (revision <= 1) return { compactRevision: 0 };
    if ((await this.view(ALL_KEYS, { signal })).isPartial)
      throw new ToolError(
        "before etcd 3.4.31 and 3.5.13, only a user who may read all keys gets a complete history",
      ).withHint("use such a user, or give a snapshot with --from.");
    // These releases drop a deletion at the compaction's revision, so its event might never come.
    const before = this.client.range(selectorOf(span), { ...this.#read({ revision: revision - 1, signal }), limit: 1 });
    if ((await undefinedOnError("Compacted", before)) === undefined) {
      for await (const entry of this.entries(span, { revision, signal }))
        if (entry.modRevision === revision) visitStored?.(entry);
      return { compactRevision: revision };
    }
    const compactRevision = await this.client.replay(selectorOf(ALL_KEYS), {
      ...options,
      endsAtEvent: true,
      visit: (event) => {
        if (coveredParts(keySpan(event.kv.keyBytes), [span]).length > 0) visit(event);
      },
    });
    return { compactRevision };
  }

  #read({ revision, signal }: ReadOptions): ReadOptions & Pick<ClusterSourceOptions, "serializable"> {
    return { revision, signal, serializable: this.#options.serializable };
  }

  #keyValues(span: KeySpan, options: EntriesOptions): AsyncIterable<KeyValue> {
    const { limit = 0, keysOnly } = options;
    const pageSize = keysOnly ? KEYS_ONLY_PAGE_KEYS : PAGE_KEYS;
    const by = limit > 0 && limit <= pageSize ? "page" : "auto";
    return this.client.entries(selectorOf(span), { ...this.#read(options), limit, keysOnly, pageSize, by });
  }

  /** Returns the key ranges that the user may read. etcd allows every user to read their own roles. */
  async #readableSpans(options: Cancellable): Promise<KeySpan[]> {
    if (this.lacksQuorum) return this.#viewed;
    const { auth } = this.client;
    const user = userOf(this.#options);
    const roles = user === undefined ? [] : await undefinedOnError("UserNotFound", auth.rolesOfUser(user, options));
    const permissions = await Promise.all((roles ?? []).map((role) => auth.permissionsOfRole(role, options)));
    return permissions
      .flat()
      .filter(({ access }) => access !== "write")
      .map(({ keyBytes, rangeEndBytes }) => requestSpan({ key: keyBytes, rangeEnd: rangeEndBytes }));
  }
}

/** These releases of etcd may answer a progress request before the watch has caught up. */
function reportsProgressEarly(release: string): boolean {
  const { major, minor, patch } = parseVersion(release) ?? { major: 0, minor: 0, patch: 0 };
  return major === 3 && (minor < 4 || (minor === 4 && patch < 31) || (minor === 5 && patch < 13));
}

export function entryOf(kv: KeyValue): Entry {
  const { keyBytes: key, valueBytes: value, createRevision, modRevision, version, lease } = kv;
  return { key, value, createRevision, modRevision, version, lease };
}

/**
 * Converts a span to a client selector. A single key is read without a range end, which is cheaper and needs no stream.
 */
function selectorOf(span: KeySpan): KeySelector {
  return span.to !== undefined && equalBytes(span.to, keyAfter(span.from)) ? span.from : span;
}

export function userOf({ auth, tls }: ClusterSourceOptions): string | undefined {
  if (auth !== undefined) return auth.username;
  const [certificate] = [tls?.cert].flat();
  return certificate === undefined ? undefined : /^CN=(.*)$/m.exec(new X509Certificate(certificate).subject)?.[1];
}
