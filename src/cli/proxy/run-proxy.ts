/**
 * Runs the `etcd` subcommands `gateway` and `grpc-proxy`. This module is loaded only for those two.
 * Source of behaviour: etcd server/etcdmain/main.go.
 */
import type { ProgramSpec } from "../cobra/command.ts";
import { runProgram } from "../cobra/program.ts";
import { gatewayCommand } from "./gateway-command.ts";
import { grpcProxyCommand } from "./grpc-proxy-command.ts";
import type { ProxyContext } from "./proxy-context.ts";

/**
 * Resolves to the exit status. The status is also 0 once a proxy has started; its listener then keeps the process
 * alive.
 */
export function runProxy(args: readonly string[], proxyContext: ProxyContext): Promise<number> {
  const { stdout, stderr } = proxyContext;
  return runProgram(proxyProgram(proxyContext), args, { stdout, stderr });
}

function proxyProgram(proxyContext: ProxyContext): ProgramSpec {
  return {
    use: "etcd",
    short: "etcd server",
    echoesUsageError: true,
    commands: [gatewayCommand(proxyContext), grpcProxyCommand(proxyContext)],
  };
}
