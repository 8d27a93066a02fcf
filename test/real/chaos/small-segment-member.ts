/**
 * The `etcd` program with WAL segments of 1 MiB instead of 64, so that a test's disk can be small enough to fill in
 * seconds. It takes etcd's flags.
 */
import { readFileSync } from "node:fs";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { NodeFileSystem } from "../../../src/base/io/node/file-system.ts";
import { NodeRandom } from "../../../src/base/io/node/random.ts";
import { readDefaultHost } from "../../../src/cli/config/default-host.ts";
import { serverCommand } from "../../../src/cli/config/server-command.ts";
import { openLogger } from "../../../src/cli/log/zap-logger.ts";
import { programVersions } from "../../../src/cli/program-versions.ts";
import { startEtcdServer } from "../../../src/start/etcd-server.ts";

const command = serverCommand({
  args: ["etcd", ...process.argv.slice(2)],
  environment: process.env,
  readFile: (path) => readFileSync(path),
  openLogger,
  defaultHost: readDefaultHost,
  stdout: (text) => process.stdout.write(text),
  stderr: (text) => process.stderr.write(text),
  versions: programVersions(),
});
if (command.kind === "exit") process.exit(command.status);
const { config, logger } = command;
const server = await startEtcdServer(
  { ...config, walSegmentBytes: 2 ** 20 },
  { clock: new NodeClock(), random: new NodeRandom(), fileSystem: new NodeFileSystem(), logger },
);
process.on("SIGTERM", () => void server.close().then(() => process.exit(0)));
const reason = await server.ended;
logger.error("the member ended", { reason: reason.message });
logger.flushSync();
process.exit(1);
