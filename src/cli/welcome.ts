/** The plain lines that end the output of `npm start`. Other starts print only the log, which programs parse. */
import { resolve } from "node:path";
import { joinHostPort } from "../base/go/go-address.ts";
import { isSecure } from "../base/go/go-url.ts";
import { shellCommand } from "../base/text/shell-quote.ts";
import { terminalText } from "../base/text/terminal-text.ts";
import type { ServerConfig } from "../server/config.ts";

export function isNpmStart(environment: NodeJS.ProcessEnv): boolean {
  return environment.npm_lifecycle_event === "start" && environment.npm_package_name === "etcd-ts";
}

/** `port` is the one that the first client URL is bound to. */
export function welcomeText(config: ServerConfig, port: number): string {
  const url = config.listenClientUrls[0]!;
  const host = ["0.0.0.0", "::"].includes(url.hostname) ? "127.0.0.1" : url.hostname;
  const address = url.scheme.startsWith("unix") ? url.text : `${url.scheme}://${joinHostPort(host, port)}`;
  const command = shellCommand(["node", "dist/cli/etcdctl.js", `--endpoints=${address}`, "put", "greeting", "hello"]);
  return `
etcd-ts is ready. Stop it with Ctrl-C.
  Address:         ${address}
  Data directory:  ${terminalText(resolve(config.dataDir))}
  Try:             ${command}${isSecure(url) ? "  # with your --cacert, --cert and --key" : ""}
`;
}
