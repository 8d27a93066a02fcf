/** Waiting until this member has applied an entry of the log. */
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { MemberHost } from "../member-host.ts";

type ApplyWaitHost = Pick<MemberHost, "appliedIndex" | "clock" | "node" | "onApplied">;

const APPLY_WAIT_MS = 1000;

/**
 * Calls back when everything up to `index` is applied here; `index` is not applied yet. The returned function ends the
 * wait.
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
 * Until everything committed now is applied; rejects with TimeoutWaitAppliedIndex. Raft itself is asked what that is:
 * the others' disks may have committed, and they applied, what this one still writes.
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
