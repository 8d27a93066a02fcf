/** Every generated codec by its full name, and the repository's path. */
import assert from "node:assert/strict";
import * as auth from "../../../src/base/proto/generated/auth.ts";
import * as election from "../../../src/base/proto/generated/election.ts";
import * as etcdserver from "../../../src/base/proto/generated/etcdserver.ts";
import * as health from "../../../src/base/proto/generated/health.ts";
import * as kv from "../../../src/base/proto/generated/kv.ts";
import * as lease from "../../../src/base/proto/generated/lease.ts";
import * as lock from "../../../src/base/proto/generated/lock.ts";
import * as membership from "../../../src/base/proto/generated/membership.ts";
import * as raft from "../../../src/base/proto/generated/raft.ts";
import * as raftInternal from "../../../src/base/proto/generated/raft-internal.ts";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import * as snap from "../../../src/base/proto/generated/snap.ts";
import * as wal from "../../../src/base/proto/generated/wal.ts";
import type { MessageCodec } from "../../../src/base/proto/message-codec.ts";

export type AnyCodec = MessageCodec<object>;

export const CODECS: ReadonlyMap<string, AnyCodec> = collect([
  auth,
  election,
  etcdserver,
  health,
  kv,
  lease,
  lock,
  membership,
  raft,
  raftInternal,
  rpc,
  snap,
  wal,
]);

function collect(modules: readonly object[]): Map<string, AnyCodec> {
  const codecs = new Map<string, AnyCodec>();
  for (const module of modules) {
    for (const value of Object.values(module)) {
      if (typeof value === "object" && value !== null && "typeName" in value && "decode" in value) {
        const codec = value as AnyCodec;
        codecs.set(codec.typeName, codec);
      }
    }
  }
  assert.ok(codecs.size > 140, `${codecs.size} codecs`);
  return codecs;
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}
