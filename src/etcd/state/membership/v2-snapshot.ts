/**
 * The data of a raft snapshot (`.snap` files and MsgSnap): the membership, in the JSON format of etcd's old v2 store.
 * etcd 3.7 and this server only write it; etcd up to 3.6 and etcdutl read the members from it.
 *
 *   {"Root": node "/" {
 *      "0": { "members": { <hex id>: { "raftAttributes": JSON, "attributes": JSON } },
 *             "removed_members": { <hex id>: "" }, "version": "3.7.0" },
 *      "1": {} },
 *    "WatcherHub":{"EventHistory":{...the last 1000 changes...}}, "CurrentIndex":n, "Stats":{...}, "CurrentVersion":2}
 *
 * Each value is one write to the v2 store and gets the next index. A directory gets the index of the first write below
 * it. Members are written in ID order (etcd uses the random order of a Go map), so equal members produce equal bytes.
 * Source of behaviour: etcd server/etcdserver/api/v2store, membership.RaftCluster.Store.
 */

import { idHex, utf8 } from "../../../base/bytes.ts";
import { type JsonObject, type JsonValue, stringifyBigJson } from "../../../base/text/big-json.ts";
import { type Version, versionText } from "../../../base/text/semver.ts";
import { attributesToJson, type Member, membersById, raftAttributesToJson, sortedIds } from "./member.ts";

export interface V2Membership {
  readonly members: readonly Member[];
  readonly removedIds: readonly bigint[];
  readonly version: Version | undefined;
}

const EVENTS_KEPT = 1000;
const NEVER_EXPIRES = "0001-01-01T00:00:00Z";

/** Encodes the membership as the bytes of `Snapshot.data`. */
export function encodeV2Membership(membership: V2Membership): Uint8Array {
  const store = new V2Store();
  for (const member of membersById(membership.members)) {
    const path = `/0/members/${idHex(member.id)}`;
    store.write("create", `${path}/raftAttributes`, stringifyBigJson(raftAttributesToJson(member)));
    if (member.clientURLs.length > 0) {
      store.write("set", `${path}/attributes`, stringifyBigJson(attributesToJson(member)));
    }
  }
  for (const id of sortedIds(membership.removedIds)) store.write("create", `/0/removed_members/${idHex(id)}`, "");
  if (membership.version !== undefined) store.write("set", "/0/version", versionText(membership.version));
  return utf8(stringifyBigJson(store.toJson()));
}

interface V2Node {
  readonly path: string;
  readonly index: number;
  /** The value of a key. Undefined for a directory. */
  readonly value: string | undefined;
  readonly children: Map<string, V2Node>;
}

/** A minimal v2 store, enough to serialize a newly filled one: two namespaces, writes of new keys, and counters. */
class V2Store {
  readonly #root: V2Node;
  readonly #events: JsonObject[] = [];
  #index = 0;
  #creates = 0;
  #sets = 0;

  constructor() {
    this.#root = directory("/", 0);
    this.#root.children.set("0", directory("/0", 0));
    this.#root.children.set("1", directory("/1", 0));
  }

  write(action: "create" | "set", path: string, value: string): void {
    const index = ++this.#index;
    if (action === "create") this.#creates++;
    else this.#sets++;
    const names = path.split("/").slice(1);
    let at = this.#root;
    for (const name of names.slice(0, -1)) {
      let next = at.children.get(name);
      if (next === undefined) {
        next = directory(`${at === this.#root ? "" : at.path}/${name}`, index);
        at.children.set(name, next);
      }
      at = next;
    }
    at.children.set(names.at(-1)!, { path, index, value, children: new Map() });
    this.#events.push({ action, node: { key: path, value, modifiedIndex: index, createdIndex: index } });
  }

  toJson(): JsonObject {
    const written = this.#events.length;
    const size = Math.min(written, EVENTS_KEPT);
    const ring: JsonValue[] = Array.from({ length: EVENTS_KEPT }, () => null);
    for (let i = written - size; i < written; i++) ring[i % EVENTS_KEPT] = this.#events[i]!;
    const back = written % EVENTS_KEPT;
    return {
      Root: nodeToJson(this.#root),
      WatcherHub: {
        EventHistory: {
          Queue: {
            Events: ring,
            Size: size,
            Front: written > EVENTS_KEPT ? back : 0,
            Back: back,
            Capacity: EVENTS_KEPT,
          },
          StartIndex: written === 0 ? 0 : written - size + 1,
          LastIndex: written,
        },
      },
      CurrentIndex: this.#index,
      Stats: {
        getsSuccess: 0,
        // etcd reads the members once before it writes them, and that read fails, so its statistics count one failed
        // get.
        getsFail: 1,
        setsSuccess: this.#sets,
        setsFail: 0,
        deleteSuccess: 0,
        deleteFail: 0,
        updateSuccess: 0,
        updateFail: 0,
        createSuccess: this.#creates,
        createFail: 0,
        compareAndSwapSuccess: 0,
        compareAndSwapFail: 0,
        compareAndDeleteSuccess: 0,
        compareAndDeleteFail: 0,
        expireCount: 0,
        watchers: 0,
      },
      CurrentVersion: 2,
    };
  }
}

function directory(path: string, index: number): V2Node {
  return { path, index, value: undefined, children: new Map() };
}

function nodeToJson(node: V2Node): JsonObject {
  const names = [...node.children.keys()].sort();
  return {
    Path: node.path,
    CreatedIndex: node.index,
    ModifiedIndex: node.index,
    ExpireTime: NEVER_EXPIRES,
    Value: node.value ?? "",
    Children: node.value === undefined ? new Map(names.map((n) => [n, nodeToJson(node.children.get(n)!)])) : null,
  };
}
