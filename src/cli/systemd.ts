/**
 * Notifies systemd that the program is ready. A unit of `Type=notify`, such as etcd's own, fails to start without that
 * notification (etcd server/etcdmain/main.go).
 */
import { utf8 } from "../base/bytes.ts";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { FileError } from "../base/io/file-system.ts";
import type { Logger } from "../base/io/logger.ts";
import { sendDatagram } from "../base/io/node/unix-datagram.ts";

const RETRY_MS = 50;

/** Sends READY=1 from this process. By default, systemd accepts notifications only from a unit's main process. */
export function notifySystemd(environment: Readonly<Record<string, string | undefined>>, logger: Logger): void {
  logger.info("notifying init daemon");
  sendReady(environment.NOTIFY_SOCKET ?? "", logger);
}

function sendReady(address: string, logger: Logger): void {
  try {
    // etcd also logs success when it does not run under systemd.
    if (address !== "") sendDatagram(address, utf8("READY=1"));
    logger.info("successfully notified init daemon");
  } catch (error) {
    // Retry: systemd's socket queue may be full while the machine boots.
    if (error instanceof FileError && error.code === "EAGAIN")
      setTimeout(() => sendReady(address, logger), RETRY_MS).unref();
    else logger.error("failed to notify systemd for readiness", { error: reasonOf(error) });
  }
}
