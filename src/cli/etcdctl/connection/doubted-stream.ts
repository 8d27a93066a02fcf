/**
 * Guards a stream that had to be opened with a token "in doubt": one that was issued before the connection broke. If
 * the cluster was restored meanwhile, it would never respond on that stream.
 */
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../../wire/client/grpc-client-call.ts";

/**
 * The status of a stream that was canceled to use a new token. Its listener reopens it, as after a broken connection.
 */
export const TOKEN_REPLACED: CallStatus = {
  code: GrpcCode.Unavailable,
  message: "the token was replaced",
  trailers: [],
  unprocessed: false,
};

/**
 * Opens a stream, and keeps trying to log in until the stream gets its first response. If a new token arrives first,
 * the stream ends with {@link TOKEN_REPLACED}. `logIn` resolves to whether it got a new token, and never rejects.
 */
export function openUntilLogin(
  open: (listener: CallListener) => GrpcClientCall,
  listener: CallListener,
  logIn: () => Promise<boolean>,
): GrpcClientCall {
  let hasResponse = false;
  let isReplaced = false;
  const call = open({
    onMessage: (message) => {
      hasResponse = true;
      listener.onMessage(message);
    },
    onEnd: (status) => listener.onEnd(isReplaced ? TOKEN_REPLACED : status),
  });
  const isSilent = (): boolean => !hasResponse && !call.finished;
  const replace = async (): Promise<void> => {
    while (!(await logIn())) if (!isSilent()) return;
    isReplaced = isSilent();
    if (isReplaced) call.cancel();
  };
  void replace();
  return call;
}
