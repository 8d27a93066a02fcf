/**
 * One watch of a client. It hears every response of the watch at the cluster that it shares with others, and passes on
 * what it asked for and has not had: revisions from `nextRevision` on, without filtered kinds, with previous values
 * only when it wants them.
 */
import { ownBytes } from "../../base/bytes.ts";
import type { GrpcCode } from "../../base/errors/grpc-code.ts";
import { errorOfText } from "../../client/errors.ts";
import { type Event, EventType } from "../../proto/generated/kv.ts";
import { FilterType, type ResponseHeader, type WatchCreateRequest, WatchResponse } from "../../proto/generated/rpc.ts";

/** The stream of the client that asked for the watch. */
export interface ClientStream {
  /** One message in parts, which stay as they are. */
  send(...parts: Uint8Array[]): void;
  /** The client has the answer to its request for the watch: a confirmation or a refusal. */
  onCreated(): void;
  /** The cluster has ended the watch, and the client knows. */
  onEnded(watch: ClientWatch, isCompacted: boolean): void;
  /** Ends the stream with this. */
  fail(status: { readonly code: GrpcCode; readonly message: string }): void;
}

export interface ClientWatchOptions {
  /** As told to the client. */
  readonly id: number;
  readonly request: WatchCreateRequest;
  readonly token: string;
  readonly requireLeader: boolean;
  readonly stream: ClientStream;
}

/** A response of the cluster with the bytes of its events, which most of the watches share. */
export class SharedResponse {
  readonly response: WatchResponse;
  /** Of the client for whom the cluster was asked. */
  readonly token: string;
  #all: Uint8Array | undefined;
  #withoutPrevious: Uint8Array | undefined;

  constructor(response: WatchResponse, token: string) {
    this.response = response;
    this.token = token;
    this.#all = undefined;
    this.#withoutPrevious = undefined;
  }

  /** All events, encoded. */
  events(withPrevious: boolean): Uint8Array {
    const { events } = this.response;
    if (withPrevious) {
      this.#all ??= encodedEvents(events, true);
      return this.#all;
    }
    this.#withoutPrevious ??= encodedEvents(events, false);
    return this.#withoutPrevious;
  }
}

export class ClientWatch {
  readonly id: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly token: string;
  readonly requireLeader: boolean;
  readonly stream: ClientStream;
  /** The first revision that the client has not seen; 0 before the cluster has said from where "now" counts. */
  nextRevision: number;
  /** Of the last response that was sent. */
  lastHeader: ResponseHeader | undefined;
  #isCreated: boolean;
  readonly #wantsProgress: boolean;
  readonly #wantsPrevious: boolean;
  readonly #noPut: boolean;
  readonly #noDelete: boolean;

  constructor({ id, request, token, requireLeader, stream }: ClientWatchOptions) {
    this.id = id;
    this.key = request.key;
    this.rangeEnd = request.rangeEnd;
    this.token = token;
    this.requireLeader = requireLeader;
    this.stream = stream;
    this.nextRevision = request.startRevision;
    this.lastHeader = undefined;
    this.#isCreated = false;
    this.#wantsProgress = request.progressNotify;
    this.#wantsPrevious = request.prevKv;
    this.#noPut = request.filters.includes(FilterType.NOPUT);
    this.#noDelete = request.filters.includes(FilterType.NODELETE);
  }

  /**
   * What ended the watch at the cluster does not concern it: a compaction that leaves enough, or a refusal of somebody
   * else.
   */
  survives({ response, token }: SharedResponse): boolean {
    const { canceled, compactRevision } = response;
    return compactRevision === 0 ? canceled && token !== this.token : this.nextRevision >= compactRevision;
  }

  /**
   * The cluster no longer takes the token of a client that watches already: a member has restarted, or it was signed
   * before users or roles changed.
   */
  needsNewToken({ response }: SharedResponse): boolean {
    const { canceled, cancelReason } = response;
    if (!canceled || !this.#isCreated) return false;
    const { kind } = errorOfText(cancelReason);
    return kind === "InvalidAuthToken" || kind === "AuthOldRevision";
  }

  /** Tells the client that it exists, of a watch at the cluster that began earlier. */
  announce(): void {
    if (this.#isCreated) return;
    this.#isCreated = true;
    const header = { clusterId: 0n, memberId: 0n, revision: this.nextRevision, raftTerm: 0 };
    this.stream.send(WatchResponse.encode({ header, watchId: this.id, created: true }));
    this.stream.onCreated();
  }

  send(shared: SharedResponse): void {
    const { response } = shared;
    const { header, created, canceled, compactRevision, cancelReason, events } = response;
    if (this.survives(shared) || this.needsNewToken(shared)) return;
    // One that had to leave a watch at the cluster hears this of the next one again. Its client knows, and would look
    // for another watch that is new.
    const isNew = created && !this.#isCreated;
    if (created && !canceled) {
      if (!isNew) return;
      this.#isCreated = true;
    }
    const revision = header?.revision ?? 0;
    const isProgress = events.length === 0 && !created && !canceled && compactRevision === 0 && revision !== 0;
    // The shared watch may be behind this one, and clients resume after the revision that they were told last.
    if (isProgress && (!this.#wantsProgress || revision + 1 < this.nextRevision)) return;
    if (events.length > 0 && this.nextRevision > revision) return;
    if (this.nextRevision === 0) this.nextRevision = revision + 1;
    const body = this.#eventBytes(shared);
    if (events.length > 0) {
      const last = events.at(-1)!.kv?.modRevision ?? 0;
      this.nextRevision = Math.max(this.nextRevision, last + 1);
    }
    if (!isProgress && !created && !canceled && compactRevision === 0 && body.length === 0) return;
    this.lastHeader = header;
    const head = { header, watchId: this.id, created: isNew, canceled, compactRevision, cancelReason };
    this.stream.send(WatchResponse.encode(head), body);
    if (isNew) this.stream.onCreated();
  }

  #eventBytes(shared: SharedResponse): Uint8Array {
    const { events } = shared.response;
    const isNew = ({ kv }: Event): boolean => (kv?.modRevision ?? 0) >= this.nextRevision;
    const filters = this.#noPut || this.#noDelete;
    // Revisions ascend: when the first one is new all are.
    if (!filters && (events.length === 0 || isNew(events[0]!))) return shared.events(this.#wantsPrevious);
    const wanted = events.filter(
      (event) => isNew(event) && !(event.type === EventType.PUT ? this.#noPut : this.#noDelete),
    );
    return encodedEvents(wanted, this.#wantsPrevious);
  }
}

/**
 * Encodes the events of a WatchResponse without its other fields. Protobuf messages can be concatenated and `events` is
 * the last field, so the other fields followed by these bytes form a whole response. The bytes are copied out of the
 * encoder's slab because they may wait for a slow client.
 */
export function encodedEvents(events: readonly Event[], withPrevious: boolean): Uint8Array {
  const wanted = withPrevious ? events : events.map(({ type, kv }) => ({ type, kv }));
  return ownBytes(WatchResponse.encode({ events: wanted }));
}
