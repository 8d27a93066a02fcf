import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { LeaseGrantRequest, LeaseRevokeRequest } from "../../../base/proto/generated/rpc.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { StateType } from "../../raft/state-type.ts";
import { EntryType } from "../../raft/types.ts";
import { encodeRaftRequest, RequestField } from "../../state/apply/raft-request.ts";
import { LeaseClock } from "../../state/lease/lease-clock.ts";
import { Features } from "../features.ts";
import type { MemberHost } from "../member-host.ts";
import type { PendingRequest } from "../raft/pending-requests.ts";
import { LeaseExpiry, PendingRegrants } from "./lease-expiry.ts";

interface Parts {
  readonly expiry: LeaseExpiry;
  /** The leases that the lessor reports as expired at the next tick. */
  expired: bigint[];
  /** The lease IDs that were granted again after they expired. */
  readonly renewed: Set<bigint>;
  readonly revoked: number[];
  /** The member's Raft term and state, and whether a quorum confirms its leadership. */
  readonly role: { term: number; raftState: StateType; isConfirmed: boolean };
  readonly pending: PendingRequest[];
}

function leader(): Parts {
  const revoked: number[] = [];
  const pending: PendingRequest[] = [];
  const renewed = new Set<bigint>();
  const lookup = (id: bigint): unknown => ({ expired: () => !renewed.has(id) });
  const role: Parts["role"] = { term: 1, raftState: StateType.StateLeader, isConfirmed: true };
  const member = {
    features: new Features(SILENT_LOGGER),
    isLeader: true,
    clock: { now: () => 0 },
    leaseClock: new LeaseClock(),
    node: {
      basicStatus: () => ({ hardState: role, softState: role }),
      entriesAfter: () => [],
    },
    state: {
      lessor: { tick: () => parts.expired, lookup, checkpoints: { due: () => [] } },
      auth: { rootInfo: () => undefined },
    },
    leadership: { confirm: async () => role.isConfirmed },
    memberId: 1n,
    logger: SILENT_LOGGER,
    metrics: { leasesExpired: 0 },
    proposer: {
      propose(_field: number, request: Uint8Array, _who: undefined, each: PendingRequest) {
        revoked.push(Number(LeaseRevokeRequest.decode(request).id));
        pending.push(each);
      },
    },
  };
  const parts = {
    expiry: new LeaseExpiry(member as unknown as MemberHost),
    expired: [],
    renewed,
    revoked,
    role,
    pending,
  };
  return parts;
}

test("leases that expire while many others are being revoked are revoked too, 16 at a time per tick", async () => {
  const parts = leader();
  const { expiry, revoked, pending } = parts;
  parts.expired = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));
  expiry.tick();
  await turn();
  assert.equal(revoked.length, 16);
  parts.expired = [100n];
  expiry.tick();
  await turn();
  assert.deepEqual(revoked.slice(16), [100]);
  for (const each of pending.splice(0)) each.settle(undefined as never, undefined);
  assert.equal(new Set(revoked).size, 21);
});

test("a lease that is revoked and granted again while its expiry is queued survives", async () => {
  const parts = leader();
  parts.expired = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));
  parts.expiry.tick();
  await turn();
  for (const id of [1n, 3n]) parts.renewed.add(id);
  for (const each of parts.pending.splice(0)) each.settle(undefined as never, undefined);
  assert.deepEqual(parts.revoked.slice(16), [4, 2]);
});

test("nothing is revoked by a leader that has stepped down, is not confirmed by a quorum, or is in a later term", async () => {
  for (const [before, meanwhile] of [
    [{ raftState: StateType.StateFollower }, {}],
    [{ isConfirmed: false }, {}],
    [{}, { term: 3 }],
  ]) {
    const parts = leader();
    parts.expired = [1n];
    Object.assign(parts.role, before);
    parts.expiry.tick();
    Object.assign(parts.role, meanwhile);
    await turn();
    assert.deepEqual(parts.revoked, [], JSON.stringify([before, meanwhile]));
  }
});

test("a revocation that is still queued at the end of its term is abandoned", async () => {
  const parts = leader();
  parts.expired = [1n];
  parts.expiry.tick();
  await turn();
  assert.equal(parts.pending[0]!.abandoned, false);
  parts.role.term++;
  assert.equal(parts.pending[0]!.abandoned, true);
});

const revoke = (id: bigint) => encodeRaftRequest(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id }), 1n);
const grant = (id: bigint) => encodeRaftRequest(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id }), 1n);

test("PendingRegrants reports a grant only after an unapplied revocation request, and reads each entry once", () => {
  const log = [revoke(1n), grant(1n), grant(2n), revoke(3n), grant(3n), revoke(4n), grant(4n)].map((data, i) => ({
    index: i + 1,
    type: i === 3 ? EntryType.EntryConfChange : EntryType.EntryNormal,
    data,
  }));
  let read = 0;
  const entriesAfter = (index: number) => {
    read += log.length - index;
    return log.slice(index);
  };
  const regrants = new PendingRegrants({ entriesAfter } as unknown as RawNode);
  assert.deepEqual(
    [1n, 2n, 3n, 4n].map((id) => regrants.indexOf(id, 1)),
    [undefined, undefined, undefined, 7],
  );
  assert.equal(read, 6);
});
