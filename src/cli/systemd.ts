/**
 * Tells systemd that a program serves: units of `Type=notify`, as etcd's own is, count as failed until then (etcd
 * server/etcdmain/main.go).
 */
import { execFile } from "node:child_process";
import { utf8 } from "../base/bytes.ts";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { FileError } from "../io/file-system.ts";
import type { Logger } from "../io/logger.ts";
import { systemText } from "../io/node/system-text.ts";
import { loadDatagramSender, type SendDatagram } from "../io/node/unix-datagram.ts";

type Environment = Readonly<Record<string, string | undefined>>;

const CAP_SYS_ADMIN = 1n << 21n;
const RETRY_MS = 50;

/** Loads the add-on before any socket is open: its loader takes a process report, which looks up each peer's name. */
export function prepareNotification(environment: Environment): void {
  if (environment.NOTIFY_SOCKET) loadDatagramSender();
}

/** Sends READY=1 from this process, the only one that systemd listens to by default. */
export function notifySystemd(environment: Environment, logger: Logger): void {
  const address = environment.NOTIFY_SOCKET ?? "";
  const send = address !== "" && !address.startsWith("vsock") ? loadDatagramSender() : undefined;
  logger.info("notifying init daemon");
  // Without systemd, etcd logs the same.
  if (address === "") logger.info("successfully notified init daemon");
  else if (send === undefined) notifyByProgram(environment, logger);
  else sendReady(send, address, logger);
}

function sendReady(send: SendDatagram, address: string, logger: Logger): void {
  try {
    send(address, utf8("READY=1"));
    logger.info("successfully notified init daemon");
  } catch (error) {
    // systemd's queue may be full while the machine boots.
    if (error instanceof FileError && error.code === "EAGAIN")
      setTimeout(() => sendReady(send, address, logger), RETRY_MS).unref();
    else logger.error("failed to notify systemd for readiness", { error: reasonOf(error) });
  }
}

/** Whether a program that this process starts has CAP_SYS_ADMIN. `status`: the text of /proc/self/status. */
export function passesOnSysAdmin(status: string): boolean {
  // The children of other users than root get only the ambient set.
  const line = /^Uid:\s+\d+\s+0\s/m.test(status) ? /^CapEff:\s+([0-9a-f]+)$/m : /^CapAmb:\s+([0-9a-f]+)$/m;
  return (BigInt(`0x${line.exec(status)?.[1] ?? 0}`) & CAP_SYS_ADMIN) !== 0n;
}

/**
 * The fallback, by systemd's own program. It can send our process ID only with CAP_SYS_ADMIN; any other unit, also one
 * of root, needs `NotifyAccess=all`.
 */
export function notifyByProgram(
  environment: Environment,
  logger: Logger,
  hasSysAdmin: () => boolean = () => passesOnSysAdmin(systemText("/proc/self/status") ?? ""),
): void {
  const told = (error: Error | null): void => {
    if (error !== null) logger.error("failed to notify systemd for readiness", { error: error.message.trim() });
    else if (!hasSysAdmin())
      logger.warn("systemd hears that this serves only with NotifyAccess=all in the unit; else the start times out");
    else logger.info("successfully notified init daemon");
  };
  try {
    execFile("systemd-notify", ["--ready"], { env: environment }, told);
  } catch (error) {
    // Some failures to start a program are thrown (EPERM, E2BIG). None is a reason to end.
    told(error as Error);
  }
}
