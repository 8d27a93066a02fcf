/** Tells systemd that a program serves: units of `Type=notify`, as etcd's own is, count as failed until then (etcd server/etcdmain/main.go). */
import { execFile } from "node:child_process";
import type { Logger } from "../io/logger.ts";
import { systemText } from "../io/node/system-text.ts";

const CAP_SYS_ADMIN = 1n << 21n;

/** Whether a program that this process starts has CAP_SYS_ADMIN. `status`: the text of /proc/self/status. */
export function passesOnSysAdmin(status: string): boolean {
  // The children of other users than root get only the ambient set.
  const line = /^Uid:\s+\d+\s+0\s/m.test(status) ? /^CapEff:\s+([0-9a-f]+)$/m : /^CapAmb:\s+([0-9a-f]+)$/m;
  return (BigInt(`0x${line.exec(status)?.[1] ?? 0}`) & CAP_SYS_ADMIN) !== 0n;
}

/**
 * By systemd's own program, since Node has no datagram sockets of that kind. It can send our process ID only with
 * CAP_SYS_ADMIN; any other unit, also one of root, needs `NotifyAccess=all`.
 * Without systemd the log says the same, as etcd's does.
 */
export function notifySystemd(
  environment: Readonly<Record<string, string | undefined>>,
  logger: Logger,
  hasSysAdmin: () => boolean = () => passesOnSysAdmin(systemText("/proc/self/status") ?? ""),
): void {
  const told = (error: Error | null): void => {
    if (error !== null) logger.error("failed to notify systemd for readiness", { error: error.message.trim() });
    else if (environment.NOTIFY_SOCKET && !hasSysAdmin())
      logger.warn("systemd hears that this serves only with NotifyAccess=all in the unit; else the start times out");
    else logger.info("successfully notified init daemon");
  };
  logger.info("notifying init daemon");
  if (!environment.NOTIFY_SOCKET) {
    told(null);
    return;
  }
  try {
    execFile("systemd-notify", ["--ready"], { env: environment }, told);
  } catch (error) {
    // Some failures to start a program are thrown (EPERM, E2BIG). None is a reason to end.
    told(error as Error);
  }
}
