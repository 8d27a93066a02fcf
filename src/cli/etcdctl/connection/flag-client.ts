/**
 * Builds an {@link EtcdClient} from etcdctl's global flags and ETCDCTL_ variables, for commands that only etcd-ts has.
 */

import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { parseEndpoint } from "../../../client/connection/endpoint.ts";
import { EtcdError } from "../../../client/errors.ts";
import { EtcdClient, type EtcdClientOptions } from "../../../client/etcd-client.ts";
import { withPortProbe, withProxy } from "../../../wire/client/failure-evidence.ts";
import { clientIntervalMs } from "../../../wire/http2/keepalive.ts";
import type { Invocation } from "../../cobra/command.ts";
import type { FlagSet } from "../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { connectionHint } from "./failure-hint.ts";
import { badArgs, clientSettings } from "./session.ts";
import { tlsWithoutFlags } from "./tls-files.ts";

export interface FlagClientOptions extends EtcdClientOptions {
  readonly endpoints: readonly string[];
}

/**
 * Builds the client options from the flags. `--command-timeout` limits each call. Call this only once per command,
 * because it may prompt for a password and it copies the environment into the global flags. Throws {@link CommandExit}.
 */
export async function clientOptions(invocation: Invocation, globalFlags?: FlagSet): Promise<FlagClientOptions> {
  const config = (await clientSettings(invocation, globalFlags)).config();
  const { endpoints, tls, username, password, token, proxyFor } = config;
  if (endpoints.length === 0) throw badArgs("--endpoints is empty");
  try {
    for (const endpoint of endpoints) parseEndpoint(endpoint, tls !== undefined);
  } catch (error) {
    throw badArgs(reasonOf(error));
  }
  return {
    endpoints,
    tls,
    auth: username === "" ? undefined : { username, password },
    dialTimeoutMs: positive(config.dialTimeoutMs),
    timeoutMs: Math.max(1, invocation.flags.durationMs("command-timeout")),
    keepaliveIntervalMs: clientIntervalMs(config.keepaliveTimeMs),
    keepaliveTimeoutMs: positive(config.keepaliveTimeoutMs),
    messageBytesMax: positive(config.receiveBytesMax),
    machine: { schemeTls: tlsWithoutFlags, proxyFor, token, userAgent: invocation.command.path },
  };
}

/**
 * Runs `work` with a client, and then closes the client. On an {@link EtcdError}, the command exits with its message
 * and code 1.
 */
export async function withClient<T>(
  invocation: Invocation,
  work: (client: EtcdClient, options: FlagClientOptions) => Promise<T>,
): Promise<T> {
  const options = await clientOptions(invocation);
  const client = new EtcdClient(options);
  try {
    return await work(client, options);
  } catch (error) {
    throw error instanceof EtcdError
      ? new CommandExit(ExitCode.Error, error.message, await unreachableHint(error, options))
      : error;
  } finally {
    await client.close();
  }
}

export async function unreachableHint(error: unknown, options: FlagClientOptions): Promise<string | undefined> {
  if (!(error instanceof EtcdError)) return undefined;
  if (error.kind !== "NotConnected") return await unreachableHint(error.cause, options);
  const endpoint = options.endpoints.find((each) => error.message.includes(each)) ?? options.endpoints[0]!;
  // Remove the endpoint from the message, so that its name cannot match a hint's pattern.
  const reason = error.message.replace(endpoint, "");
  const failure = { endpoint, reason, usesTls: parseEndpoint(endpoint, options.tls !== undefined).tls };
  return connectionHint(await withPortProbe(withProxy(failure, options.machine?.proxyFor)));
}

function positive(value: number): number | undefined {
  return value >= 1 ? value : undefined;
}
