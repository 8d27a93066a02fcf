/** Waits until a key is deleted. */

import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { EventType } from "../../../base/proto/generated/kv.ts";
import type { CallScope } from "../call-scope.ts";
import { localError } from "../upstream.ts";
import type { StartWatch } from "../watch/watch-broadcast.ts";

/**
 * Resolves to true when the key is deleted after `revision`. Resolves to false if the watch is canceled or interrupted
 * first, for example on a partitioned member, so the key may still exist. Rejects if the client disconnects or lacks
 * permission to watch.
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
        // The cluster may have been restored meanwhile. It might then lack the key, or delete it at a revision before
        // the watch's start.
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
