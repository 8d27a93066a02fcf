/**
 * The two commands that stop following: `follow promote` makes a standby writable, and `follow reset` discards a copy
 * that conflicts with its source.
 */

import { textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { sleep } from "../../base/io/clock.ts";
import type { Promotion, PromotionRefusal } from "../../base/proto/follow-methods.ts";
import { SnapshotRestart } from "../../etcd/member/snapshot/snapshot-restart.ts";
import type { ServerCall } from "../../wire/grpc/server-call.ts";
import { ownDatabase, swapDatabase } from "./database-swap.ts";
import { SnapshotNeeded, SourceConflict, SourceUnreachable } from "./follow-errors.ts";
import { type PromotionStep, promotionStep, type SourceFinding } from "./rules/promotion-step.ts";
import { type FoundSource, failureText } from "./source-search.ts";
import { PROMOTING, type Standby } from "./standby.ts";

/**
 * The source counts as quiet after this long without a write. Kubernetes' controllers renew their leases every two
 * seconds.
 */
const QUIET_MS = 5000;
/** A promotion stops waiting for the copy to catch up if no revision is copied for this long. */
const CATCH_UP_MS = 10_000;
const POLL_MS = 50;
const SEARCH_PAUSE_MS = 500;
const RESET_DELAY_MS = 200;

interface PromoteOptions {
  readonly isForced: boolean;
  readonly call: Pick<ServerCall, "cancelled">;
}

/**
 * Promotes the standby, or returns the reason for rejecting. If the client disconnects before the decision, the
 * promotion is cancelled.
 */
export async function promote(standby: Standby, options: PromoteOptions): Promise<Promotion | PromotionRefusal> {
  try {
    return await decideAndPromote(standby, options);
  } finally {
    standby.budget.isSuspended = false;
  }
}

async function decideAndPromote(
  standby: Standby,
  { isForced, call }: PromoteOptions,
): Promise<Promotion | PromotionRefusal> {
  const { member, copy, log } = standby.parts;
  const stepAfter = (finding: SourceFinding): PromotionStep => {
    const { phase, reason, voters, members } = copy.record;
    if (call.cancelled) return { kind: "refuse", reason: "the command was cancelled" };
    return promotionStep(finding, {
      ...copy.status(),
      voters,
      members,
      stopReason: phase === "stopped" ? reason : undefined,
      isForced,
      nowMs: member.clock.wallNow(),
    });
  };
  const watched = await watchSource(standby);
  const early = watched === undefined ? undefined : stepAfter(watched);
  if (early?.kind === "refuse") return { refusal: early.reason };
  await standby.stop();
  try {
    await log.whenIdle(() => undefined);
    const step = stepAfter(watched ?? (await verify(standby)));
    if (step.kind === "refuse") return { refusal: step.reason };
    const copiedRevision = member.state.store.revision;
    if (step.kind === "bump") {
      await copy.save({ phase: "stopped", reason: PROMOTING });
      await swapDatabase(standby.parts, ownDatabase(member), { bumpedRevision: step.revision });
    }
    await copy.save({ phase: "promoted", reason: "" });
    standby.takeOver();
    const result = { isVerified: step.kind === "keep", copiedRevision, revision: member.state.store.revision };
    const loss = step.kind === "bump" ? step.loss : "";
    member.logger.warn("promoted: this member takes writes, and ignores --follow from now on", {
      "copied-revision": copiedRevision,
      revision: result.revision,
      loss: loss || "none",
    });
    return { ...result, loss };
  } finally {
    if (copy.record.phase === "following" && !member.isStopping) standby.start();
  }
}

/**
 * Observes whether the source is still taking writes. Resolves to undefined if the source is quiet and the copy has
 * caught up.
 */
async function watchSource(standby: Standby): Promise<SourceFinding | undefined> {
  const { member, copy } = standby.parts;
  const { clock } = member;
  let found: FoundSource;
  try {
    found = await searchWithRetries(standby);
  } catch (error) {
    if (error instanceof SourceUnreachable && error.slowUrls.length > 0) return { kind: "slow", urls: error.slowUrls };
    if (error instanceof SourceUnreachable)
      return { kind: "unreachable", reason: error.brief, silentUrls: error.silentUrls };
    return { kind: "unknown", reason: failureText(error) };
  }
  const { source, seen } = found;
  try {
    await sleep(clock, QUIET_MS);
    const { revision } = await source.header();
    if (revision !== seen.revision) return { kind: "writing", fromRevision: seen.revision, revision };
  } catch (error) {
    return { kind: "unknown", reason: failureText(error) };
  } finally {
    source.close();
  }
  // Lift the rate limit on reads: the source is quiet, and an operator is waiting.
  standby.budget.isSuspended = true;
  const isBehind = (): boolean => member.state.store.revision < seen.revision && copy.record.phase === "following";
  for (let [reached, endMs] = [0, 0]; isBehind(); await sleep(clock, POLL_MS)) {
    if (member.state.store.revision > reached)
      [reached, endMs] = [member.state.store.revision, clock.now() + CATCH_UP_MS];
    if (clock.now() > endMs || member.isStopping)
      return { kind: "unknown", reason: `the copy has not caught up with revision ${seen.revision} yet` };
  }
  const { phase, reason } = copy.record;
  return phase === "following" ? undefined : { kind: "conflict", reason, revision: seen.revision };
}

/** Retries the search for `QUIET_MS`, so that a restart or an election at the source is not mistaken for an outage. */
async function searchWithRetries(standby: Standby): Promise<FoundSource> {
  const { member } = standby.parts;
  for (const endMs = member.clock.now() + QUIET_MS; ; await sleep(member.clock, SEARCH_PAUSE_MS)) {
    const isLast = member.clock.now() >= endMs || member.isStopping;
    try {
      return await standby.findSource({ needsOwnCluster: true });
    } catch (error) {
      if (isLast || !(error instanceof SourceUnreachable)) throw error;
    }
  }
}

async function verify(standby: Standby): Promise<SourceFinding> {
  const { member, copy } = standby.parts;
  try {
    return await standby.withSession(async (session, { source }) => {
      await session.open();
      await session.copyLeasesAndUsers();
      const [fromRevision, { revision }] = [member.state.store.revision, await source.header()];
      return revision === fromRevision ? { kind: "equal" } : { kind: "writing", fromRevision, revision };
    });
  } catch (error) {
    const reason = failureText(error);
    if (error instanceof SnapshotNeeded) copy.snapshotReason = reason;
    if (error instanceof SourceConflict) await standby.halt(reason);
    // Report "unknown" even for a conflict between the source and the copy. The conflict was found only now, so the
    // operator requested the promotion without knowing of it.
    return { kind: "unknown", reason };
  }
}

/**
 * Marks the copy as discarded and restarts the member. The next start moves the copy to the `set-aside` folder and
 * copies the source anew.
 */
export async function reset(standby: Standby): Promise<void> {
  const { member, copy } = standby.parts;
  const refusal = (text: string): Error => textError(GrpcCode.FailedPrecondition, text);
  if (copy.record.phase !== "stopped") throw refusal("this standby has not stopped, so it keeps its copy");
  // Require a reachable source, or the member would be left with no data to serve.
  const found = await standby.findSource().catch((error: unknown) => {
    throw refusal(`this standby keeps its copy, since it cannot read the source: ${failureText(error)}`);
  });
  found.source.close();
  await standby.stop();
  await copy.save({ phase: "discarded" });
  const text = "the member restarts to set its copy aside, and to take a new one";
  // Delay the restart until the response has been sent.
  member.clock.setTimer(RESET_DELAY_MS, () =>
    member.fail(member.mayRestart ? new SnapshotRestart(text) : new Error(text)),
  );
}
