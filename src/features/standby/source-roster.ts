/**
 * Tracks the source cluster's members in a standby's record, with the URLs at which each has
 * responded. The standby uses them to find a member to read from.
 */
import { isDeepStrictEqual } from "node:util";
import type { Member } from "../../etcd/member/member.ts";
import type { CopyState } from "./copy-state.ts";
import { otherUrls, type Reached, staleUrls, withList, withReached } from "./rules/source-members.ts";
import type { Source, SourceParts } from "./source.ts";
import { type FoundSource, findSource, reach } from "./source-search.ts";

/** The parts of the standby that are needed to track the source's members. */
type RosterOwner = Pick<Member, "config" | "clock" | "logger">;

/** The backoff range for retrying the same URLs. A new member responds soon, while some members are never reachable. */
const VISIT_MS_MIN = 2000;
const VISIT_MS_MAX = 300_000;

export class SourceRoster {
  readonly #member: RosterOwner;
  readonly #copy: CopyState;
  readonly #sourceParts: SourceParts;
  /** The URLs at which members have responded, until they are saved in the record. */
  #reached: { readonly clusterId: bigint; readonly urls: Reached }[] = [];
  #visit = { urls: "", pauseMs: 0, nextMs: 0 };
  #isVisiting = false;
  #warnedOf = "";

  constructor(member: RosterOwner, copy: CopyState, sourceParts: SourceParts) {
    this.#member = member;
    this.#copy = copy;
    this.#sourceParts = sourceParts;
  }

  find(options: { readonly failed: string | undefined; readonly needsOwnCluster: boolean }): Promise<FoundSource> {
    const { hasCopy, record } = this.#copy;
    return findSource(this.#sourceParts, {
      ...options,
      endpoints: this.#member.config.follow,
      clusterId: hasCopy ? record.sourceId : 0n,
      members: record.members,
      onReached: (clusterId, urls) => {
        this.#reached = [{ clusterId, urls }];
      },
    });
  }

  /** Reads the source's member list and saves it in the record. `source` must belong to the recorded cluster. */
  async read(source: Source): Promise<void> {
    const { config, logger } = this.#member;
    const { clusterId, members: listed } = await source.members();
    const { members: known } = this.#copy.record;
    const reached = this.#reached.splice(0).flatMap((each) => (each.clusterId === clusterId ? [...each.urls] : []));
    const members = withReached(withList(known, listed), new Map(reached));
    const voters = members.filter(({ isLearner }) => !isLearner).length;
    if (!isDeepStrictEqual(members, known)) await this.#copy.save({ members, voters });
    const stale = staleUrls(members, config.follow).join(",");
    if (stale !== "" && stale !== this.#warnedOf)
      logger.warn("--follow has URLs that lead to no member of the source: update the flag", {
        urls: stale,
        "member-urls": members.flatMap(({ clientUrls }) => clientUrls).join(","),
      });
    this.#warnedOf = stale;
  }

  /** Dials, in the background, the voters that have never responded. The next {@link read} saves the result. */
  visit(): void {
    const { clock, config } = this.#member;
    const { members, sourceId: clusterId } = this.#copy.record;
    const unreached = members.filter(({ isLearner, reachedUrls }) => !isLearner && reachedUrls.length === 0);
    if (unreached.length === 0 || this.#isVisiting) return;
    const isUnknown = (url: string): boolean => !members.some(({ reachedUrls }) => reachedUrls.includes(url));
    const urls = [...config.follow, ...otherUrls(unreached, config.follow)].filter(isUnknown);
    const isRepeated = urls.join() === this.#visit.urls;
    if (isRepeated && clock.now() < this.#visit.nextMs) return;
    const pauseMs = isRepeated ? Math.min(2 * this.#visit.pauseMs + VISIT_MS_MIN, VISIT_MS_MAX) : VISIT_MS_MIN;
    this.#visit = { urls: urls.join(), pauseMs, nextMs: clock.now() + pauseMs };
    this.#isVisiting = true;
    void reach(this.#sourceParts, urls, clusterId).then((reached) => {
      this.#reached.push({ clusterId, urls: reached });
      this.#isVisiting = false;
    });
  }
}
