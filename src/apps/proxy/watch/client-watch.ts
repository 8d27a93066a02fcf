/**
 * One client's watch. It receives every response of the cluster watch that it shares with other clients, and forwards
 * the part that its client wants: revisions from `nextRevision` on, without filtered event types, and with previous
 * values only if requested.
 */
import { ownBytes } from "../../../base/bytes.ts";
import type { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { type Event, EventType } from "../../../base/proto/generated/kv.ts";
import {
  FilterType,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchResponse,
} from "../../../base/proto/generated/rpc.ts";
import { errorOfText } from "../../../client/errors.ts";

/** The stream of the client that created the watch. */
export interface ClientStream {
  /** Sends one message, given in parts. The parts must not be modified afterwards. */
  send(...parts: Uint8Array[]): void;
  /** Called once the create response, successful or not, has been sent to the client. */
  onCreated(): void;
  /** Called once the cluster has canceled the watch and the client has been notified. */
  onEnded(watch: ClientWatch, isCompacted: boolean): void;
  /** Closes the stream with this status. */
  fail(status: { readonly code: GrpcCode; readonly message: string }): void;
}

export interface ClientWatchOptions {
  /** The watch ID that the client sees. */
  readonly id: number;
  readonly request: WatchCreateRequest;
  readonly token: string;
  readonly requireLeader: boolean;
  readonly stream: ClientStream;
}

/** A watch response from the cluster. It caches its encoded events, so that all receivers share the same bytes. */
export class SharedResponse {
  readonly response: WatchResponse;
  #all: Uint8Array | undefined;
  #withoutPrevious: Uint8Array | undefined;

  constructor(response: WatchResponse) {
    this.response = response;
  }

  /** Returns all events, encoded with or without their previous values. */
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
  /**
   * The first revision that the client has not seen. For a watch without a start revision, it is 0 until the cluster
   * reports its current revision.
   */
  nextRevision: number;
  /** The header of the last response sent to the client. */
  lastHeader: ResponseHeader | undefined;
  #isCreated = false;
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
    this.#wantsProgress = request.progressNotify;
    this.#wantsPrevious = request.prevKv;
    this.#noPut = request.filters.includes(FilterType.NOPUT);
    this.#noDelete = request.filters.includes(FilterType.NODELETE);
  }

  /**
   * True if this watch can continue although the shared cluster watch was canceled. That is so if the cause is a
   * compaction at or below this watch's next revision.
   */
  survives({ response: { compactRevision, cancelReason } }: SharedResponse): boolean {
    // A compaction has no reason. With one, the cluster's revision went back (upstream-watches.ts).
    return compactRevision !== 0 && cancelReason === "" && this.nextRevision >= compactRevision;
  }

  /**
   * True if the cluster rejected the token of an established watch. That happens after a member restarts, if the
   * token was signed before users or roles changed, or if there is no token and authentication has been enabled.
   */
  needsNewToken({ response }: SharedResponse): boolean {
    const { canceled, cancelReason } = response;
    if (!canceled || !this.#isCreated) return false;
    const { kind } = errorOfText(cancelReason);
    return kind === "InvalidAuthToken" || kind === "AuthOldRevision" || kind === "UserEmpty";
  }

  /**
   * Sends the create response for a watch that joined an already running cluster watch. A watch that starts beyond the
   * store's last known revision is told that revision, so that its client can notice a rollback.
   */
  announce(storeRevision: number): void {
    if (this.#isCreated) return;
    this.#isCreated = true;
    const revision = this.nextRevision > storeRevision + 1 ? storeRevision : this.nextRevision;
    const header = { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 };
    this.stream.send(WatchResponse.encode({ header, watchId: this.id, created: true }));
    this.stream.onCreated();
  }

  send(shared: SharedResponse): void {
    const { response } = shared;
    const { header, created, canceled, compactRevision, cancelReason, events } = response;
    if (this.survives(shared) || this.needsNewToken(shared)) return;
    // A watch that moved to a new cluster watch sees `created` again. Do not forward it, because the client would take
    // it as the response to another create request.
    const isNew = created && !this.#isCreated;
    if (created && !canceled) {
      if (!isNew) return;
      this.#isCreated = true;
    }
    const revision = header?.revision ?? 0;
    const isProgress = events.length === 0 && !created && !canceled && compactRevision === 0 && revision !== 0;
    // Drop progress that is older than this watch's position. The shared watch may lag, and clients resume after the
    // last revision that they were sent.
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
    // Revisions are ascending, so if the first event is new, all are.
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
