/**
 * A stream that had to be opened with a token from before its connection broke. A restored cluster would never answer
 * it.
 */
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../../net/transport/client/grpc-client-call.ts";

/** Its listener hears this, and opens it again as after a broken connection. */
export const TOKEN_REPLACED: CallStatus = {
  code: GrpcCode.Unavailable,
  message: "the token was replaced",
  trailers: [],
  unprocessed: false,
};

/**
 * As long as the stream has had no answer, logins go on; a new token ends it. `logIn` never rejects, and resolves to
 * whether there is one.
 */
export function openUntilLogin(
  open: (listener: CallListener) => GrpcClientCall,
  listener: CallListener,
  logIn: () => Promise<boolean>,
): GrpcClientCall {
  let isAnswered = false;
  let isReplaced = false;
  const call = open({
    onMessage: (message) => {
      isAnswered = true;
      listener.onMessage(message);
    },
    onEnd: (status) => listener.onEnd(isReplaced ? TOKEN_REPLACED : status),
  });
  const isSilent = (): boolean => !isAnswered && !call.finished;
  const replace = async (): Promise<void> => {
    while (!(await logIn())) if (!isSilent()) return;
    isReplaced = isSilent();
    if (isReplaced) call.cancel();
  };
  void replace();
  return call;
}
