/**
 * What this proxy owns keys with: a lease that is kept alive, and a watch of all leasing keys, which tells it when
 * somebody wants one. When either is lost nothing is owned any more, and a new session begins.
 *
 * As in etcd, a lease without a renewal for all its time counts as lost. A cluster that comes back from a snapshot has
 * the lease still, but neither the later leasing keys nor the later values, and the watch waits at a revision that has
 * yet to come. Once writes have passed that revision, nothing tells such a cluster from one that was only away. So a
 * session also ends when its watch begins again; while the cluster is away, reads from memory go on.
 */
import { latin1, prefixRangeEnd, utf8Text } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import type { Lease } from "../../client/lease/lease.ts";
import { type Clock, sleep } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import { EventType } from "../../proto/generated/kv.ts";
import type { KeyNamespace } from "../kv/key-namespace.ts";
import { statusOf } from "../upstream.ts";
import type { StartWatch } from "../watch/watch-broadcast.ts";

export interface LeasingSessionOptions {
  readonly client: EtcdClient;
  readonly start: StartWatch;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Of the leasing keys. */
  readonly leasing: KeyNamespace;
  readonly ttlSeconds: number;
}

export interface LeasingEvents {
  /** Somebody wants the key that we own (latin1), as of this revision. */
  onRevoked(key: string, revision: number): void;
  /** The leasing key was deleted at this revision. */
  onReleased(key: string, revision: number): void;
  /** The lease was renewed, as it is three times in its TTL. */
  onRenewed(): void;
  /** Nothing is owned any more. */
  onLost(): void;
}

/** The value of a leasing key that its owner is to give up. */
export const REVOKE = "REVOKE";

const SESSION_RETRY_MS = 1000;
const REQUEST_RETRY_MS = 100;
/** What a cluster with authentication answers the proxy's own requests. */
const FORBIDDEN: readonly GrpcCode[] = [GrpcCode.InvalidArgument, GrpcCode.PermissionDenied, GrpcCode.Unauthenticated];

export class LeasingSession {
  readonly #options: LeasingSessionOptions;
  readonly #events: LeasingEvents;
  #lease: Lease | undefined;
  #watching: boolean;
  #end: ((error: Error) => void) | undefined;

  constructor(options: LeasingSessionOptions, events: LeasingEvents) {
    this.#options = options;
    this.#events = events;
    this.#lease = undefined;
    this.#watching = false;
    this.#end = undefined;
  }

  /** The lease to own keys with; undefined while nothing may be taken from memory. */
  get leaseId(): bigint | undefined {
    return this.#watching && this.#lease?.isCertain === true ? this.#lease.id : undefined;
  }

  /** Resolves when the client is closed. */
  async run(): Promise<void> {
    const { client, clock, logger } = this.#options;
    while (!client.isClosed) {
      try {
        await this.#runOnce();
      } catch (error) {
        if (client.isClosed) return;
        logger.warn("leasing session failed", { error: reasonOf(error) });
      }
      const lease = this.#lease;
      this.#end = undefined;
      this.#watching = false;
      this.#lease = undefined;
      this.#events.onLost();
      // A new leader gives it all its time again, and writes of its keys would wait that long.
      if (lease !== undefined && !lease.isEnded) await this.insist(() => lease.revoke());
      if (client.isClosed) return;
      await sleep(clock, SESSION_RETRY_MS);
    }
  }

  /** Ends the present session; the next one follows. */
  end(reason: string): void {
    this.#end?.(new Error(reason));
  }

  /**
   * Repeats a request that frees leasing keys, until it succeeds, is forbidden, or the session ends: the lease may
   * outlive an outage. Never rejects.
   */
  async insist(request: () => Promise<unknown>): Promise<void> {
    const { client, clock } = this.#options;
    const lease = this.#lease;
    while (!client.isClosed && this.#lease === lease) {
      try {
        await request();
        return;
      } catch (error) {
        await sleep(clock, REQUEST_RETRY_MS);
        if (FORBIDDEN.includes(statusOf(error).code)) return;
      }
    }
  }

  /** Resolves, or rejects with the reason, when the session is over. */
  async #runOnce(): Promise<void> {
    const { client, start, leasing, ttlSeconds } = this.#options;
    const lease = await client.lease(ttlSeconds);
    this.#lease = lease;
    lease.on("renewed", () => this.#events.onRenewed());
    await new Promise<void>((resolve, reject) => {
      const { bytes: prefix } = leasing;
      const watch = start(
        // On a member that is cut off from the others nobody would be heard: the watch moves to another one, or the
        // session ends.
        { key: prefix, rangeEnd: prefixRangeEnd(prefix), startRevision: 0, token: "", requireLeader: true },
        {
          onResponse: (response) => {
            if (response.canceled) end(new Error(response.cancelReason || "the watch of leasing keys was canceled"));
            else if (response.created) this.#watching = true;
            else for (const { type, kv } of response.events) if (kv !== undefined) this.#hear(type, kv, lease.id);
          },
          onResumed: () => end(new Error("the watch of leasing keys was interrupted")),
          onRefused: ({ message }) => end(new Error(message)),
        },
      );
      const end = (error: Error | undefined): void => {
        watch.cancel();
        if (error === undefined) resolve();
        else reject(error);
      };
      this.#end = end;
      lease.once("lost", (error) => end(error));
      lease.once("uncertain", () => end(new Error("the lease was not renewed in time")));
    });
  }

  #hear(
    type: EventType,
    kv: { readonly key: Uint8Array; readonly value: Uint8Array; readonly lease: bigint; readonly modRevision: number },
    ownLease: bigint,
  ): void {
    const key = latin1(this.#options.leasing.strip(kv.key));
    if (type === EventType.DELETE) this.#events.onReleased(key, kv.modRevision);
    else if (utf8Text(kv.value) === REVOKE && kv.lease === ownLease) this.#events.onRevoked(key, kv.modRevision);
  }
}
