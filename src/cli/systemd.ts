/**
 * Notifies systemd that the program is ready. A unit of `Type=notify`, such as etcd's own, fails to start without that
 * notification (etcd server/etcdmain/main.go).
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

/**
 * Loads the native add-on that sends the notification. Call it before any socket is open: the add-on's loader takes a
 * Node process report, which does a reverse DNS lookup for each connected peer.
 */
export function prepareNotification(environment: Environment): void {
  if (environment.NOTIFY_SOCKET) loadDatagramSender();
}

/** Sends READY=1 from this process. By default, systemd accepts notifications only from a unit's main process. */
export function notifySystemd(environment: Environment, logger: Logger): void {
  const address = environment.NOTIFY_SOCKET ?? "";
  const send = address !== "" && !address.startsWith("vsock") ? loadDatagramSender() : undefined;
  logger.info("notifying init daemon");
  // etcd also logs success when it does not run under systemd.
  if (address === "") logger.info("successfully notified init daemon");
  else if (send === undefined) notifyByProgram(environment, logger);
  else sendReady(send, address, logger);
}

function sendReady(send: SendDatagram, address: string, logger: Logger): void {
  try {
    send(address, utf8("READY=1"));
    logger.info("successfully notified init daemon");
  } catch (error) {
    // Retry: systemd's socket queue may be full while the machine boots.
    if (error instanceof FileError && error.code === "EAGAIN")
      setTimeout(() => sendReady(send, address, logger), RETRY_MS).unref();
    else logger.error("failed to notify systemd for readiness", { error: reasonOf(error) });
  }
}

/** True if a child of this process would have CAP_SYS_ADMIN. `status` is the content of /proc/self/status. */
export function childInheritsSysAdmin(status: string): boolean {
  // Unless the user is root, a child process gets only the ambient capabilities.
  const line = /^Uid:\s+\d+\s+0\s/m.test(status) ? /^CapEff:\s+([0-9a-f]+)$/m : /^CapAmb:\s+([0-9a-f]+)$/m;
  return (BigInt(`0x${line.exec(status)?.[1] ?? 0}`) & CAP_SYS_ADMIN) !== 0n;
}

/**
 * The fallback, which runs `systemd-notify`. That program can send this process's ID only with CAP_SYS_ADMIN. Without
 * the capability the unit needs `NotifyAccess=all`, even if it runs as root.
 */
export function notifyByProgram(
  environment: Environment,
  logger: Logger,
  hasSysAdmin: () => boolean = () => childInheritsSysAdmin(systemText("/proc/self/status") ?? ""),
): void {
  const onExit = (error: Error | null): void => {
    if (error !== null) logger.error("failed to notify systemd for readiness", { error: error.message.trim() });
    else if (!hasSysAdmin())
      logger.warn("systemd hears that this serves only with NotifyAccess=all in the unit; else the start times out");
    else logger.info("successfully notified init daemon");
  };
  try {
    execFile("systemd-notify", ["--ready"], { env: environment }, onExit);
  } catch (error) {
    // Some spawn failures are thrown synchronously (EPERM, E2BIG). None of them should stop the server.
    onExit(error as Error);
  }
}
