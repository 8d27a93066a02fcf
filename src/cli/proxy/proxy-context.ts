/** The process dependencies of `gateway` and `grpc-proxy`: clock, logger, output and DNS. Tests supply their own. */

import type { Clock } from "../../base/io/clock.ts";
import type { Random } from "../../base/io/random.ts";
import type { ResolveSrv } from "../../client/connection/srv-clients.ts";
import type { LogLevel } from "../../etcd/member/config/config.ts";
import { hostAddresses, srvRecords } from "../../wire/socket/host-lookup.ts";
import type { ServerLogger } from "../log/zap-logger.ts";
import { notifySystemd } from "../systemd.ts";

export interface ProxyContext {
  /** The whole command line with the program's name, for the log. */
  readonly commandLine: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly openLogger: (level: LogLevel) => ServerLogger;
  readonly stdout: (text: string) => void;
  readonly stderr: (text: string) => void;
  /** Resolves to all addresses of a host. Rejects if it has none. */
  readonly lookupHost: (host: string) => Promise<readonly string[]>;
  readonly resolveSrv: ResolveSrv;
}

/** DNS lookups through the machine's resolver. */
export const SYSTEM_DNS: Pick<ProxyContext, "lookupHost" | "resolveSrv"> = {
  lookupHost: async (host) => {
    if (host === "") throw new Error("no such host");
    return hostAddresses(host);
  },
  resolveSrv: srvRecords,
};

/** Notifies systemd that the proxy is ready. */
export function announceReady(logger: ServerLogger): void {
  notifySystemd(process.env, logger.with({ caller: "etcdmain/main.go" }));
}
