/**
 * Decodes the v2 membership that `encodeV2Membership` or any etcd 3.x writes, as etcd up to 3.6 does. Our server never
 * reads it.
 */

import { utf8Text } from "../../src/base/bytes.ts";
import { isJsonObject, type ParsedJson, parseBigJson } from "../../src/base/text/big-json.ts";
import { parseVersion } from "../../src/base/text/semver.ts";
import {
  attributesFromJson,
  type Member,
  membersById,
  parseIdHex,
  raftAttributesFromJson,
  sortedIds,
} from "../../src/etcd/state/membership/member.ts";
import type { V2Membership } from "../../src/etcd/state/membership/v2-snapshot.ts";

/** Undefined when the data is malformed. Keys outside `/0` are ignored. */
export function decodeV2Membership(data: Uint8Array): V2Membership | undefined {
  const parsed = parseBigJson(utf8Text(data));
  if (!parsed.ok || !isJsonObject(parsed.value)) return undefined;
  const root = children(parsed.value.Root);
  const cluster = root === undefined ? undefined : children(root["0"]);
  if (cluster === undefined) return undefined;

  const members: Member[] = [];
  for (const [hex, node] of Object.entries(children(cluster.members) ?? {})) {
    const member = memberOf(hex, node);
    if (member === undefined) return undefined;
    members.push(member);
  }
  const removedIds: bigint[] = [];
  for (const hex of Object.keys(children(cluster.removed_members) ?? {})) {
    const id = parseIdHex(hex);
    if (id === undefined) return undefined;
    removedIds.push(id);
  }
  const text = textOf(cluster.version);
  const version = text === undefined ? undefined : parseVersion(text);
  if (text !== undefined && version === undefined) return undefined;
  return { members: membersById(members), removedIds: sortedIds(removedIds), version };
}

function memberOf(hex: string, node: ParsedJson): Member | undefined {
  const id = parseIdHex(hex);
  const nodes = children(node);
  const raftText = nodes === undefined ? undefined : textOf(nodes.raftAttributes);
  if (id === undefined || nodes === undefined || raftText === undefined) return undefined;
  const raftJson = parseBigJson(raftText);
  const raft = raftJson.ok ? raftAttributesFromJson(raftJson.value) : undefined;
  const attributesJson = parseBigJson(textOf(nodes.attributes) ?? "{}");
  const attributes = attributesJson.ok ? attributesFromJson(attributesJson.value) : undefined;
  if (raft === undefined || attributes === undefined) return undefined;
  return {
    id,
    peerURLs: raft.peerURLs,
    isLearner: raft.isLearner,
    name: attributes.name,
    clientURLs: attributes.clientURLs,
  };
}

function children(node: ParsedJson | undefined): { readonly [name: string]: ParsedJson } | undefined {
  if (!isJsonObject(node)) return undefined;
  const found = node.Children;
  return isJsonObject(found) ? found : undefined;
}

function textOf(node: ParsedJson | undefined): string | undefined {
  if (!isJsonObject(node)) return undefined;
  const value = node.Value;
  return typeof value === "string" ? value : undefined;
}
