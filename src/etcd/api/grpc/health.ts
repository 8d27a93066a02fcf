/**
 * The grpc.health.v1.Health service: Check, List and Watch for the whole server, whose service name is "" (grpc
 * doc/health-checking.md; etcd server/etcdserver/api/v3rpc/health.go). These calls pass the same admission checks as
 * all others, so that a load balancer does not mistake a learner for a serving member.
 */
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { HealthCheckRequest, HealthCheckResponse, ServingStatus } from "../../../base/proto/generated/health.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { CallGate } from "./call-gate.ts";
import { malformedMessage } from "./malformed-message.ts";
import { OpenStreams } from "./open-streams.ts";
import { decoded } from "./received-message.ts";

const POLL_MS = 1000;

/** A condition that overrides the status with NOT_SERVING. It is polled while a Watch stream is open. */
export interface Fitness {
  readonly clock: Clock;
  isUnfit(): boolean;
}

export class HealthService {
  readonly #fitness: Fitness | undefined;
  #poll: Timer | undefined = undefined;
  /** The status that the watchers have. */
  #reported: ServingStatus = ServingStatus.SERVING;
  readonly #logger: Logger;
  #status: ServingStatus = ServingStatus.SERVING;
  /** All open Watch streams, including those for unknown service names. */
  readonly #streams = new OpenStreams<ServerCall>();
  /** The Watch streams for the service "", which receive status changes. */
  readonly #watchers = new Set<ServerCall>();

  constructor(logger: Logger, fitness?: Fitness) {
    this.#fitness = fitness;
    this.#logger = logger;
  }

  /** Logs the status and, if it has changed, sends it to all watchers. */
  setStatus(status: typeof ServingStatus.SERVING | typeof ServingStatus.NOT_SERVING, reason?: string): void {
    const message = "grpc service status changed";
    if (status === ServingStatus.SERVING) this.#logger.info(message, { service: "", status: "SERVING" });
    else this.#logger.warn(message, { service: "", status: "NOT_SERVING", reason });
    this.#status = status;
    this.#report();
  }

  /** Returns the current status, and sends it to all watchers if it has changed. */
  #report(): ServingStatus {
    const status = this.#fitness?.isUnfit() === true ? ServingStatus.NOT_SERVING : this.#status;
    if (status === this.#reported) return status;
    this.#reported = status;
    for (const call of this.#watchers) call.send(HealthCheckResponse.encode({ status }));
    return status;
  }

  #pollWhileWatched(): void {
    if (this.#watchers.size > 0) this.#poll ??= this.#fitness?.clock.setRepeating(POLL_MS, () => this.#report());
    else {
      this.#poll?.cancel();
      this.#poll = undefined;
    }
  }

  /** Fails all current and future Watch streams. Called when the member stops. */
  close(error: EtcdError): void {
    this.#watchers.clear();
    this.#pollWhileWatched();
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
    else if (request.service === "") call.reply(HealthCheckResponse.encode({ status: this.#report() }));
    else call.fail(textError(GrpcCode.NotFound, "unknown service"));
  }

  #list(gate: CallGate, call: ServerCall): void {
    const refusal = gate.admitUnary(call);
    if (refusal !== undefined) call.fail(refusal);
    // An encoded HealthListResponse with one map entry. Protobuf writes the map key "" even though it is empty.
    else call.reply(Uint8Array.of(10, 6, 10, 0, 18, 2, 8, this.#report()));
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
        this.#pollWhileWatched();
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
    const status = isKnown ? this.#report() : ServingStatus.SERVICE_UNKNOWN;
    if (isKnown) this.#watchers.add(call);
    this.#pollWhileWatched();
    call.send(HealthCheckResponse.encode({ status }));
  }
}
