/**
 * Translates requests to the etcd v2 store. Releases up to 3.5 used them to publish members' names and client URLs and
 * the cluster version, and they remain in the Raft log after an upgrade (etcd 3.6 server/etcdserver/apply_v2.go).
 *
 *   | ID=1 | method=2 | path=3 | value=4 | ... |     the payload itself, or field 2 of an InternalRaftRequest
 */

import { V2Request } from "../../../base/proto/generated/etcdserver.ts";
import { ClusterMemberAttrSetRequest, ClusterVersionSetRequest } from "../../../base/proto/generated/membership.ts";
import { parseBigJson } from "../../../base/text/big-json.ts";
import { attributesFromJson, parseIdHex } from "../membership/member.ts";
import { encodeRaftRequest, type RaftRequestReader, RequestField, V2_FIELD } from "./raft-request.ts";

const ATTRIBUTES_PATH = /^\/0\/members\/([0-9a-f]+)\/attributes$/;

/**
 * Returns the equivalent v3 payload, or undefined for a request on v2 keys, which this release does not store.
 * `request` must already have parsed `payload`.
 */
// DIVERGES: etcd 3.7 panics on such an entry, at every start until a snapshot covers the entry.
export function translateV2Request(request: RaftRequestReader, payload: Uint8Array): Uint8Array | undefined {
  const { id, method, path, value } =
    request.field === V2_FIELD ? V2Request.decode(payload, request.start, request.end) : V2Request.decode(payload);
  if (method !== "PUT") return undefined;
  if (path === "/0/version") {
    const version = ClusterVersionSetRequest.encode({ ver: value });
    return encodeRaftRequest(RequestField.ClusterVersionSet, version, id);
  }
  const memberID = parseIdHex(ATTRIBUTES_PATH.exec(path)?.[1] ?? "");
  const json = parseBigJson(value);
  const attributes = json.ok ? attributesFromJson(json.value) : undefined;
  if (memberID === undefined || attributes === undefined) return undefined;
  const memberAttributes = { name: attributes.name, clientUrls: [...attributes.clientURLs] };
  const published = ClusterMemberAttrSetRequest.encode({ memberID, memberAttributes });
  return encodeRaftRequest(RequestField.ClusterMemberAttrSet, published, id);
}
