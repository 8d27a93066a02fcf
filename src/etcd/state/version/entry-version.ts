/**
 * Finds the lowest etcd version that can read given Raft entries. The storage version must not be downgraded below it
 * (etcd server/storage/wal/version.go, which uses the version annotations in the proto files).
 *
 * Only one request type is newer than 3.5: DowngradeVersionTest, added in 3.6, which also states a required version of
 * its own.
 */

import { EntryType } from "../../../base/proto/generated/raft.ts";
import { DowngradeVersionTestRequest } from "../../../base/proto/generated/rpc.ts";
import { compareVersions, parseVersion, type Version } from "../../../base/text/semver.ts";
import { RaftRequestReader, RequestField } from "../apply/raft-request.ts";
import { V3_6 } from "./server-version.ts";

/**
 * Returns the highest version above 3.5 that any of the entries requires, or undefined if 3.5 can read them all.
 * `ofEarlierEntries` is the result for the earlier entries since the last snapshot.
 */
export function entriesMinimumVersion(
  entries: Iterable<{ readonly type: EntryType; readonly data: Uint8Array }>,
  ofEarlierEntries?: Version,
): Version | undefined {
  let highest = ofEarlierEntries;
  const request = new RaftRequestReader();
  for (const { type, data } of entries) {
    if (type !== EntryType.EntryNormal || data.length === 0) continue;
    request.read(data);
    if (request.isV2 || request.field !== RequestField.DowngradeVersionTest) continue;
    const { ver } = DowngradeVersionTestRequest.decode(data, request.start, request.end);
    for (const version of [V3_6, parseVersion(ver)]) {
      if (version !== undefined && (highest === undefined || compareVersions(highest, version) < 0)) highest = version;
    }
  }
  return highest;
}
