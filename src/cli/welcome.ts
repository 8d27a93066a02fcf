/**
 * The welcome message that `npm start` prints once the server is ready. Other ways of starting print only the log,
 * which programs parse.
 */

import { resolve } from "node:path";
import { joinHostPort } from "../base/go/go-address.ts";
import { isSecure } from "../base/go/go-url.ts";
import { sleep } from "../base/io/clock.ts";
import { changing } from "../base/text/printed-command.ts";
import { shellCommand } from "../base/text/shell-quote.ts";
import { terminalText } from "../base/text/terminal-text.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";
import type { EtcdServer } from "../start/etcd-server.ts";
import type { ServerLogger } from "./log/zap-logger.ts";
import { writeOut } from "./print/output.ts";

const POLL_MS = 50;
const WAIT_MS_MAX = 2000;

export function isNpmStart(environment: NodeJS.ProcessEnv): boolean {
  return environment.npm_lifecycle_event === "start" && environment.npm_package_name === "etcd-ts";
}

/** Prints the message once the storage version is set, which is the last thing that a new member logs at startup. */
export async function printWelcome(server: EtcdServer, config: ServerConfig, logger: ServerLogger): Promise<void> {
  if (config.listenClientUrls.length === 0) return;
  const { member } = server.running;
  for (let waitedMs = 0; waitedMs < WAIT_MS_MAX; waitedMs += POLL_MS) {
    await sleep(member.clock, POLL_MS);
    if (member.isStopping) return;
    if (member.state.versions().storage !== undefined) break;
  }
  logger.flushSync();
  writeOut(welcomeText(config, server.clientPorts[0] ?? 0));
}

/** `port` is the port that the first client URL is actually bound to. */
export function welcomeText(config: ServerConfig, port: number): string {
  const url = config.listenClientUrls[0]!;
  const host = ["0.0.0.0", "::"].includes(url.hostname) ? "127.0.0.1" : url.hostname;
  const address = url.scheme.startsWith("unix") ? url.text : `${url.scheme}://${joinHostPort(host, port)}`;
  const command = shellCommand(changing`node dist/cli/etcdctl.js --endpoints=${address} put greeting hello`);
  return `
etcd-ts is ready. Stop it with Ctrl-C.
  Address:         ${address}
  Data directory:  ${terminalText(resolve(config.dataDir))}
  Try:             ${command}${isSecure(url) ? "  # with your --cacert, --cert and --key" : ""}
`;
}
