/**
 * Copies the users and roles of the source cluster to a standby, for the length of one session.
 *
 * Only a snapshot has password hashes, and a snapshot may have to wait for the read budget (`source-budget.ts`). So
 * revocations do not wait for it: they are read with small requests, and applied at once. Grants do wait, because the
 * user who gets one may also have a new password. `password-check.ts` keeps the old password out meanwhile.
 */
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { AuthStatusResponse } from "../../base/proto/generated/rpc.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { StreamEnded } from "../../wire/client/response-body.ts";
import type { CopyState } from "./copy-state.ts";
import { readDatabase, type SwapParts } from "./database-swap.ts";
import { SnapshotNeeded } from "./follow-errors.ts";
import { type Accounts, type Grants, loadAccounts, narrowed, userChanges } from "./rules/user-changes.ts";
import type { Source } from "./source.ts";

/** The auth status is read at least this often, whatever the source's Raft index shows. */
const STATUS_AGE_MS_MAX = 10_000;
/** The wait after a snapshot that was not allowed. */
const OBSTACLE_PAUSE_MS = 10_000;
/** The wait after a snapshot that was too slow, and the interval of the warning. */
const FAILURE_PAUSE_MS = 60_000;
/** The auth revision of a store that never had a user or a role. */
const UNUSED_AUTH_REVISION = 1;

type Parts = SwapParts & { readonly copy: CopyState };

export class AccountCopy {
  readonly #parts: Parts;
  readonly #source: Source;
  /** The source's Raft index, if its log has got nothing since the last check but that check's own entry. */
  #quietIndex = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #needsSnapshot = false;
  #grants: Grants | undefined = undefined;
  #retryMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: Parts, source: Source) {
    this.#parts = parts;
    this.#source = source;
  }

  /** Notices changed users, and applies the revocations. Ignores an unresponsive source: the next call tries again. */
  check(): Promise<void> {
    return this.#check().catch((error: unknown) => {
      if (!(error instanceof GrpcError)) throw error;
    });
  }

  async #check(): Promise<void> {
    const { member, log } = this.#parts;
    // AuthStatus passes through the source's log. Without this test, the standby would keep an idle source writing.
    const index = await this.#source.raftIndex();
    if (index <= this.#quietIndex && member.clock.now() - this.#checkedMs < STATUS_AGE_MS_MAX) return;
    const status = await this.#source.authStatus();
    this.#needsSnapshot = this.#differs(status);
    if (this.#needsSnapshot && status.enabled && status.authRevision !== this.#grants?.revision) {
      const grants = await this.#source.grants(status.authRevision);
      this.#grants = grants;
      await log.write(() => {
        const own = loadAccounts(member.state.backend);
        return userChanges(own, narrowed(own, grants));
      });
    }
    this.#quietIndex = index + 1;
    this.#checkedMs = member.clock.now();
  }

  #differs({ enabled, authRevision }: AuthStatusResponse): boolean {
    const { member, copy } = this.#parts;
    return enabled !== member.state.auth.enabled || authRevision !== copy.record.authRevision;
  }

  /** Copies the users if {@link check} has seen a change, or postpones that if a snapshot is not allowed now. */
  async copyIfChanged(): Promise<void> {
    if (!this.#needsSnapshot || this.#parts.member.clock.now() < this.#retryMs) return;
    const obstacle = await this.#source.obstacleToRoutine("snapshot");
    if (obstacle !== undefined) return this.#postpone(obstacle, OBSTACLE_PAUSE_MS);
    // The change may have been seen while the last snapshot, which has it, was on its way.
    this.#needsSnapshot = false;
    if (!this.#differs(await this.#source.authStatus())) return;
    await this.#copy().catch((error: unknown) => {
      if (!(error instanceof StreamEnded)) throw error;
      this.#postpone(error.message, FAILURE_PAUSE_MS);
    });
  }

  /** Copies the users, unless neither side ever had any. Relies on no earlier comparison. */
  async copyUnlessUnused(): Promise<void> {
    const differs = this.#differs(await this.#source.authStatus());
    if (differs || this.#parts.copy.record.authRevision > UNUSED_AUTH_REVISION) await this.#copy();
  }

  #postpone(reason: string, pauseMs: number): void {
    const { clock, logger } = this.#parts.member;
    this.#retryMs = clock.now() + pauseMs;
    if (clock.now() - this.#warnedMs < FAILURE_PAUSE_MS) return;
    this.#warnedMs = clock.now();
    logger.warn("the changed users of the source are copied later", { reason });
  }

  /** Applies the differences from a snapshot as Raft log entries, so the copy keeps its key history. */
  async #copy(): Promise<void> {
    const { member, log, copy } = this.#parts;
    let wanted: Accounts = await readDatabase(this.#parts, this.#source.snapshot(), loadAccounts);
    const changes = (): ReturnType<typeof userChanges> => userChanges(loadAccounts(member.state.backend), wanted);
    await log
      .write(() => {
        // The snapshot must not bring back what was revoked during its transfer.
        const grants = this.#grants;
        if (grants !== undefined && grants.revision > wanted.revision) wanted = narrowed(wanted, grants);
        return changes();
      })
      .catch((error: unknown) => member.logger.warn("failed to copy users", { error: reasonOf(error) }));
    if (changes().length > 0) throw new SnapshotNeeded("its users cannot be copied one by one");
    await copy.save({ authRevision: wanted.revision });
    member.logger.info("copied the users and roles of the source");
  }
}
