/** Waits until a key is deleted. */

import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { EventType } from "../../proto/generated/kv.ts";
import type { CallScope } from "../call-scope.ts";
import { localError } from "../upstream.ts";
import type { StartWatch } from "../watch/watch-broadcast.ts";

/**
 * After the revision. False when the watch is ended or interrupted before, also by a member that is cut off from the
 * others: the key may still be there. Rejects when the client has gone or may not watch.
 */
export function untilDeleted(start: StartWatch, key: Uint8Array, revision: number, scope: CallScope): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const watch = start(
      { key, rangeEnd: new Uint8Array(0), startRevision: revision + 1, token: scope.token, requireLeader: true },
      {
        onResponse({ canceled, created, cancelReason, events }) {
          const isGone = events.some(({ type }) => type === EventType.DELETE);
          if (canceled && created) finish(localError(GrpcCode.PermissionDenied, cancelReason));
          else if (canceled || isGone) finish(isGone);
        },
        // A cluster that was restored meanwhile may not have the key, or delete it before the revision.
        onResumed: () => finish(false),
        onRefused: ({ code, message }) => finish(code === GrpcCode.Unavailable ? false : localError(code, message)),
      },
    );
    let forget: (() => void) | undefined;
    forget = scope.onCancel(() => finish(localError(GrpcCode.Canceled, "context canceled")));
    function finish(outcome: Error | boolean): void {
      watch.cancel();
      forget?.();
      if (typeof outcome === "boolean") resolve(outcome);
      else reject(outcome);
    }
  });
}
