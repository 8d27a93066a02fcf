/** The interface through which transports and services report what a call costs. */
import type { RangeRequest, TxnRequest } from "../../base/proto/generated/rpc.ts";

/** Where a write lies in a Raft entry. `field` is its field number in InternalRaftRequest. */
export interface WritePosition {
  readonly field: number;
  readonly start: number;
  readonly end: number;
}

/** Many calls share one meter. Its methods are on the path of every request, and retain none of their arguments. */
export interface CallMeter {
  /** Returns the meter for the rest of a call whose caller has turned out to be this user. */
  forUser(username: string): CallMeter;
  sent(bytes: number): void;
  finished(): void;
  /** Counts a range or a read-only transaction. */
  read(): void;
  /** Counts an applied write. */
  wrote(applyMs: number, position: WritePosition, entry: Uint8Array): void;
  /** Counts time in which the event loop ran for the call. Time spent waiting does not count. */
  worked(ms: number, request?: RangeRequest | TxnRequest): void;
}
