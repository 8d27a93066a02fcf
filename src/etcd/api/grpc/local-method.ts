/**
 * Builds the methods of the lock and election services. etcd implements them with its client library, which determines
 * the error codes that clients see.
 */
import { EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { NO_MEMORY } from "../../../base/errors/memory-refusal.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { CallGate } from "./call-gate.ts";
import { CallerKv } from "./caller-kv.ts";
import type { LocalKv } from "./local-kv.ts";
import { unaryMethod } from "./unary-method.ts";

/**
 * Converts an error as etcd's in-process client library does, to code Unknown with the same message. Out-of-memory
 * errors and Stopped keep their codes. Stopped stays Unavailable so that clients try another member. They also see
 * Unavailable from a stopping etcd, which closes the connection.
 */
export function localError<E>(error: E): E | EtcdError {
  if (!(error instanceof EtcdError) || isStopped(error) || error.message === NO_MEMORY.message) return error;
  return textError(GrpcCode.Unknown, error.message);
}

/** Builds a unary method that accesses keys as its caller. Its errors are converted by {@link localError}. */
export function localMethod<Q extends object, R extends object>(
  services: { readonly gate: CallGate; readonly kv: LocalKv },
  method: MethodInfo<Q, R>,
  respond: (request: Q, kv: CallerKv, call: ServerCall) => Promise<R>,
): [path: string, method: GrpcMethod] {
  const signature = { ...method, identityError: (_request: Q, error: EtcdError) => localError(error) };
  return unaryMethod(services.gate, signature, async (request, identity, call) => {
    try {
      return await respond(request, new CallerKv(services.kv, identity, call), call);
    } catch (error) {
      throw localError(error);
    }
  });
}

export function isStopped(error: unknown): boolean {
  return error instanceof EtcdError && error.kind === "Stopped";
}
