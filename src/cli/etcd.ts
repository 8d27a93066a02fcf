/**
 * The `etcd` program: parses flags and environment variables, then runs the server until a signal or a failure stops
 * it. In `dist/` it is `etcd.cjs`, started by `etcd.js` (`launch.ts`). The subcommands `gateway` and `grpc-proxy` are
 * in `proxy.ts`.
 * Exit statuses: 0 for help and version, 1 for an invalid configuration or a failed start, 2 for invalid flags. After a
 * shutdown on a signal, the process terminates with that signal.
 * Source of behaviour: etcd server/etcdmain.
 */

import { readdirSync, readFileSync } from "node:fs";
import { reasonOf } from "../base/errors/failure-reason.ts";
import type { LogFields } from "../base/io/logger.ts";
import { NodeClock } from "../base/io/node/clock.ts";
import { codeOf, fileErrorText } from "../base/io/node/file-error.ts";
import { NodeFileSystem } from "../base/io/node/file-system.ts";
import { reopenLogFiles } from "../base/io/node/log-reopening.ts";
import { NodeRandom } from "../base/io/node/random.ts";
import { keepOwnerOf } from "../base/io/node/service-owner.ts";
import { type Problem, remedyFields, remedyLines, type Step } from "../base/remedy/problem.ts";
import { StartRefusal } from "../etcd/disk/bootstrap-error.ts";
import { dataDir } from "../etcd/disk/data-dir.ts";
import { walExists } from "../etcd/disk/wal/wal-reader.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";
import { MemberRemovedError } from "../etcd/member/peer/peer-error.ts";
import { parseUrlsMap } from "../etcd/state/membership/member-urls.ts";
import { FORMER_ROOT_FILES } from "../recovery/rules/former-markers.ts";
import { SET_ASIDE_FOLDER } from "../recovery/rules/markers.ts";
import { DiscoveryError } from "../start/discovery/join-cluster.ts";
import { startEtcdServer } from "../start/etcd-server.ts";
import { damageRemedy, fatalDamage, foreignDatabaseRemedy, type Machine, removalRemedy } from "../start/next-step.ts";
import { ForeignDatabaseError, RecordedRemovalError, UnusableFilesError } from "../start/refusal.ts";
import { readDefaultHost } from "./config/default-host.ts";
import { locationRefusal } from "./config/location-check.ts";
import type { MissedLocation } from "./config/missed-locations.ts";
import { serverCommand } from "./config/server-command.ts";
import { startFields } from "./config/start-fields.ts";
import { failureAdvice } from "./failure/failure-advice.ts";
import { diskAdvice } from "./failure/system-advice.ts";
import { restartWithLargerHeap } from "./larger-heap.ts";
import { logProcessWarnings } from "./log/process-warnings.ts";
import { openLogger, type ServerLogger } from "./log/zap-logger.ts";
import { writeError, writeOut } from "./print/output.ts";
import { exitOnUncaughtException, stackOf } from "./print/uncaught.ts";
import { machineFields, programVersions } from "./program-versions.ts";
import { prepareProcess } from "./server-process.ts";
import { exitBySignal, exitsWithTerminal, signalText } from "./signals.ts";
import { notifySystemd } from "./systemd.ts";
import { pauseOptimizer } from "./v8-flags.ts";
import { isNpmStart, printWelcome } from "./welcome.ts";

prepareProcess();
void startServer();

async function startServer(): Promise<void> {
  const command = serverCommand({
    args: ["etcd", ...process.argv.slice(2)],
    environment: process.env,
    readFile: (path) => readFileSync(path),
    openLogger,
    onDataDir: keepOwnerOf,
    defaultHost: readDefaultHost,
    stdout: writeOut,
    stderr: writeError,
    versions: programVersions(),
  });
  if (command.kind === "exit") {
    process.exitCode = command.status;
    return;
  }
  const { config, configFile, logger, missedLocations } = command;
  await run({ ...config, configFile }, logger, missedLocations);
}

