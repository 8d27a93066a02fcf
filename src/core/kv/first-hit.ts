/**
 * The first key of a range in the request's order, found without holding the others. Locks and elections ask for it in
 * one turn, and their name may be the prefix of all keys (ADR 0063).
 */
import type { RangeRequest } from "../../proto/generated/rpc.ts";
import type { FoundRevision, KeyEntry } from "../mvcc/key-entry.ts";
import type { HitSink } from "../mvcc/key-index.ts";
import { RangeHit } from "./range-hits.ts";
import { comparisonOf, passesFilters } from "./range-order.ts";

export class FirstHit implements HitSink {
  /** Keys of the range, those included that the request filters out. */
  found: number = 0;
  /** None or one. */
  readonly hits: RangeHit[] = [];
  /** Another key has passed the filters too. */
  more: boolean = false;
  readonly #request: RangeRequest;
  readonly #compare: (a: RangeHit, b: RangeHit) => number;

  /** Not for an order by value. */
  constructor(request: RangeRequest) {
    this.#request = request;
    this.#compare = comparisonOf(request);
  }

  add(entry: KeyEntry, found: FoundRevision): void {
    this.found++;
    if (!passesFilters(this.#request, found.main, found.created)) return;
    const hit = new RangeHit(entry, found);
    const first = this.hits[0];
    this.more = first !== undefined;
    if (first === undefined || this.#compare(hit, first) < 0) this.hits[0] = hit;
  }
}
