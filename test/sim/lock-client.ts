/**
 * A client that acquires locks and wins elections through any member, and keeps its lease for a random time. It is a
 * violation if two clients hold the same lock, or if one still waits after all others have left.
 */
import { utf8 } from "../../src/base/bytes.ts";
import {
  CampaignRequest,
  CampaignResponse,
  LeaderKey,
  ResignRequest,
} from "../../src/base/proto/generated/election.ts";
import { LockRequest, LockResponse, UnlockRequest } from "../../src/base/proto/generated/lock.ts";
import { LeaseGrantRequest } from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { ignore } from "./harm-tools.ts";
import type { ClientWorld } from "./kv-client.ts";
import { DRIFT_MAX } from "./lease-client.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";
import { SlowCall } from "./slow-call.ts";

/**
 * A response may already be in flight when its member learns that the caller's lease has expired. This is the allowance
 * for that.
 */
const ANSWER_MS = 500;

interface Kind {
  readonly name: string;
  readonly path: string;
  readonly request: (name: Uint8Array, lease: bigint) => Uint8Array;
  /** Builds the release request from the response. */
  readonly release: (answer: Uint8Array) => readonly [path: string, request: Uint8Array];
}

const KINDS: readonly Kind[] = [
  {
    name: "lock",
    path: "/v3lockpb.Lock/Lock",
    request: (name, lease) => LockRequest.encode({ name, lease }),
    release: (answer) => ["/v3lockpb.Lock/Unlock", UnlockRequest.encode({ key: LockResponse.decode(answer).key })],
  },
  {
    name: "election",
    path: "/v3electionpb.Election/Campaign",
    request: (name, lease) => CampaignRequest.encode({ name, lease, value: name }),
    release: (answer) => [
      "/v3electionpb.Election/Resign",
      ResignRequest.encode({ leader: LeaderKey.create(CampaignResponse.decode(answer).leader) }),
    ],
  },
];

interface Session {
  readonly lease: bigint;
  readonly ttlMs: number;
  /** When the last acknowledged renewal began. */
  renewedMs: number;
  /** The session has released its lock, or is about to. */
  isOver: boolean;
}

export class LockClients {
  readonly #shared: ClientWorld;
  readonly #random: SeededRandom;
  /** The last holder of each lock and election. */
  readonly #holders: Map<Kind, Session>;
  #stopped: boolean;
  /** Calls that wait for their turn. */
  waiting: number;
  /** How often a lock or election was acquired. */
  held: number;

  constructor(shared: ClientWorld, random: SeededRandom) {
    this.#shared = shared;
    this.#random = random;
    this.#holders = new Map();
    this.#stopped = false;
    this.waiting = 0;
    this.held = 0;
  }

  start(clients: number): void {
    for (let i = 0; i < clients; i++) void this.#live();
  }

  stop(): void {
    this.#stopped = true;
  }

  async #live(): Promise<void> {
    const { world } = this.#shared;
    while (!this.#stopped) {
      await this.#pause(500);
      const lease = BigInt(1 + this.#random.u32());
      const ttl = 2 + this.#random.integer(2);
      const session: Session = { lease, ttlMs: ttl * 1000, renewedMs: world.now(), isOver: false };
      const grant = LeaseGrantRequest.encode({ id: lease, ttl });
      this.#member()?.running?.member.proposer.request(RequestField.LeaseGrant, grant).catch(ignore);
      await this.#pause(200);
      this.#renew(session);
      await this.#hold(session, KINDS[this.#random.integer(KINDS.length)]!);
      session.isOver = true;
    }
  }

  async #hold(session: Session, kind: Kind): Promise<void> {
    const { world, findings, revisions } = this.#shared;
    const place = `${kind.name}/${session.lease.toString(16)}`;
    const answer = await this.#call(kind.path, kind.request(utf8(kind.name), session.lease), (knownRevision) => {
      if ((revisions.goneAt(place) ?? 0) > knownRevision) return;
      const other = this.#holders.get(kind);
      const lostMs = other === undefined ? 0 : other.renewedMs + other.ttlMs * (1 - DRIFT_MAX);
      findings.check(
        other === undefined || other.isOver || world.now() >= lostMs - this.#shared.leaseSlackMs,
        () => `${kind.name} is held by ${session.lease}, and by ${other!.lease} until ${lostMs.toFixed(0)} ms`,
      );
      this.#holders.set(kind, session);
      this.held++;
    });
    if (answer === undefined) return;
    await this.#pause(this.#random.chance(0.2) ? 4000 : 400);
    session.isOver = true;
    // Otherwise the lock is released when its lease expires.
    if (this.#random.chance(0.7)) await this.#call(...kind.release(answer), () => undefined);
  }

  #member(): SimulatedNode | undefined {
    const nodes = this.#shared.nodes().filter((node) => node.alive && !node.process.stopped);
    return nodes[this.#random.integer(Math.max(1, nodes.length))];
  }

  #pause(maxMs: number): Promise<void> {
    return new Promise((resolve) => this.#shared.world.setTimer(this.#random.integer(maxMs), resolve));
  }

  #renew(session: Session): void {
    const { world } = this.#shared;
    // Some clients stop renewing while they wait for or hold a lock.
    if (this.#stopped || session.isOver || this.#random.chance(0.05)) return;
    const node = this.#member();
    const sentMs = world.now();
    node?.running?.leases.renew(session.lease, undefined).then((ttlSeconds) => {
      if (node.process.alive && ttlSeconds > 0) session.renewedMs = Math.max(session.renewedMs, sentMs);
    }, ignore);
    world.setTimer(session.ttlMs / 4, () => this.#renew(session));
  }

  /**
   * Resolves to the response, or to undefined after an error, a crash of the member or a timeout. `answered` receives
   * the revision that the member had {@link ANSWER_MS} earlier.
   */
  #call(path: string, request: Uint8Array, answered: (knownRevision: number) => void): Promise<Uint8Array | undefined> {
    const node = this.#member();
    if (node === undefined) return Promise.resolve(undefined);
    const { running, process, calls } = node;
    const { world } = this.#shared;
    const patienceMs = this.#random.chance(0.3) ? this.#random.integer(5000) : Number.POSITIVE_INFINITY;
    const endMs = world.now() + patienceMs;
    const seen: { atMs: number; revision: number }[] = [];
    this.waiting++;
    return new Promise((resolve) => {
      let isOpen = true;
      const end = (answer: Uint8Array | undefined): void => {
        if (!isOpen) return;
        isOpen = false;
        this.waiting--;
        calls.delete(hangUp);
        resolve(answer);
      };
      const call = new SlowCall({
        clock: process,
        random: this.#random,
        settle: (error) => {
          const known = seen.findLast(({ atMs }) => atMs <= world.now() - ANSWER_MS);
          if (error === undefined && process.alive) answered(known?.revision ?? 0);
          end(error === undefined && process.alive ? call.messages[0] : undefined);
        },
      });
      const hangUp = (): void => {
        call.cancel();
        end(undefined);
      };
      calls.add(hangUp);
      const watchOver = (): void => {
        if (!isOpen) return;
        seen.push({ atMs: world.now(), revision: running!.member.state.store.revision });
        if (!process.alive || node.running !== running || node.end !== undefined) end(undefined);
        else if (world.now() >= endMs) hangUp();
        else world.setTimer(100, watchOver);
      };
      watchOver();
      const method = running!.methods.get(path)!;
      if (method.kind === "unary") method.handle(call, request);
    });
  }
}
