/**
 * Transactions: a list of conditions, and the operations to run if they all hold or if one fails. The results of each
 * branch are typed by its operations:
 *
 *   const result = await client.txn().if(compare.missing("k")).then(op.put("k", "1")).else(op.get("k")).commit();
 *   if (result.succeeded) result.results[0].header.revision; else result.results[0]?.value;
 */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  KVService,
  type RequestOp,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { copiedSelector, type KeyPrefix, type KeySelector } from "./key-range.ts";
import { type Bytes, copiedBytes, type Header, headerOf } from "./key-value.ts";
import { type Operation, requireResponse } from "./operation.ts";

/** The comparison operator of a condition. */
export type Relation = "=" | "!=" | "<" | ">";

const RELATIONS: Readonly<Record<Relation, CompareResult>> = {
  "=": CompareResult.EQUAL,
  "!=": CompareResult.NOT_EQUAL,
  "<": CompareResult.LESS,
  ">": CompareResult.GREATER,
};

/** A condition on a key, or on every key of a range. Made by {@link compare}. */
export interface Condition {
  /** @hidden */
  readonly request: (prefix: KeyPrefix) => Init<Compare>;
}

function condition(selector: KeySelector, relation: Relation, target: CompareTarget, value: Init<Compare>): Condition {
  const result: CompareResult | undefined = RELATIONS[relation];
  // An untyped caller can pass an unknown operator, which the server would treat as "=".
  if (result === undefined) throw new TypeError(`a condition compares with =, !=, < or >, not with ${relation}`);
  const keys = copiedSelector(selector);
  return { request: (prefix) => ({ result, target, ...prefix.range(keys), ...value }) };
}

/**
 * Conditions for transactions. For a key that does not exist, the version, revisions and lease are 0, and every
 * comparison of the value fails.
 */
export const compare = {
  /** Compares the key's version: the number of writes since it was created. */
  version: (selector: KeySelector, relation: Relation, version: number): Condition =>
    condition(selector, relation, CompareTarget.VERSION, { version }),
  /** Compares the revision at which the key was created. */
  createRevision: (selector: KeySelector, relation: Relation, createRevision: number): Condition =>
    condition(selector, relation, CompareTarget.CREATE, { createRevision }),
  /** Compares the revision of the key's last write. */
  modRevision: (selector: KeySelector, relation: Relation, modRevision: number): Condition =>
    condition(selector, relation, CompareTarget.MOD, { modRevision }),
  /** Compares the key's value, byte by byte. */
  value: (selector: KeySelector, relation: Relation, value: Bytes): Condition =>
    condition(selector, relation, CompareTarget.VALUE, { value: copiedBytes(value) }),
  /** Compares the ID of the key's lease. */
  lease: (selector: KeySelector, relation: Relation, lease: bigint): Condition =>
    condition(selector, relation, CompareTarget.LEASE, { lease }),
  /** Holds if the key exists. For a range, holds if the range contains at least one key. */
  exists: (selector: KeySelector): Condition => condition(selector, ">", CompareTarget.CREATE, { createRevision: 0 }),
  /** Holds if the key does not exist, or if the range is empty. */
  missing: (selector: KeySelector): Condition => condition(selector, "=", CompareTarget.CREATE, { createRevision: 0 }),
} as const;

/** The results of a list of operations, in order. */
export type Results<Ops extends readonly Operation<unknown>[]> = {
  readonly [I in keyof Ops]: Ops[I] extends Operation<infer R> ? R : never;
};

/** Which branch ran, with the results of its operations. */
export type TxnResult<Then extends readonly Operation<unknown>[], Else extends readonly Operation<unknown>[]> =
  | { readonly succeeded: true; readonly header: Header; readonly results: Results<Then> }
  | { readonly succeeded: false; readonly header: Header; readonly results: Results<Else> };

/** The parts of the client that a transaction uses. */
export interface TransactionContext {
  readonly caller: Caller;
  readonly prefix: KeyPrefix;
}

