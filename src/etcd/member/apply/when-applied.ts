/** Waits until this member has applied a given log index. */
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { MemberHost } from "../member-host.ts";

type ApplyWaitHost = Pick<MemberHost, "appliedIndex" | "clock" | "node" | "onApplied">;

const APPLY_WAIT_MS = 1000;

/**
 * Calls `callback` once everything up to `index` is applied. `index` must not be applied yet. Returns a function that
 * cancels the wait.
 */
export function whenApplied(
  { onApplied }: Pick<MemberHost, "onApplied">,
  index: number,
  callback: () => void,
): () => void {
  const forget = (): void => void onApplied.delete(listener);
  const listener = (applied: number): void => {
    if (applied < index) return;
    forget();
    callback();
  };
  onApplied.add(listener);
  return forget;
}

/**
 * Resolves when everything that is committed now is applied. Rejects with TimeoutWaitAppliedIndex. The commit index is
 * read from Raft directly, because the peers may have committed and applied entries that this member is still writing.
 */
export function committedApplied(member: ApplyWaitHost): Promise<void> {
  const target = member.node.basicStatus().hardState.commit;
  if (member.appliedIndex >= target) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const forget = whenApplied(member, target, () => {
      timer.cancel();
      resolve();
    });
    const timer = member.clock.setTimer(APPLY_WAIT_MS, () => {
      forget();
      reject(etcdError("TimeoutWaitAppliedIndex"));
    });
  });
}
