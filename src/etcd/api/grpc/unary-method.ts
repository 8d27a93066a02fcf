/**
 * Builds the unary methods that are not on the hot path. Each decodes the request, identifies the caller, awaits the
 * handler and encodes the response.
 */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { MessageCodec } from "../../../base/proto/message-codec.ts";
import { type ServerCall, SMALL_REQUEST_BYTES_MAX, type UnaryMethod } from "../../../wire/grpc/server-call.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { type CallGate, wireError } from "./call-gate.ts";
import { decoded } from "./received-message.ts";

/** A method's generated descriptor, plus options for admission and authentication. */
export interface UnarySignature<Q extends object, R extends object> {
  readonly path: string;
  readonly request: MessageCodec<Q>;
  readonly response: Pick<MessageCodec<R>, "encode">;
  /** True if learners serve this method too. */
  readonly learnerMay?: boolean;
  /** True if the method ignores the caller's credentials. */
  readonly skipsAuthentication?: boolean;
  /** Maps an authentication error to the error that the caller receives. By default it is unchanged. */
  readonly identityError?: (request: Q, error: EtcdError) => EtcdError;
}

/** The handler of a unary method. It may retain views into `request`, which was decoded from a copy. */
export type UnaryHandler<Q, R> = (request: Q, identity: AuthInfo | undefined, call: ServerCall) => Promise<R> | R;

/** Returns a router entry: the method's path and its implementation. */
export function unaryMethod<Q extends object, R extends object>(
  gate: CallGate,
  signature: UnarySignature<Q, R>,
  handler: UnaryHandler<Q, R>,
): [path: string, method: UnaryMethod] {
  const method: UnaryMethod = {
    kind: "unary",
    handle(call, message) {
      const { timing } = gate;
      const startMs = timing === undefined ? 0 : timing.now();
      // Copy the request, because the handler may still run after the receive buffer is reused.
      const bytes = message.slice();
      const request = decoded(call, signature.request.decode, bytes);
      if (request === undefined) return;
      const refusal = gate.admitUnary(call, signature.learnerMay);
      if (refusal !== undefined) {
        call.fail(refusal);
        return;
      }
      // Count twice the size against the clients' memory budget (charge.ts): once for the copy and once for the strings
      // decoded from it.
      if (bytes.length > SMALL_REQUEST_BYTES_MAX) call.charge.set("request", 2 * bytes.length);
      const serve = (identity: AuthInfo | undefined, error?: EtcdError): void => {
        if (error !== undefined) {
          call.fail(signature.identityError?.(request, error) ?? error);
          return;
        }
        void reply(call, async () => signature.response.encode(await handler(request, identity, call))).then(
          (response) => {
            if (timing === undefined) return;
            const tookMs = timing.now() - startMs;
            if (tookMs > timing.warningMs) timing.slow(call, bytes, response, tookMs);
          },
        );
      };
      if (signature.skipsAuthentication === true) serve(undefined);
      else gate.identify(call, serve);
    },
  };
  return [signature.path, method];
}

/** Runs the handler and replies. Returns the encoded response, or undefined if the call failed. */
async function reply(call: ServerCall, handler: () => Promise<Uint8Array>): Promise<Uint8Array | undefined> {
  try {
    const response = await handler();
    call.reply(response);
    return response;
  } catch (error) {
    call.fail(wireError(error, call.method));
    return undefined;
  }
}
