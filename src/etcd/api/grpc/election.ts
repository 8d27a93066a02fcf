/**
 * The v3electionpb.Election service: Campaign, Proclaim, Leader, Observe and Resign (etcd
 * server/etcdserver/api/v3election and client/v3/concurrency/election.go). Each candidate has a key `name/<lease hex>`.
 * The oldest key under `name/` is the leader, and its value is the proclaimed value.
 */
import { equalBytes, prefixRangeEnd } from "../../../base/bytes.ts";
import { type EtcdError, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { NO_MEMORY } from "../../../base/errors/memory-refusal.ts";
import {
  type CampaignRequest,
  CampaignResponse,
  ElectionService,
  LeaderKey,
  LeaderRequest,
  LeaderResponse,
  ProclaimResponse,
  ResignResponse,
} from "../../../base/proto/generated/election.ts";
import type { KeyValue } from "../../../base/proto/generated/kv.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  RangeRequest,
  RequestOp,
  ResponseHeader,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { type CallGate, logInAgain, wireError } from "./call-gate.ts";
import { CallerKv } from "./caller-kv.ts";
import { DrainSignal } from "./drain-signal.ts";
import {
  firstKv,
  oldestUnder,
  putOp,
  rangeOp,
  WaitScope,
  waitDeletes,
  waiterKey,
  waiterPrefix,
  watchOfKey,
} from "./key-wait.ts";
import type { LocalKv, LocalWatch, LocalWatchRange } from "./local-kv.ts";
import { isStopped, localError, localMethod } from "./local-method.ts";
import { LockWaiters } from "./lock-waiters.ts";
import { malformedMessage } from "./malformed-message.ts";
import { copied, decoded } from "./received-message.ts";

/** Identifies a candidate by its key, the key's create revision and its lease. */
interface Candidate {
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly lease: bigint;
}

export function electionMethods(gate: CallGate, kv: LocalKv): Map<string, GrpcMethod> {
  const services = { gate, kv };
  const waiters = new LockWaiters();
  return new Map<string, GrpcMethod>([
    localMethod(services, ElectionService.campaign, (request, caller, call) =>
      campaign(request, caller, call, waiters),
    ),
    localMethod(services, ElectionService.proclaim, async ({ leader, value }, caller) => {
      const candidate = await candidateOf(caller, leader);
      return ProclaimResponse.create({ header: await proclaim(caller, candidate, value) });
    }),
    localMethod(services, ElectionService.leader, async ({ name }, caller) => {
      const { header, kvs } = await caller.range(oldestUnder(waiterPrefix(name)));
      if (kvs.length === 0) throw etcdError("ElectionNoLeader");
      return LeaderResponse.create({ header, kv: kvs[0] });
    }),
    localMethod(services, ElectionService.resign, async ({ leader }, caller) => {
      const candidate = await candidateOf(caller, leader);
      return ResignResponse.create({ header: await resign(caller, candidate) });
    }),
    [ElectionService.observe.path, { kind: "stream", open: (call) => openObserve(gate, kv, call) }],
  ]);
}

/**
 * Returns the candidate that a request's leader key names. If the key has no lease, a new one is granted, as in etcd,
 * where each call opens a session.
 */
async function candidateOf(kv: CallerKv, leader: LeaderKey | undefined): Promise<Candidate> {
  if (leader === undefined) throw etcdError("ElectionMissingLeaderKey");
  const lease = await kv.sessionLease(leader.lease);
  return { key: leader.key, createRevision: leader.rev, lease };
}

function isCreatedAt(key: Uint8Array, createRevision: number): Compare {
  return Compare.create({ key, result: CompareResult.EQUAL, target: CompareTarget.CREATE, createRevision });
}

function notLeader(): EtcdError {
  return textError(GrpcCode.Unknown, "election: not leader");
}

async function campaign(
  { name, lease: requestedLease, value }: CampaignRequest,
  kv: CallerKv,
  call: ServerCall,
  waiters: LockWaiters,
): Promise<CampaignResponse> {
  const scope = new WaitScope(call, name);
  const lease = await kv.sessionLease(requestedLease);
  const prefix = waiterPrefix(name);
  const key = waiterKey(prefix, lease);
  return await waiters.waitOn(key, async (waited) => {
    const entered = await createWaiterKey(kv, { key, value, lease });
    scope.throwIfFinished();
    const waiting = kv.lasting();
    const detached = waiting.detached();
    const { createRevision } = entered;
    const deleteKey = (): Promise<unknown> => resign(detached, { key, createRevision, lease });
    if (entered.hasOtherValue) {
      try {
        await proclaim(waiting, { key, createRevision, lease }, value);
      } catch (error) {
        waited.deleteKey = deleteKey;
        throw error;
      }
    }
    let current: KeyValue | undefined;
    try {
      await waitDeletes(waiting, prefix, createRevision - 1, scope);
      // Check that the candidate's key still exists. This read is not traced, because etcd has no span for it.
      // DIVERGES: if a candidate's lease expires while it waits, etcd still reports it as elected, beside the real
      // leader.
      current = firstKv(await scope.unlessFinished(detached.range(RangeRequest.create({ key }))));
    } catch (error) {
      // DIVERGES: after an error etcd leaves the key, which later wins the election without any client knowing. A key
      // that existed before this call may be the current leader's, so an ordinary error does not delete it.
      if (entered.isNew || scope.isFinished || isStopped(error)) waited.deleteKey = deleteKey;
      throw error;
    }
    if (current?.createRevision !== createRevision) throw notLeader();
    const leader = LeaderKey.create({ name, key, rev: createRevision, lease });
    return CampaignResponse.create({ header: entered.header, leader });
  });
}

async function createWaiterKey(
  kv: CallerKv,
  { key, value, lease }: { readonly key: Uint8Array; readonly value: Uint8Array; readonly lease: bigint },
): Promise<{ header: ResponseHeader | undefined; createRevision: number; isNew: boolean; hasOtherValue: boolean }> {
  const { header, succeeded, responses } = await kv.txn(
    TxnRequest.create({
      compare: [isCreatedAt(key, 0)],
      success: [putOp(key, value, lease)],
      failure: [rangeOp(RangeRequest.create({ key }))],
    }),
  );
  if (succeeded) return { header, createRevision: header!.revision, isNew: true, hasOtherValue: false };
  const own = firstKv(responses[0]!.responseRange)!;
  return { header, createRevision: own.createRevision, isNew: false, hasOtherValue: !equalBytes(own.value, value) };
}

async function proclaim(
  kv: CallerKv,
  { key, createRevision, lease }: Candidate,
  value: Uint8Array,
): Promise<ResponseHeader | undefined> {
  const response = await kv.txn(
    TxnRequest.create({ compare: [isCreatedAt(key, createRevision)], success: [putOp(key, value, lease)] }),
  );
  if (!response.succeeded) throw notLeader();
  return response.header;
}

/** Deletes the candidate's key. Does nothing if the key is gone or was recreated. */
async function resign(kv: CallerKv, { key, createRevision }: Candidate): Promise<ResponseHeader | undefined> {
  const remove = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
  const { header } = await kv.txn(
    TxnRequest.create({ compare: [isCreatedAt(key, createRevision)], success: [remove] }),
  );
  return header;
}

function openObserve(gate: CallGate, kv: LocalKv, call: ServerCall): void {
  const refusal = gate.admitStream(call);
  if (refusal !== undefined) {
    call.fail(refusal);
    return;
  }
  setCallbacks(call, {
    onMessage: (message) => {
      call.onMessage = undefined;
      const request = decoded(call, LeaderRequest.decode, copied(message), malformedMessage);
      if (request === undefined) return;
      gate.identify(call, (identity, error) => {
        if (error !== undefined) call.fail(localError(error));
        else if (!call.charge.admits()) call.fail(NO_MEMORY);
        else {
          // The observer's own reads and watches check its permission. They keep the identity that it has now.
          gate.whilePermitted(call, identity, () => {
            if (identity === undefined) throw logInAgain();
          });
          void observe(new CallerKv(kv, identity, call), request.name, new ObserveSink(call, request.name));
        }
      });
    },
  });
}

/** Sends Observe responses to the client, with back-pressure. */
class ObserveSink {
  readonly call: ServerCall;
  readonly scope: WaitScope;
  readonly #drain: DrainSignal;

  constructor(call: ServerCall, name: Uint8Array) {
    this.call = call;
    this.scope = new WaitScope(call, name);
    this.#drain = new DrainSignal(call);
  }

  send(header: ResponseHeader | undefined, kv: KeyValue): void {
    this.#drain.sent(this.call.send(LeaderResponse.encode({ header, kv })));
  }

  /** Sends a new leader, and returns the watch range for later changes to that leader's key. */
  sendLeader(header: ResponseHeader, leader: KeyValue): LocalWatchRange {
    this.send(header, leader);
    return watchOfKey(leader, header.revision + 1);
  }

  drained(): Promise<void> {
    return this.#drain.wait();
  }
}

/**
 * Serves Observe: sends the leader, then each value that it proclaims, then the next leader. Values from before the
 * first read may be skipped, but the newest is always sent. As in etcd, the stream ends with OK if the underlying watch
 * or read fails.
 */
async function observe(kv: CallerKv, name: Uint8Array, sink: ObserveSink): Promise<void> {
  const { call, scope } = sink;
  const prefix = waiterPrefix(name);
  try {
    let caller = kv;
    while (!scope.isFinished) {
      let { leader, revision } = await sendCurrentLeader(caller, prefix, sink);
      caller = kv.lasting();
      if (leader === undefined) {
        const candidates = { key: prefix, rangeEnd: prefixRangeEnd(prefix), startRevision: revision + 1 };
        leader = await scope.watching(caller, candidates, (watch) => sendNextLeader(watch, sink));
      }
      await sink.drained();
      await scope.watching(caller, leader, async (watch) => {
        while (await sendNextValues(watch, sink));
      });
    }
  } catch (error) {
    if (call.cancelled) return;
    // etcd's client library just closes the channel on any error, so the stream ends with OK. Fail it only if the
    // member is stopping or out of memory, or if the error is not an EtcdError.
    if (localError(error) === error) call.fail(wireError(error));
    else call.end();
  }
}

/** Sends the current leader, if there is one. Returns the watch range for its key and the revision of the read. */
async function sendCurrentLeader(
  kv: CallerKv,
  prefix: Uint8Array,
  sink: ObserveSink,
): Promise<{ leader: LocalWatchRange | undefined; revision: number }> {
  const { header = ResponseHeader.create(), kvs } = await kv.range(oldestUnder(prefix));
  return { leader: kvs[0] && sink.sendLeader(header, kvs[0]), revision: header.revision };
}

/** Waits for the first candidate of an election that has none, and sends it with the revision of its put. */
async function sendNextLeader(watch: LocalWatch, sink: ObserveSink): Promise<LocalWatchRange> {
  for (;;) {
    const { header, events } = await watch.next();
    const put = events.find((event) => !event.isDelete);
    if (put !== undefined) return sink.sendLeader({ ...header, revision: put.kv.modRevision }, put.kv);
  }
}

/** Sends the leader's next values. Returns false once the leader's key is deleted. */
async function sendNextValues(watch: LocalWatch, sink: ObserveSink): Promise<boolean> {
  const { header, events } = await watch.next();
  for (const event of events) {
    if (event.isDelete) return false;
    sink.send(header, event.kv);
    await sink.drained();
  }
  return true;
}
