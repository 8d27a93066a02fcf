/**
 * Wraps a member's methods so that an observer sees every finished call, over gRPC and through the gateway.
 * A member without an observer serves the unwrapped methods.
 */
import type { Clock } from "../../../base/io/clock.ts";
import { ElectionService } from "../../../base/proto/generated/election.ts";
import { LockService } from "../../../base/proto/generated/lock.ts";
import {
  AuthService,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  WatchService,
} from "../../../base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import type { GrpcMethod, GrpcRouter } from "../../../wire/grpc/server-call.ts";
import { wireError } from "../grpc/call-gate.ts";
import { kindOf } from "./call-subject.ts";
import type { CallObserver } from "./finished-call.ts";
import { ObservedCall, type ObservedMethod } from "./observed-call.ts";

/** The observed services: all except gRPC's health service. */
const SERVICES: readonly object[] = [
  KVService,
  WatchService,
  LeaseService,
  ClusterService,
  MaintenanceService,
  AuthService,
  LockService,
  ElectionService,
];
/** Limits the number of cancelled writes that wait for their result, and so the memory that they retain. */
const ORPHANS_MAX = 256;

export interface ObserverOptions {
  readonly observer: CallObserver;
  readonly clock: Clock;
  readonly txnOpsMax: number;
  /** Methods beyond etcd's that are observed too, as reads. */
  readonly moreReads?: readonly MethodInfo[];
  /**
   * If a client disconnects and its write has no result after one to two times this period, the write is reported as
   * cancelled.
   */
  readonly outcomeWaitMs: number;
}

export interface ObservedMethods {
  readonly methods: GrpcRouter;
  /** Stops the timer, and reports the cancelled calls that still have no result. */
  stop(): void;
}

export function observeCalls(router: GrpcRouter, options: ObserverOptions): ObservedMethods {
  let older: ObservedCall[] = [];
  let newer: ObservedCall[] = [];
  const age = (): void => {
    for (const call of older) call.abandon();
    [older, newer] = [newer, []];
  };
  const onOrphan = (call: ObservedCall): void => {
    if (newer.push(call) >= ORPHANS_MAX) age();
  };
  const methods = new Map(router);
  const { moreReads = [] } = options;
  for (const info of [...SERVICES.flatMap((service) => Object.values(service) as MethodInfo[]), ...moreReads]) {
    const method = router.get(info.path);
    if (method === undefined) continue;
    const name = info.path.replace(/^.*\./, "").replace("/", ".");
    const blankSubject = { kind: moreReads.includes(info) ? "read" : kindOf(info), keys: [] };
    methods.set(info.path, observed(method, { ...options, info, name, blankSubject, onOrphan }));
  }
  const timer = options.clock.setRepeating(options.outcomeWaitMs, age);
  return {
    methods,
    stop(): void {
      timer.cancel();
      for (const call of [...older, ...newer]) call.abandon();
    },
  };
}

function observed(method: GrpcMethod, shared: ObservedMethod): GrpcMethod {
  if (method.kind === "stream") {
    return {
      ...method,
      open(inner): void {
        const call = new ObservedCall(inner, shared);
        call.forwardMessages();
        method.open(call);
      },
    };
  }
  return {
    kind: "unary",
    handle(inner, message): void {
      const call = new ObservedCall(inner, shared);
      call.noteRequest(message);
      try {
        method.handle(call, message);
      } catch (error) {
        call.finish(wireError(error));
        throw error;
      }
    },
  };
}
