/**
 * Warns while the peer port would accept a client's certificate as a peer's. This matters only if authentication is
 * enabled; otherwise the client may do everything anyway. Both the CA files and the authentication setting can change
 * at run time. `etcdctl doctor` reads the result from a metric.
 */

import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { timerJob } from "../../etcd/member/upkeep/job.ts";
import {
  authorityFiles,
  SHARED_AUTHORITY_FIX,
  SHARED_AUTHORITY_RISK,
  sharedAuthority,
} from "../../wire/tls/shared-authority.ts";
import { readTlsFile, WatchedFiles } from "../../wire/tls/watched-files.ts";

/** The parts of a running member that the warning uses. */
type WarningMember = Pick<Member, "config" | "clock" | "logger" | "state">;

const CHECK_MS = 2000;

export function peerPortWarning(member: WarningMember): Feature {
  const files = new WatchedFiles(authorityFiles(member.config));
  let shared: string | undefined;
  let wasExposed = false;
  const check = (): boolean => {
    const { enabled } = member.state.auth;
    if (enabled && files.changed()) shared = sharedAuthority(member.config, readTlsFile);
    const isExposed = enabled && shared !== undefined;
    if (isExposed && !wasExposed)
      member.logger.warn(SHARED_AUTHORITY_RISK, { reason: shared, hint: SHARED_AUTHORITY_FIX });
    wasExposed = isExposed;
    return isExposed;
  };
  return {
    ...timerJob(member.clock, { periodMs: CHECK_MS, runsAtStart: true }, check),
    metrics: (families) =>
      families.gauge(
        "etcd_ts_maintenance_clients_pass_as_peers",
        "1 if authentication is enabled, and a client's certificate would pass at the peer port.",
        () => Number(check()),
      ),
  };
}
