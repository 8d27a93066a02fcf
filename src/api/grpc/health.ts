/**
 * grpc.health.v1.Health: Check, List and Watch of the whole server (service "") (grpc doc/health-checking.md; etcd
 * server/etcdserver/api/v3rpc/health.go). They pass the gate like all calls: a load balancer must not take a learner
 * for a member that serves.
 */
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { Logger } from "../../io/logger.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import { HealthCheckRequest, HealthCheckResponse, ServingStatus } from "../../proto/generated/health.ts";
import type { CallGate } from "./call-gate.ts";
import { malformedMessage } from "./malformed-message.ts";
import { OpenStreams } from "./open-streams.ts";
import { decoded } from "./received-message.ts";

export class HealthService {
  readonly #logger: Logger;
  #status: ServingStatus;
  /** Each Watch, also of services that are unknown here. */
  readonly #streams: OpenStreams<ServerCall>;
  /** Those that are told the status. */
  readonly #watchers: Set<ServerCall>;

  constructor(logger: Logger) {
    this.#logger = logger;
    this.#status = ServingStatus.SERVING;
    this.#streams = new OpenStreams();
    this.#watchers = new Set();
  }

  /** Tells the log, and everybody who watches when it is news. */
  setStatus(status: typeof ServingStatus.SERVING | typeof ServingStatus.NOT_SERVING, reason?: string): void {
    const message = "grpc service status changed";
    if (status === ServingStatus.SERVING) this.#logger.info(message, { service: "", status: "SERVING" });
    else this.#logger.warn(message, { service: "", status: "NOT_SERVING", reason });
    if (status === this.#status) return;
    this.#status = status;
    for (const call of this.#watchers) call.send(HealthCheckResponse.encode({ status }));
  }

  /** Ends every Watch, and those that are opened later: the member stops. */
  close(error: EtcdError): void {
    this.#watchers.clear();
    this.#streams.close(error);
  }

  methods(gate: CallGate): Map<string, GrpcMethod> {
    return new Map<string, GrpcMethod>([
      ["/grpc.health.v1.Health/Check", { kind: "unary", handle: (call, message) => this.#check(gate, call, message) }],
      ["/grpc.health.v1.Health/List", { kind: "unary", handle: (call) => this.#list(gate, call) }],
      ["/grpc.health.v1.Health/Watch", { kind: "stream", open: (call) => this.#openWatch(gate, call) }],
    ]);
  }

  #check(gate: CallGate, call: ServerCall, message: Uint8Array): void {
    const request = decoded(call, HealthCheckRequest.decode, message);
    if (request === undefined) return;
    const refusal = gate.admitUnary(call);
    if (refusal !== undefined) call.fail(refusal);
    else if (request.service === "") call.reply(HealthCheckResponse.encode({ status: this.#status }));
    else call.fail(textError(GrpcCode.NotFound, "unknown service"));
  }

  #list(gate: CallGate, call: ServerCall): void {
    const refusal = gate.admitUnary(call);
    if (refusal !== undefined) call.fail(refusal);
    // HealthListResponse with one entry of its map, whose key "" protobuf writes all the same.
    else call.reply(Uint8Array.of(10, 6, 10, 0, 18, 2, 8, this.#status));
  }

  #openWatch(gate: CallGate, call: ServerCall): void {
    const refusal = gate.admitStream(call);
    if (refusal !== undefined) {
      call.fail(refusal);
      return;
    }
    setCallbacks(call, {
      onMessage: (message) => this.#watch(call, message),
      onCancel: () => {
        this.#watchers.delete(call);
        this.#streams.delete(call);
      },
    });
    this.#streams.add(call);
  }

  #watch(call: ServerCall, message: Uint8Array): void {
    const request = decoded(call, HealthCheckRequest.decode, message, malformedMessage);
    if (request === undefined) {
      this.#streams.delete(call);
      return;
    }
    const isKnown = request.service === "";
    if (isKnown) this.#watchers.add(call);
    call.send(HealthCheckResponse.encode({ status: isKnown ? this.#status : ServingStatus.SERVICE_UNKNOWN }));
  }
}
