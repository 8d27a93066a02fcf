/**
 * Finds state in a database that would prevent a member from starting or accepting writes, and explains how to fix it.
 */

import { AlarmType } from "../../base/proto/generated/rpc.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { changing } from "../../base/text/printed-command.ts";
import { compareVersions } from "../../base/text/semver.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { loadAlarms } from "../../etcd/state/alarm/alarm-store.ts";
import type { Backend } from "../../etcd/state/mvcc/backend.ts";
import { SERVER_MINOR_VERSION } from "../../etcd/state/version/server-version.ts";
import { loadStorageVersion } from "../../etcd/state/version/storage-version.ts";

const GIB = 2 ** 30;
const DEFAULT_QUOTA_GIB = 2;

/** Returns one message for each problem. */
export function startObstacles(backend: Pick<Backend, "get" | "scan" | "sizeBytes">): string[] {
  const obstacles: string[] = [];
  const alarms = new Set(loadAlarms(backend).map(({ alarm }) => alarm));
  const size = humanBytes(backend.sizeBytes);
  const disarm = shellCommand(changing`etcdctl alarm disarm`);
  if (alarms.has(AlarmType.NOSPACE))
    obstacles.push(
      `the NOSPACE alarm is still raised, so writes are refused. Start with --quota-backend-bytes above ${size}, ` +
        `then run: ${disarm}`,
    );
  if (alarms.has(AlarmType.CORRUPT))
    obstacles.push(
      "the CORRUPT alarm is still raised, so requests are refused. If this data is from a healthy member, " +
        `start it and run: ${disarm}`,
    );
  if (backend.sizeBytes >= DEFAULT_QUOTA_GIB * GIB)
    obstacles.push(
      `the database (${size}) exceeds the default quota of ${DEFAULT_QUOTA_GIB} GiB. To take writes, start with a ` +
        `larger one, such as --quota-backend-bytes=${Math.ceil((1.5 * backend.sizeBytes) / GIB) * GIB}`,
    );
  const version = loadStorageVersion(backend);
  if (version !== undefined && compareVersions(version, SERVER_MINOR_VERSION) > 0)
    obstacles.push(
      `the storage version ${version.major}.${version.minor} is too new for this server. Start that release of etcd, ` +
        "or use its `etcdutl migrate` first",
    );
  return obstacles;
}
