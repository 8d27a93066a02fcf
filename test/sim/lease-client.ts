/**
 * A client that grants a lease, attaches a key, renews the lease for a while and then lets it expire. The key must
 * exist while the lease is renewed within its TTL, and must disappear afterwards. The latter is checked once the
 * cluster has recovered.
 */
import { latin1Bytes, utf8 } from "../../src/base/bytes.ts";
import { LeaseGrantRequest, LeaseRevokeRequest, PutRequest, TxnRequest } from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import type { ClientWorld } from "./kv-client.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";

/** The maximum fraction by which a member's clock runs fast. */
export const DRIFT_MAX = 0.02;

interface HeldLease {
  readonly id: bigint;
  readonly key: string;
  readonly ttlMs: number;
  /** The simulated time at which the last acknowledged renewal began. */
  renewedMs: number;
  /** The simulated time until which the lease lives, according to a LeaseTimeToLive response. */
  toldMs: number;
  attached: boolean;
  givenUp: boolean;
  /** Whether its client has revoked the lease. */
  isRevoked: boolean;
}

export class LeaseClient {
  readonly #name: string;
  readonly #shared: ClientWorld;
  readonly #random: SeededRandom;
  readonly #leases: Map<string, HeldLease>;
  #count: number;
  #stopped: boolean;
  renewals: number;
  expired: number;

  constructor(name: string, shared: ClientWorld, random: SeededRandom) {
    this.#name = name;
    this.#shared = shared;
    this.#random = random;
    this.#leases = new Map();
    this.#count = 0;
    this.#stopped = false;
    this.renewals = 0;
    this.expired = 0;
  }

  start(): void {
    this.#grant();
  }

  stop(): void {
    this.#stopped = true;
    for (const lease of this.#leases.values()) lease.givenUp = true;
  }

  /** The keys that must exist as long as their leases do. */
  get held(): string[] {
    return [...this.#leases.values()].filter(({ attached }) => attached).map(({ key }) => key);
  }

  /** A key was deleted. */
  deleted(key: string, atMs: number): void {
    const lease = this.#leases.get(key);
    if (lease === undefined) return;
    this.#leases.delete(key);
    this.expired++;
    if (lease.isRevoked) return;
    const earliestMs = Math.max(lease.renewedMs + lease.ttlMs * (1 - DRIFT_MAX), lease.toldMs);
    this.#shared.findings.check(
      atMs >= earliestMs - this.#shared.leaseSlackMs,
      () =>
        `${this.#name}: lease of ${key} ended at ${atMs.toFixed(0)} ms; renewed at ${lease.renewedMs.toFixed(0)} for ${lease.ttlMs} ms, and said to live until ${lease.toldMs.toFixed(0)}`,
    );
  }

  /** Calls LeaseTimeToLive. */
  #ask(lease: HeldLease, { process, running }: SimulatedNode): void {
    const { world, findings } = this.#shared;
    const sentMs = world.now();
    running!.leases.timeToLive({ id: lease.id, keys: false }).then(({ ttl, grantedTTL }) => {
      if (!process.alive || !this.#leases.has(lease.key)) return;
      // A new leader adds up to two election timeouts.
      findings.check(
        grantedTTL * 1000 === lease.ttlMs && ttl <= grantedTTL + Math.ceil(Math.max(...this.#shared.electionsMs) / 500),
        () => `${this.#name}: lease of ${lease.key} has ${ttl} of ${grantedTTL} s; it was granted ${lease.ttlMs} ms`,
      );
      lease.toldMs = Math.max(lease.toldMs, sentMs + ttl * 1000 * (1 - DRIFT_MAX));
    }, ignore);
  }

  /** Revokes the lease. Once that is acknowledged, its keys must be gone. */
  #revoke(lease: HeldLease, { process, running }: SimulatedNode): void {
    lease.isRevoked = true;
    const { attached } = lease;
    const request = LeaseRevokeRequest.encode({ id: lease.id });
    running!.member.proposer.request(RequestField.LeaseRevoke, request).then(() => {
      this.#shared.findings.check(
        !(process.alive && attached && this.#leases.has(lease.key)),
        () => `${this.#name}: ${lease.key} is there though its lease was revoked`,
      );
    }, ignore);
  }

  #member(): SimulatedNode | undefined {
    const nodes = this.#shared.nodes().filter((node) => node.alive && !node.process.stopped);
    return nodes.length === 0 ? undefined : nodes[this.#random.integer(nodes.length)]!;
  }

  #grant(): void {
    if (this.#stopped) return;
    const { world } = this.#shared;
    const node = this.#member();
    if (node === undefined) {
      world.setTimer(500, () => this.#grant());
      return;
    }
    const { member } = node.running!;
    const number = this.#count++;
    const id = BigInt(this.#random.u32()) * 65536n + BigInt(number + 1);
    const ttl = 3 + this.#random.integer(4);
    const lease: HeldLease = {
      id,
      key: `lease/${this.#name}/${number}`,
      ttlMs: ttl * 1000,
      renewedMs: world.now(),
      toldMs: 0,
      attached: false,
      givenUp: false,
      isRevoked: false,
    };
    const again = (): void => {
      world.setTimer(500 + this.#random.integer(3000), () => this.#grant());
    };
    member.proposer.request(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id, ttl })).then(() => {
      this.#leases.set(lease.key, lease);
      // Several keys, so that revoking the lease may take several event-loop iterations.
      const success = [`${lease.key}/b`, lease.key, `${lease.key}/a`].map((key) => ({
        requestPut: PutRequest.create({ key: latin1Bytes(key), value: utf8("held"), lease: id }),
      }));
      member.proposer.request(RequestField.Txn, TxnRequest.encode({ success })).then(
        () => {
          lease.attached = true;
        },
        () => undefined,
      );
      this.#renew(lease, 2 + this.#random.integer(12));
    }, ignore);
    again();
  }

  #renew(lease: HeldLease, times: number): void {
    this.#shared.world.setTimer(lease.ttlMs / 4, () => {
      if (this.#stopped || lease.givenUp || !this.#leases.has(lease.key)) return;
      const node = this.#member();
      if (node !== undefined && this.#random.chance(0.4)) this.#ask(lease, node);
      if (times === 0) {
        if (node !== undefined && this.#random.chance(0.3)) this.#revoke(lease, node);
        return;
      }
      const sentMs = this.#shared.world.now();
      if (node !== undefined) {
        const { process } = node;
        node.running!.leases.renew(lease.id, undefined).then((ttlSeconds) => {
          if (!process.alive || ttlSeconds <= 0 || !this.#leases.has(lease.key)) return;
          this.renewals++;
          lease.renewedMs = Math.max(lease.renewedMs, sentMs);
        }, ignore);
      }
      this.#renew(lease, times - 1);
    });
  }
}

/** Ignores a failed call: without a response, nothing is known or expected. */
function ignore(): void {}
