/** `etcd dev`: runs a temporary local cluster and the web console until interrupted. */
import { setTimeout as delay } from "node:timers/promises";
import { type ConsoleOptions, startConsole } from "../../apps/console/start-console.ts";
import { fetchPage } from "../../apps/doctor/socket-probes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { withClosing } from "../../base/io/closing.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import { EtcdClient } from "../../client/etcd-client.ts";
import type { Invocation } from "../cobra/command.ts";
import { consoleSettings, flagInRange, interruption } from "../console-flags.ts";
import { processContext } from "../etcdutl/process-context.ts";
import { toolExit } from "../etcdutl/tool-exit.ts";
import { writeOut } from "../print/output.ts";
import { retried, startDemo } from "./demo-traffic.ts";
import { DevCluster, freePorts } from "./dev-cluster.ts";

const READY_MS = 120_000;
const CALL_TIMEOUT_MS = 5000;

export async function runDev({ flags }: Invocation): Promise<void> {
  const size = flagInRange(flags, "members", { min: 1, max: 7 });
  const first = flagInRange(flags, "base-port", { min: 1, max: 65_535 });
  const settings = { ...consoleSettings(flags), isDemo: flags.bool("demo") };
  const interrupted = interruption();
  try {
    const ports = await freePorts({ first, count: 2 * size, except: settings.port });
    await withTemporaryDirectory((directory) => {
      const cluster = new DevCluster(directory, ports);
      writeOut(`Starting a cluster of ${size} in ${directory}\n`);
      return withClosing(cluster, () => Promise.race([interrupted, start(cluster, settings).then(() => interrupted)]));
    });
  } catch (error) {
    throw toolExit(error, SILENT_LOGGER);
  }
  writeOut("\nStopped the cluster and deleted its data.\n");
}

/**
 * Starts the console, the members and, with --demo, the sample traffic. The console and the traffic run until the
 * process exits.
 */
async function start(
  members: DevCluster,
  settings: Pick<ConsoleOptions, "port" | "allowWrites" | "isDemo">,
): Promise<void> {
  const { endpoints, backupUrl, auth } = members;
  const cluster = { endpoints, auth, timeoutMs: CALL_TIMEOUT_MS };
  const { url } = await startConsole({
    ...settings,
    environment: { ...processContext().environment, logger: SILENT_LOGGER },
    target: { cluster },
    backup: { url: backupUrl, identityFiles: [] },
    members,
  });
  for (const { name } of members.processes()) await members.control(name, "start");
  await Promise.all(endpoints.map((endpoint) => untilReady(members, endpoint)));
  const client = new EtcdClient(cluster);
  await retried(() => client.auth.addUser(auth.username, auth.password));
  // The role root can be granted before it exists, so `etcdctl role add root` still succeeds.
  await retried(() => client.auth.grantRole(auth.username, "root"));
  await (settings.isDemo ? startDemo(client) : client.close());
  writeOut(`
  Console:    ${url}
  Endpoints:  ${endpoints.join(",")}
  Backups:    ${backupUrl}

${settings.isDemo ? "Keys and traffic are generated samples. " : ""}Ctrl-C stops the cluster and deletes its data.
`);
}

async function untilReady(members: DevCluster, endpoint: string): Promise<void> {
  for (const deadlineMs = performance.now() + READY_MS; performance.now() < deadlineMs; await delay(100)) {
    const failed = members.processes().find(({ failure }) => failure !== undefined);
    if (failed !== undefined) throw new ToolError(`${failed.name} did not start: ${failed.failure}`);
    const page = await fetchPage(endpoint, "/health", { dialTimeoutMs: CALL_TIMEOUT_MS });
    if (page.ok && page.value.status === 200) return;
  }
  throw new ToolError(`${endpoint} was not ready after ${READY_MS / 1000} s`);
}
