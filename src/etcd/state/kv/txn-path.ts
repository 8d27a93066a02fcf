/**
 * A transaction's path is the branch that it takes, plus the branches that its nested transactions take. All compares
 * see the state before the transaction. A compare may cover a million keys, so the path is evaluated in slices, over
 * several turns. Concurrent writes do not affect the result, but the revision being read must not be compacted.
 */
import type { RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { Steps } from "../mvcc/staged-write.ts";
import type { Store } from "../mvcc/store.ts";
import { Condition } from "./compare.ts";
import { StepBudget } from "./step-budget.ts";

/**
 * Number of keys examined between two checks of whether the slice must end. It is small because each value may need a
 * slow disk read.
 */
const KEYS_AT_ONCE = 16;

/** Which branch a transaction takes, and the paths of the nested transactions in that branch, in order. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly nested: readonly TxnPath[];
}

export function opsOf(request: TxnRequest, path: TxnPath): readonly RequestOp[] {
  return path.succeeded ? request.success : request.failure;
}

/** All operations on the path, nested transactions flattened. */
export function flatOps(request: TxnRequest, path: TxnPath): readonly RequestOp[] {
  return path.nested.length === 0 ? opsOf(request, path) : appendOps(request, path, []);
}

function appendOps(request: TxnRequest, path: TxnPath, into: RequestOp[]): RequestOp[] {
  let nested = 0;
  for (const op of opsOf(request, path)) {
    if (op.requestTxn === undefined) into.push(op);
    else appendOps(op.requestTxn, path.nested[nested++]!, into);
  }
  return into;
}

/** Evaluates the whole path synchronously. */
export function pathOf(store: Store, request: TxnRequest): TxnPath {
  const finder = new TxnPathFinder(store, request, Number.POSITIVE_INFINITY);
  for (;;) {
    const path = finder.step();
    if (path !== undefined) return path;
  }
}

export class TxnPathFinder {
  /** Number of compares evaluated so far. Each counts as a range in the store's metrics. */
  conditions = 0;
  readonly #store: Store;
  readonly #keysPerStep: number;
  readonly #atRevision: number;
  readonly #steps: Steps<TxnPath>;
  readonly #budget: StepBudget;

  constructor(store: Store, request: TxnRequest, keysPerStep: number) {
    this.#store = store;
    this.#keysPerStep = keysPerStep;
    this.#atRevision = store.revision;
    this.#steps = this.#pathOf(request);
    this.#budget = new StepBudget(store.backend, keysPerStep);
  }

  /**
   * Runs one slice. Returns the path, or undefined if more slices are needed. Do not call it again once it has returned
   * the path.
   */
  step(): TxnPath | undefined {
    this.#budget.restart();
    const { done, value } = this.#steps.next();
    return done ? value : undefined;
  }

  *#pathOf(request: TxnRequest): Steps<TxnPath> {
    let succeeded: boolean | undefined = true;
    for (let i = 0; i < request.compare.length && succeeded; i++) {
      const compare = request.compare[i]!;
      const condition = new Condition(this.#store, compare, this.#atRevision);
      this.conditions++;
      const keys = compare.rangeEnd.length === 0 ? 1 : Math.min(KEYS_AT_ONCE, this.#keysPerStep);
      do {
        if (this.#budget.isSpent) yield;
        succeeded = condition.holds(keys);
        this.#budget.weight += Math.max(keys, condition.weight);
      } while (succeeded === undefined);
    }
    const nested: TxnPath[] = [];
    for (const { requestTxn } of succeeded ? request.success : request.failure) {
      if (requestTxn === undefined) continue;
      if (this.#budget.isSpent) yield;
      this.#budget.weight++;
      nested.push(yield* this.#pathOf(requestTxn));
    }
    return { succeeded, nested };
  }
}