/** An immutable transaction builder. Each of `if()`, `then()` and `else()` returns a new transaction. */
export class Transaction<
  Then extends readonly Operation<unknown>[] = readonly [],
  Else extends readonly Operation<unknown>[] = readonly [],
> {
  readonly #context: TransactionContext;
  readonly #conditions: readonly Condition[];
  readonly #then: Then;
  readonly #else: Else;

  /**
   * Use `client.txn()`.
   * @internal
   */
  constructor(context: TransactionContext, conditions: readonly Condition[], then: Then, otherwise: Else) {
    this.#context = context;
    this.#conditions = conditions;
    this.#then = then;
    this.#else = otherwise;
  }

  /** Adds conditions, all of which must hold. */
  if(...conditions: readonly Condition[]): Transaction<Then, Else> {
    return new Transaction(this.#context, [...this.#conditions, ...conditions], this.#then, this.#else);
  }

  /** Sets the operations to run if all conditions hold. The name comes from etcd: a transaction is not a promise. */
  // biome-ignore lint/suspicious/noThenProperty: the name is etcd's, and the method throws if it is awaited
  then<Ops extends readonly Operation<unknown>[]>(...operations: Ops): Transaction<Ops, Else> {
    if (operations.some((operation) => typeof operation === "function"))
      throw new TypeError("a transaction is not a promise: end it with commit()");
    if (this.#then.length > 0) throw new TypeError("then() was called before: give it all operations at once");
    return new Transaction(this.#context, this.#conditions, operations, this.#else);
  }

  /** Sets the operations to run if any condition fails. */
  else<Ops extends readonly Operation<unknown>[]>(...operations: Ops): Transaction<Then, Ops> {
    if (this.#else.length > 0) throw new TypeError("else() was called before: give it all operations at once");
    return new Transaction(this.#context, this.#conditions, this.#then, operations);
  }

  /**
   * Returns this transaction as an operation to nest in another one. Its keys keep the namespace in which it was
   * created.
   */
  asOperation(): Operation<TxnResult<Then, Else>> {
    const { prefix } = this.#context;
    return {
      request: () => ({ requestTxn: this.#request(prefix) }),
      result: (_outer, response) => this.#result(prefix, requireResponse(response?.responseTxn)),
    };
  }

  /**
   * Sends the transaction. Rejects with EtcdError. With kind `ConnectionLost`, the transaction may or may not have
   * taken effect.
   */
  async commit(options: CallOptions = {}): Promise<TxnResult<Then, Else>> {
    const { caller, prefix } = this.#context;
    const request = this.#request(prefix);
    const policy = isReadOnly(request) ? "read" : "write";
    return this.#result(prefix, await caller.unary(KVService.txn, request, policy, options));
  }

  #request(prefix: KeyPrefix): Init<TxnRequest> {
    return {
      compare: this.#conditions.map((one) => one.request(prefix)),
      success: this.#then.map((operation) => operation.request(prefix)),
      failure: this.#else.map((operation) => operation.request(prefix)),
    };
  }

  #result(prefix: KeyPrefix, response: TxnResponse): TxnResult<Then, Else> {
    const header = headerOf(response);
    const { responses } = response;
    return response.succeeded
      ? { succeeded: true, header, results: resultsOf(prefix, this.#then, responses) }
      : { succeeded: false, header, results: resultsOf(prefix, this.#else, responses) };
  }
}

function resultsOf<Ops extends readonly Operation<unknown>[]>(
  prefix: KeyPrefix,
  operations: Ops,
  responses: readonly ResponseOp[],
): Results<Ops> {
  // A mapped tuple cannot be built element by element without a cast.
  return operations.map((operation, i) => operation.result(prefix, responses[i])) as unknown as Results<Ops>;
}

/** True if no branch writes. Such a transaction is safe to retry, as in clientv3. */
function isReadOnly(request: Init<TxnRequest>): boolean {
  const reads = ({ requestRange, requestTxn }: Init<RequestOp>): boolean =>
    requestRange !== undefined || (requestTxn !== undefined && isReadOnly(requestTxn));
  return (request.success ?? []).every(reads) && (request.failure ?? []).every(reads);
}