async function run(config: ServerConfig, logger: ServerLogger, missed: readonly MissedLocation[]): Promise<void> {
  logProcessWarnings(logger);
  exitOnUncaughtException((error) => {
    logger.fatal("the program failed and ends", {
      error: reasonOf(error),
      stacktrace: stackOf(error),
    });
  });
  const platform = {
    clock: new NodeClock(),
    random: new NodeRandom(),
    fileSystem: new NodeFileSystem(),
    logger,
    pauseOptimizer,
  };
  let server: Awaited<ReturnType<typeof startEtcdServer>> | undefined;
  let isStopping = false;
  const onSignal = (signal: NodeJS.Signals): void => {
    if (isStopping) return;
    isStopping = true;
    logger.info("received signal; shutting down", { signal: signalText(signal) });
    void (async () => {
      await server?.close().catch((error: unknown) => exitAfterFailure(error, config, logger));
      logger.flushSync();
      exitBySignal(signal);
    })();
  };
  process.on("SIGTERM", onSignal);
  process.on("SIGINT", onSignal);
  // On a terminal, SIGHUP means that the terminal closed, and stops the member. Without one (a service, nohup), it
  // comes from logrotate and reopens the log files.
  if (exitsWithTerminal()) process.on("SIGHUP", onSignal);
  else process.on("SIGHUP", () => void reopenLogs(logger));
  const misplaced = await locationRefusal(missed, platform.fileSystem);
  if (misplaced !== undefined) {
    await logger.settle();
    logger.fatal("failed to start: a setting that says where the data or its backup lives is not in effect", {
      error: misplaced,
      "next-step": "correct that setting, or remove it if it is outdated. No data was changed",
    });
    process.exit(1);
  }
  if (!inspectDataDir(config.dataDir, logger)) process.exit(1);
  try {
    const { db, wal } = dataDir(config.dataDir, config.walDir);
    restartWithLargerHeap(db, logger);
    const memberInitialized = await walExists(platform.fileSystem, wal);
    logger.info("starting an etcd server", { ...machineFields(), ...startFields(config, { memberInitialized }) });
    server = await startEtcdServer(config, platform);
  } catch (error) {
    await logger.settle();
    if (isStopping) return;
    logAsEtcd(error, config, logger);
    await exitIfDamaged(error, config, platform);
    const removal = isRemoval(error) ? await removalProblem(config, platform) : undefined;
    await logger.settle();
    exitAfterFailedStart(error, removal ?? failureAdvice(error, config), logger);
  }
  notifySystemd(process.env, logger);
  if (isNpmStart(process.env)) void printWelcome(server, config, logger);
  const reason = await server.ended;
  if (isStopping) return;
  if (reason instanceof MemberRemovedError) {
    warnOfRemoval(logger);
    await server.close();
    const { remedy } = await removalProblem(config, platform);
    await logger.settle();
    logLast(logger, "the member was removed from its cluster, and it stops", { error: reason.message }, remedy);
    process.exit(0);
  }
  await exitIfDamaged(reason, config, platform);
  await logger.settle();
  exitAfterFailure(reason, config, logger);
}

/** Reopens the log files on SIGHUP. DIVERGES: SIGHUP terminates etcd. */
async function reopenLogs(logger: ServerLogger): Promise<void> {
  const results = await reopenLogFiles();
  logger.info(results.length === 0 ? "received SIGHUP; nothing to do" : "received SIGHUP; reopening log files");
  for (const result of results)
    if (result.status === "rejected")
      logger.warn("failed to reopen a log file; writing on to the old one", { error: reasonOf(result.reason) });
}

/**
 * If the error means damaged data or another cluster's database, logs the next step and exits with status 1.
 * DIVERGES: etcd names no next step, and often panics.
 */
async function exitIfDamaged(
  error: unknown,
  config: ServerConfig,
  { logger, ...machine }: Machine & { readonly logger: ServerLogger },
): Promise<void> {
  if (error instanceof ForeignDatabaseError) {
    const remedy = await foreignDatabaseRemedy(config, machine.fileSystem, error);
    await logger.settle();
    logLast(logger, "the member's database is another cluster's, and it stops", { error: error.message }, remedy);
    process.exit(1);
  }
  const damage = fatalDamage(error, config);
  if (damage === undefined) return;
  const remedy = await damageRemedy(damage, config, machine, error instanceof UnusableFilesError ? error : undefined);
  await logger.settle();
  logLast(logger, "the member's data is damaged, and it stops", { error: reasonOf(error) }, remedy);
  process.exit(1);
}

function exitAfterFailure(reason: unknown, config: ServerConfig, logger: ServerLogger): never {
  const problem = failureAdvice(reason, config);
  logLast(logger, "the member failed and stops", { error: reasonOf(reason), cause: problem?.summary }, problem?.remedy);
  process.exit(1);
}

