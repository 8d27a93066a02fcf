/** The names of request types for metrics and logs, by field number in InternalRaftRequest (etcd getRequestType). */
import { RequestField } from "../../state/apply/raft-request.ts";

export const REQUEST_TYPE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(RequestField).map(([name, field]) => [field, name]),
);
