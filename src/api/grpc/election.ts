/**
 * v3electionpb.Election: Campaign, Proclaim, Leader, Observe, Resign (etcd server/etcdserver/api/v3election and
 * client/v3/concurrency/election.go). The leader is the oldest key `name/<lease hex>` below `name/`; its value is what it proclaims.
 */
import { equalBytes, prefixRangeEnd } from "../../base/bytes.ts";
import { type EtcdError, etcdError, textError } from "../../base/etcd-error.ts";
import { GrpcCode } from "../../base/grpc-code.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import {
  type CampaignRequest,
  CampaignResponse,
  ElectionService,
  LeaderKey,
  LeaderRequest,
  LeaderResponse,
  ProclaimResponse,
  ResignResponse,
} from "../../proto/generated/election.ts";
import type { KeyValue } from "../../proto/generated/kv.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  RangeRequest,
  RequestOp,
  ResponseHeader,
  TxnRequest,
} from "../../proto/generated/rpc.ts";
import { type CallGate, wireError } from "./call-gate.ts";
import { CallerKv } from "./caller-kv.ts";
import { DrainSignal } from "./drain-signal.ts";
import { firstKv, lineKey, linePrefix, oldestBelow, putOp, rangeOp, WaitScope, waitDeletes } from "./key-wait.ts";
import type { LocalKv, LocalWatch } from "./local-kv.ts";
import { isStopped, localError, localMethod } from "./local-method.ts";
import { malformedMessage } from "./malformed-message.ts";
import { PlacesInLine } from "./places-in-line.ts";
import { copied, decoded } from "./received-message.ts";

/** Where a leader stands in line: its key, and the revision that made it. */
interface Place {
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly lease: bigint;
}

export function electionMethods(gate: CallGate, kv: LocalKv): Map<string, GrpcMethod> {
  const services = { gate, kv };
  const places = new PlacesInLine();
  return new Map<string, GrpcMethod>([
    localMethod(services, ElectionService.campaign, (request, caller, call) => campaign(request, caller, call, places)),
    localMethod(services, ElectionService.proclaim, async ({ leader, value }, caller) => {
      const place = await placeOf(caller, leader);
      return ProclaimResponse.create({ header: await proclaim(caller, place, value) });
    }),
    localMethod(services, ElectionService.leader, async ({ name }, caller) => {
      const { header, kvs } = await caller.range(oldestBelow(linePrefix(name)));
      if (kvs.length === 0) throw etcdError("ElectionNoLeader");
      return LeaderResponse.create({ header, kv: kvs[0] });
    }),
    localMethod(services, ElectionService.resign, async ({ leader }, caller) => {
      const place = await placeOf(caller, leader);
      return ResignResponse.create({ header: await resign(caller, place) });
    }),
    [ElectionService.observe.path, { kind: "stream", open: (call) => openObserve(gate, kv, call) }],
  ]);
}

/** A request that names its leader. Without a lease it gets one of its own, as in etcd, where each call opens a session. */
async function placeOf(kv: CallerKv, leader: LeaderKey | undefined): Promise<Place> {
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
  { name, lease: givenLease, value }: CampaignRequest,
  kv: CallerKv,
  call: ServerCall,
  places: PlacesInLine,
): Promise<CampaignResponse> {
  const scope = new WaitScope(call, name);
  const lease = await kv.sessionLease(givenLease);
  const prefix = linePrefix(name);
  const key = lineKey(prefix, lease);
  return await places.at(key, async (place) => {
    const entered = await kv.txn(
      TxnRequest.create({
        compare: [isCreatedAt(key, 0)],
        success: [putOp(key, value, lease)],
        failure: [rangeOp(RangeRequest.create({ key }))],
      }),
    );
    scope.throwIfOver();
    const waiting = kv.lasting();
    const afterwards = waiting.outsideOfCall();
    const own = entered.succeeded ? undefined : firstKv(entered.responses[0]!.responseRange)!;
    const createRevision = own?.createRevision ?? entered.header!.revision;
    const giveUp = (): Promise<unknown> => resign(afterwards, { key, createRevision, lease });
    if (own !== undefined && !equalBytes(own.value, value)) {
      try {
        await proclaim(waiting, { key, createRevision, lease }, value);
      } catch (error) {
        place.giveUp = giveUp;
        throw error;
      }
    }
    let present: KeyValue | undefined;
    try {
      await waitDeletes(waiting, prefix, createRevision - 1, scope);
      // DIVERGES: etcd tells a candidate whose lease ended while it waited that it leads, beside the one that does. Its spans do not know this read.
      present = firstKv(await scope.answered(afterwards.range(RangeRequest.create({ key }))));
    } catch (error) {
      // DIVERGES: after an error etcd leaves the key, which then leads without anybody knowing. One that was there before may be that of the leader.
      if (entered.succeeded || scope.isOver || isStopped(error)) place.giveUp = giveUp;
      throw error;
    }
    if (present?.createRevision !== createRevision) throw notLeader();
    const leader = LeaderKey.create({ name, key, rev: createRevision, lease });
    return CampaignResponse.create({ header: entered.header, leader });
  });
}

