/** A linearizable read that also shows that the member's own disk keeps up, which other reads do not (ADR 0068). */
import type { Member } from "../../member/member.ts";

type Failure = { readonly message: string } | undefined;

/**
 * Calls `done` once: when the member has applied all that was committed before now and has it in its own WAL, or with
 * the reason why not.
 */
export function loggedRead(
  { clock, reads, state }: Pick<Member, "clock" | "reads" | "state">,
  timeoutMs: number,
  done: (failure: Failure) => void,
): void {
  let isDone = false;
  const finish = (failure: Failure): void => {
    if (isDone) return;
    isDone = true;
    timer.cancel();
    done(failure);
  };
  const timer = clock.setTimer(timeoutMs, () => finish({ message: "context deadline exceeded" }));
  reads.add((error) => {
    const logged = error === undefined ? state.backend.whenLogged : undefined;
    if (logged === undefined) finish(error);
    else logged.then(() => finish(undefined), finish);
  });
}
