/** Result types that printers handle besides the protobuf messages. */

import type { Event } from "../../base/proto/generated/kv.ts";
import type { HashKVResponse, ResponseHeader, StatusResponse } from "../../base/proto/generated/rpc.ts";

export interface EndpointHealth {
  readonly endpoint: string;
  readonly health: boolean;
  /** The request's duration in Go's format; empty if no request was made. */
  readonly took: string;
  /** The error message; empty if the endpoint is healthy. */
  readonly error: string;
}

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: StatusResponse;
}

export interface EndpointHashKV {
  readonly endpoint: string;
  readonly hashKV: HashKVResponse;
}

/** One watch response, with the fields of clientv3's WatchResponse. */
export interface WatchResult {
  readonly header: ResponseHeader;
  readonly events: readonly Event[];
  readonly compactRevision: number;
  readonly canceled: boolean;
  readonly created: boolean;
  readonly cancelReason: string;
}
