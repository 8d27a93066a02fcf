/**
 * Methods that the proxy forwards without decoding requests or responses. Response streams apply back-pressure for slow
 * clients. Until its first response, a stream fails over to another endpoint under the same rules as a unary call.
 */
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { ElectionService } from "../../../base/proto/generated/election.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { CallListener, GrpcClientCall } from "../../../wire/client/grpc-client-call.ts";
import { GrpcError } from "../../../wire/client/grpc-error.ts";
import type { GrpcMethod, ServerCall, UnaryMethod } from "../../../wire/grpc/server-call.ts";
import { CallScope } from "../call-scope.ts";
import { chargeRequest } from "../held-bytes.ts";
import { statusOf, type Upstream } from "../upstream.ts";

/**
 * A member ends an Observe stream with OK when it cannot continue. etcd's proxy turns that into this error, and clients
 * may restart the stream only after an error.
 */
const OBSERVE_ENDED = { code: GrpcCode.Unknown, message: "EOF" };

/** Forwards all methods of a service. Each must be unary or server-streaming. */
export function forwardAll(upstream: Upstream, methods: Readonly<Record<string, MethodInfo>>): Map<string, GrpcMethod> {
  const all = new Map<string, GrpcMethod>();
  for (const method of Object.values(methods)) all.set(method.path, forwardMethod(upstream, method));
  return all;
}

function forwardMethod(upstream: Upstream, method: MethodInfo): GrpcMethod {
  if (method.clientStreaming) throw new Error(`${method.path} has a stream of requests`);
  return method.serverStreaming ? replyStream(upstream, method.path) : forwardUnary(upstream, method.path);
}

export function forwardUnary(upstream: Upstream, path: string): UnaryMethod {
  return {
    kind: "unary",
    handle(call, message) {
      // Copy the message: it is a view of a receive buffer, and the call may have to wait.
      const request = message.slice();
      chargeRequest(call, request);
      upstream.unary(path, request, CallScope.of(call)).then(
        (reply) => call.reply(reply),
        (error: unknown) => call.fail(statusOf(error)),
      );
    },
  };
}

function replyStream(upstream: Upstream, path: string): GrpcMethod {
  return {
    kind: "stream",
    open(call) {
      const scope = CallScope.of(call);
      setCallbacks(call, {
        onMessage: (message) => {
          const request = message.slice();
          chargeRequest(call, request);
          call.onMessage = undefined;
          void forwardStream(upstream, path, request, call, scope);
        },
      });
    },
  };
}

async function forwardStream(
  upstream: Upstream,
  path: string,
  request: Uint8Array,
  call: ServerCall,
  scope: CallScope,
  attempt = 1,
): Promise<void> {
  let hasResponse = false;
  let opened: GrpcClientCall | undefined;
  const listener: CallListener = {
    onMessage(message) {
      hasResponse = true;
      if (!call.send(message)) opened?.pauseReceiving();
    },
    onEnd(status) {
      call.onDrain = undefined;
      if (status.code === 0 && path === ElectionService.observe.path) call.fail(OBSERVE_ENDED);
      else if (status.code === 0) call.end();
      else if (hasResponse || !upstream.shouldRetry(path, new GrpcError(status), attempt, scope)) call.fail(status);
      else void forwardStream(upstream, path, request, call, scope, attempt + 1);
    },
  };
  setCallbacks(call, { onDrain: () => opened?.resumeReceiving() });
  try {
    opened = await upstream.open(path, listener, scope);
    scope.onCancel(() => opened?.cancel());
    opened.sendLast(request);
  } catch (error) {
    call.fail(statusOf(error));
  }
}
