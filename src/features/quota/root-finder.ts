/**
 * Discovers and logs the storage prefixes of Kubernetes API servers, such as /registry, as their keys appear. No timer
 * runs while there is nothing to examine.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Timer } from "../../base/io/clock.ts";
import { GUARD_OFF } from "../../base/text/quota-guard-off.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import { prefixText } from "../../etcd/state/usage/resource-prefix.ts";
import { discoverRoots } from "../../etcd/state/usage/root-discovery.ts";
import { guardOffReason } from "./guard-status.ts";
import type { Limits } from "./limits.ts";

const RETRY_MS = 1000;
const FAILURE_RETRY_MS = 60_000;
const PREFIXES_SHOWN = 10;

type RootFinderHost = Pick<MemberHost, "clock" | "config" | "logger" | "onApplied" | "state">;

export class RootFinder implements Job {
  readonly #member: RootFinderHost;
  readonly #limits: Limits;
  #timer: Timer | undefined = undefined;
  #loggedRoots = 0;
  readonly #onApplied = (): void => {
    if (this.#timer === undefined && !this.#member.state.store.usage.layout.isSettled) this.#schedule(0);
  };

  constructor(member: RootFinderHost, limits: Limits) {
    this.#limits = limits;
    this.#member = member;
  }

  start(): void {
    this.#member.onApplied.add(this.#onApplied);
    this.#logRoots();
  }

  stop(): void {
    this.#member.onApplied.delete(this.#onApplied);
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#member.clock.setTimer(delayMs, () => this.#step());
  }

  #step(): void {
    const { logger, state } = this.#member;
    const { store } = state;
    this.#timer = undefined;
    try {
      const hasAdvanced = store.compaction === undefined && discoverRoots(store);
      if (!store.usage.layout.isSettled) this.#schedule(hasAdvanced ? 0 : RETRY_MS);
    } catch (error) {
      logger.warn("failed to count the resources of an API server", { error: reasonOf(error) });
      this.#schedule(FAILURE_RETRY_MS);
    }
    this.#logRoots();
  }

  #logRoots(): void {
    const { logger, state } = this.#member;
    const { roots } = state.store.usage.layout;
    const logged = this.#loggedRoots;
    this.#loggedRoots = roots.size;
    if (roots.size <= logged) return;
    const prefixes = [...roots].slice(-PREFIXES_SHOWN).map(prefixText);
    logger.info("found the keys of Kubernetes API servers", { count: roots.size, prefixes });
    const reason = guardOffReason(this.#member.config, this.#limits.guard);
    // `GuardKeeper` logs the other reasons for the quota guard (`guard-keeper.ts`) being off, when they arise.
    if (logged === 0 && (reason === "never" || reason === "no-maintenance"))
      logger.info("the quota guard is off", { reason: GUARD_OFF[reason] });
  }
}