async function proclaim(
  kv: CallerKv,
  { key, createRevision, lease }: Place,
  value: Uint8Array,
): Promise<ResponseHeader | undefined> {
  const response = await kv.txn(
    TxnRequest.create({ compare: [isCreatedAt(key, createRevision)], success: [putOp(key, value, lease)] }),
  );
  if (!response.succeeded) throw notLeader();
  return response.header;
}

/** Leaves the line; does nothing for a candidate that is no longer in it. */
async function resign(kv: CallerKv, { key, createRevision }: Place): Promise<ResponseHeader | undefined> {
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
        if (error === undefined)
          void observe(new CallerKv(kv, identity, call), request.name, new ObserveSink(call, request.name));
        else call.fail(localError(error));
      });
    },
  });
}

/** Sends leaders to the client, no faster than it reads. */
class ObserveSink {
  readonly call: ServerCall;
  readonly scope: WaitScope;
  readonly #drain: DrainSignal;

  constructor(call: ServerCall, name: Uint8Array) {
    this.call = call;
    this.scope = new WaitScope(call, name);
    this.#drain = new DrainSignal(call);
  }

  send(header: ResponseHeader | undefined, kv: KeyValue): Promise<void> {
    this.#drain.sent(this.call.send(LeaderResponse.encode({ header, kv })));
    return this.#drain.wait();
  }
}

/**
 * Sends the leader, then each of its values, then the next leader. Not every value that a leader had before the first read is seen, but
 * always the newest. Ends with OK where etcd's does: when a watch or a read below it fails.
 */
async function observe(kv: CallerKv, name: Uint8Array, sink: ObserveSink): Promise<void> {
  const { call, scope } = sink;
  const prefix = linePrefix(name);
  try {
    let caller = kv;
    while (!scope.isOver) {
      const response = await caller.range(oldestBelow(prefix));
      caller = kv.lasting();
      let header = response.header ?? ResponseHeader.create();
      let leader = response.kvs[0];
      if (leader === undefined) {
        const range = { key: prefix, rangeEnd: prefixRangeEnd(prefix), startRevision: header.revision + 1 };
        ({ header, leader } = await scope.watching(caller.watch(range), nextLeader));
      }
      await sink.send(header, leader);
      const range = { key: leader.key, rangeEnd: new Uint8Array(0), startRevision: header.revision + 1 };
      await scope.watching(caller.watch(range), (watch) => sendUntilDeleted(watch, sink));
    }
  } catch (error) {
    if (call.cancelled) return;
    // The client library closes the channel for whatever ends it; only what is not a refusal is worth reporting.
    if (localError(error) === error) call.fail(wireError(error));
    else call.end();
  }
}

/** The first key that is put into an empty line, with a header of that revision. */
async function nextLeader(watch: LocalWatch): Promise<{ header: ResponseHeader; leader: KeyValue }> {
  for (;;) {
    const { header, events } = await watch.next();
    const put = events.find((event) => !event.isDelete);
    if (put !== undefined) return { header: { ...header, revision: put.kv.modRevision }, leader: put.kv };
  }
}

async function sendUntilDeleted(watch: LocalWatch, sink: ObserveSink): Promise<void> {
  for (;;) {
    const { header, events } = await watch.next();
    for (const event of events) {
      if (event.isDelete) return;
      await sink.send(header, event.kv);
    }
  }
}
