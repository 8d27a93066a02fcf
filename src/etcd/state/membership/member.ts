/**
 * One member of a cluster and its JSON form, in which etcd stores it (bucket `members`), proposes it
 * (ConfChange.context) and serves it to peers (`/members`):
 *
 *   {"id":10276657743932975437,"peerURLs":["http://a:2380"],"isLearner":true,"name":"a","clientURLs":["http://a:2379"]}
 *
 * isLearner, name and clientURLs are omitted when false or empty. An empty list of peer URLs is written as null, like a
 * nil slice in Go.
 * Source of behaviour: etcd server/etcdserver/api/membership/member.go.
 */

import { utf8 } from "../../../base/bytes.ts";
import { sha1Id } from "../../../base/platform.ts";
import {
  isJsonObject,
  type JsonObject,
  jsonUint64,
  type ParsedJson,
  parseBigJson,
  stringifyBigJson,
} from "../../../base/text/big-json.ts";

/** The ID with which a gRPC proxy lists itself as a member. */
export const PROXY_MEMBER_ID = 0n;

/** The attributes of a member that raft needs. */
export interface RaftAttributes {
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

/** The attributes that a member publishes once it is running. */
export interface MemberAttributes {
  /** The member's name. Empty until the member has started for the first time. */
  readonly name: string;
  readonly clientURLs: readonly string[];
}

export interface Member extends RaftAttributes, MemberAttributes {
  readonly id: bigint;
}

/** Creates a member with defaults for missing fields. All members get the same object shape. */
export function createMember(init: Partial<Member> & { readonly id: bigint }): Member {
  return {
    id: init.id,
    peerURLs: init.peerURLs ?? [],
    isLearner: init.isLearner ?? false,
    name: init.name ?? "",
    clientURLs: init.clientURLs ?? [],
  };
}

/** A member counts as started once it has published its name. */
export function isStarted(member: Member): boolean {
  return member.name !== "";
}

/**
 * The ID of a new member: the first eight bytes of SHA-1 over its sorted peer URLs, the cluster token and, for members
 * added at run time, the Unix time in seconds.
 */
export function memberId(peerURLs: readonly string[], token: string, unixSeconds: number | undefined): bigint {
  const stamp = unixSeconds === undefined ? "" : String(unixSeconds);
  return sha1Id(utf8(sortedTexts(peerURLs).join("") + token + stamp));
}

/** The ID of a cluster: the first eight bytes of SHA-1 over its sorted member IDs. */
export function clusterIdOf(memberIds: readonly bigint[]): bigint {
  const bytes = new Uint8Array(8 * memberIds.length);
  const view = new DataView(bytes.buffer);
  sortedIds(memberIds).forEach((id, i) => {
    view.setBigUint64(8 * i, id);
  });
  return sha1Id(bytes);
}

export function membersById(members: Iterable<Member>): Member[] {
  return [...members].sort((a, b) => compareIds(a.id, b.id));
}

export function sortedIds(ids: Iterable<bigint>): bigint[] {
  return [...ids].sort(compareIds);
}

function compareIds(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Sorts strings. For ASCII text such as URLs, JavaScript's order equals Go's, which compares UTF-8 bytes. */
export function sortedTexts(texts: Iterable<string>): string[] {
  return [...texts].sort();
}

/** The member as a JSON object, fields in etcd's order. */
export function memberToJson(member: Member): JsonObject {
  return { id: member.id, ...raftAttributesToJson(member), ...attributesToJson(member) };
}

export function raftAttributesToJson(attributes: RaftAttributes): JsonObject {
  return {
    peerURLs: attributes.peerURLs.length === 0 ? null : attributes.peerURLs,
    isLearner: attributes.isLearner ? true : undefined,
  };
}

export function attributesToJson(attributes: MemberAttributes): JsonObject {
  return {
    name: attributes.name === "" ? undefined : attributes.name,
    clientURLs: attributes.clientURLs.length === 0 ? undefined : attributes.clientURLs,
  };
}

export function memberText(member: Member): string {
  return stringifyBigJson(memberToJson(member));
}

/**
 * Converts parsed JSON to a member. Returns undefined if a field has the wrong type. `defaultId` is used if the JSON
 * has no ID.
 */
export function memberFromJson(json: ParsedJson, defaultId = 0n): Member | undefined {
  if (!isJsonObject(json)) return undefined;
  const id = json.id === undefined ? defaultId : jsonUint64(json.id);
  const raft = raftAttributesFromJson(json);
  const attributes = attributesFromJson(json);
  if (id === undefined || raft === undefined || attributes === undefined) return undefined;
  return {
    id,
    peerURLs: raft.peerURLs,
    isLearner: raft.isLearner,
    name: attributes.name,
    clientURLs: attributes.clientURLs,
  };
}

export function raftAttributesFromJson(json: ParsedJson): RaftAttributes | undefined {
  if (!isJsonObject(json)) return undefined;
  const peerURLs = texts(json.peerURLs);
  const isLearner = json.isLearner ?? false;
  return peerURLs === undefined || typeof isLearner !== "boolean" ? undefined : { peerURLs, isLearner };
}

export function attributesFromJson(json: ParsedJson): MemberAttributes | undefined {
  if (!isJsonObject(json)) return undefined;
  const name = json.name ?? "";
  const clientURLs = texts(json.clientURLs);
  return typeof name !== "string" || clientURLs === undefined ? undefined : { name, clientURLs };
}

/** Parses the JSON text of one member. Returns undefined if it is malformed. */
export function parseMember(text: string, defaultId = 0n): Member | undefined {
  const parsed = parseBigJson(text);
  return parsed.ok ? memberFromJson(parsed.value, defaultId) : undefined;
}

/** The body of `/members` and of a reply to `/members/promote`. */
export function membersText(members: readonly Member[]): string {
  return stringifyBigJson(members.map(memberToJson));
}

/** Reads the body of `/members`; undefined when it is not a JSON array of members. */
export function parseMembers(text: string): Member[] | undefined {
  const parsed = parseBigJson(text);
  if (!parsed.ok || !Array.isArray(parsed.value)) return undefined;
  const members: Member[] = [];
  for (const item of parsed.value as readonly ParsedJson[]) {
    const member = memberFromJson(item);
    if (member === undefined) return undefined;
    members.push(member);
  }
  return members;
}

/**
 * Parses the hexadecimal form of an ID, as used in bucket keys, headers and paths. Returns undefined if the text is not
 * hexadecimal or exceeds 64 bits.
 */
export function parseIdHex(text: string): bigint | undefined {
  if (!/^[0-9a-fA-F]+$/.test(text)) return undefined;
  const id = BigInt(`0x${text}`);
  return id < 1n << 64n ? id : undefined;
}

function texts(json: ParsedJson | undefined): readonly string[] | undefined {
  if (json === undefined || json === null) return [];
  if (!Array.isArray(json)) return undefined;
  return (json as readonly ParsedJson[]).every((item) => typeof item === "string") ? (json as string[]) : undefined;
}

export function hasSameUrls({ peerUrls }: { readonly peerUrls: readonly string[] }, member: Member): boolean {
  return sortedTexts(peerUrls).join() === sortedTexts(member.peerURLs).join();
}
