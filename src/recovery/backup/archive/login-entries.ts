/**
 * Removes logins from the Raft entries that go to an archive. A login's entry holds a simple token that is valid in the
 * running cluster. Tokens are not part of the stored state, so a replay gives the same state without them.
 */

import { ProtoError } from "../../../base/proto/proto-error.ts";
import { EntryType } from "../../../etcd/raft/types.ts";
import { RaftRequestReader, RequestField } from "../../../etcd/state/apply/raft-request.ts";
import { decodeEntries } from "./entries.ts";

/** The tag of field 15 as a varint. A login has no such field, so a decoder skips it. */
const UNKNOWN_TAG = 15 << 3;
const VARINT_CONTINUES = 0x80;

/**
 * Overwrites each login in these encoded entries with unknown fields, which makes it a failed login of no user. The
 * entry keeps its request ID and length, because anchors depend on them.
 */
export function eraseLogins(encoded: Uint8Array): void {
  const request = new RaftRequestReader();
  for (const { type, data } of decodeEntries(encoded, 0)) {
    if (type !== EntryType.EntryNormal || !isLogin(request, data)) continue;
    const login = data.subarray(request.start, request.end).fill(0);
    for (let at = 0; at + 1 < login.length; at += 2) login[at] = UNKNOWN_TAG;
    // With an odd length, the last zero takes two bytes.
    if (login.length % 2 === 1) login[login.length - 2] = VARINT_CONTINUES;
  }
}

function isLogin(request: RaftRequestReader, data: Uint8Array): boolean {
  try {
    request.read(data);
  } catch (error) {
    if (error instanceof ProtoError) return false;
    throw error;
  }
  return request.field === RequestField.Authenticate;
}