/** Logs the last line. On a terminal the remedy follows as text, from which a command is easier to copy. */
function logLast(logger: ServerLogger, message: string, fields: LogFields, remedy: readonly Step[] = []): void {
  logger.fatal(message, { ...fields, ...remedyFields(remedy) });
  if (remedy.length > 0 && process.stderr.isTTY) writeError(`\n${remedyLines(remedy, "").join("\n")}\n`);
}

/** Logs etcd's lines for a failed start, which scripts wait for. They rarely name the cause, so ours follows them. */
function logAsEtcd(error: unknown, config: ServerConfig, logger: ServerLogger): void {
  const { discovery } = config;
  const damage = fatalDamage(error, config);
  if (error instanceof DiscoveryError) {
    logger.warn("failed to bootstrap; discovery token was already used", {
      "discovery-token": discovery.token,
      "discovery-endpoints": discovery.endpoints,
      error: error.message,
    });
    logger.warn("do not reuse discovery token; generate a new one to bootstrap a cluster");
  } else if (isRemoval(error)) warnOfRemoval(logger);
  else if (damage !== undefined)
    logger.error(damage.part === "wal" ? "failed to read WAL, cannot be repaired" : "failed to open database", {
      error: reasonOf(error),
    });
  else logger.fatal("discovery failed", { error: reasonOf(error) });
}

/** Logs why the server did not start and what to do about it, then exits with status 1. */
function exitAfterFailedStart(error: unknown, problem: Problem | undefined, logger: ServerLogger): never {
  if (problem === undefined) logLast(logger, "failed to start", { error: reasonOf(error) });
  else if (error instanceof StartRefusal)
    logLast(logger, "failed to start", { error: problem.summary }, problem.remedy);
  else logLast(logger, `failed to start: ${problem.summary}`, { error: reasonOf(error) }, problem.remedy);
  process.exit(1);
}

function isRemoval(error: unknown): boolean {
  return error instanceof MemberRemovedError || error instanceof RecordedRemovalError;
}

async function removalProblem(config: ServerConfig, machine: Machine): Promise<Problem> {
  const listed = parseUrlsMap(config.initialCluster);
  const initialCluster = listed.ok ? listed.members : new Map();
  return {
    summary: "the member was removed from its cluster",
    remedy: await removalRemedy({ ...config, initialCluster }, machine),
  };
}

function warnOfRemoval(logger: ServerLogger): void {
  logger.warn("server error", { error: new MemberRemovedError().message });
  logger.warn("data-dir used by this member must be removed");
}

/**
 * Logs whether the data directory is new, and warns about files that are not etcd's. Logs a fatal line and returns
 * false if the directory cannot be listed, or belongs to the v2 proxy of etcd before 3.6.
 * Source of behaviour: etcd server/etcdmain/etcd.go (identifyDataDirOrDie).
 */
function inspectDataDir(dir: string, logger: ServerLogger): boolean {
  let names: string[] = [];
  try {
    names = readdirSync(dir).sort();
  } catch (error) {
    if (codeOf(error) !== "ENOENT") {
      const { remedy } = diskAdvice(codeOf(error), { flag: "--data-dir", path: dir });
      logLast(logger, "failed to list data directory", { dir, error: `open ${dir}: ${fileErrorText(error)}` }, remedy);
      return false;
    }
  }
  for (const filename of names)
    if (!["member", "proxy", ...FORMER_ROOT_FILES, SET_ASIDE_FOLDER].includes(filename))
      logger.warn("found invalid file under data directory", { filename, "data-dir": dir });
  const [hasMember, hasProxy] = [names.includes("member"), names.includes("proxy")];
  if (hasProxy) {
    const step = { "next-step": "move the directory proxy out of --data-dir. `etcd grpc-proxy` replaces the v2 proxy" };
    if (hasMember) logger.fatal("invalid datadir; both member and proxy directories exist", step);
    else
      logger.fatal("v2 http proxy has already been deprecated in 3.6", {
        "data-dir": dir,
        "dir-type": "proxy",
        ...step,
      });
    return false;
  }
  if (hasMember) logger.info("server has already been initialized", { "data-dir": dir, "dir-type": "member" });
  else logger.info("Initialize and start etcd server", { "data-dir": dir, "dir-type": "empty" });
  return true;
}
