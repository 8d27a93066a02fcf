/**
 * `etcdctl check perf`: tests whether the cluster sustains a given write rate for a minute.
 * Source of behaviour: etcdctl/ctlv3/command/check.go.
 */
import { sleep } from "../../../../base/io/clock.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeOut } from "../../../print/output.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { clientSettings, clock, connectAll } from "../../connection/session.ts";
import { Progress } from "../../terminal/progress.ts";
import {
  compactAfterCheck,
  defragAfterCheck,
  deleteKeys,
  LoadReport,
  loadModel,
  printErrors,
  putInParallel,
  requireEmpty,
} from "./check-load.ts";

const DURATION_MS = 60_000;
const MODELS = {
  s: { writesPerSecond: 150, clients: 50 },
  m: { writesPerSecond: 1000, clients: 200 },
  l: { writesPerSecond: 8000, clients: 500 },
  xl: { writesPerSecond: 15000, clients: 1000 },
} as const;

export async function runCheckPerf(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const { writesPerSecond, clients } = MODELS[loadModel(flags.text("load"))];
  const prefix = flags.text("prefix");
  const settings = await clientSettings(invocation);
  const connections = await connectAll(settings.config(), clients);
  try {
    await requireEmpty(connections[0]!, prefix, "'");
    const { report, interrupted } = await putAtRate(connections, prefix, writesPerSecond);
    const perSecond = report.perSecond;
    const isClean = await cleanUp(connections[0]!, prefix, flags.bool("auto-compact"));
    if (flags.bool("auto-defrag")) await defragAfterCheck(settings);
    // DIVERGES: etcdctl prints PASS and exits with 0, although its keys are left (ADR 0071).
    if (!isClean) throw new CommandExit(ExitCode.Error, `the check's keys may be left under ${prefix}`);
    printVerdict(report, { perSecond, limit: writesPerSecond, interrupted });
  } finally {
    for (const connection of connections) connection.close();
  }
}

async function putAtRate(
  connections: readonly Connection[],
  prefix: string,
  perSecond: number,
): Promise<{ report: LoadReport; interrupted: boolean }> {
  const report = new LoadReport();
  const progress = new Progress(clock);
  const start = clock.now();
  let interrupted = false;
  process.once("SIGINT", () => {
    interrupted = true;
  });
  let issued = 0;
  const next = async (): Promise<boolean> => {
    const dueMs = start + (issued++ * 1000) / perSecond;
    if (dueMs - start >= DURATION_MS) return false;
    const waitMs = dueMs - clock.now();
    if (waitMs > 0) await sleep(clock, waitMs);
    progress.show(`check perf: ${Math.round((clock.now() - start) / 1000)} of ${DURATION_MS / 1000} s`);
    return !interrupted && clock.now() - start < DURATION_MS;
  };
  await putInParallel(connections, { prefix, keyBytes: 256, valueBytes: 1024 }, next, report);
  progress.end();
  return { report, interrupted };
}

async function cleanUp(connection: Connection, prefix: string, autoCompact: boolean): Promise<boolean> {
  try {
    const revision = await deleteKeys(connection, prefix);
    if (autoCompact) await compactAfterCheck(connection, revision);
    return true;
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    writeOut(`FAIL: Cleanup failed during key deletion: ERROR(${error.message})\n`);
    return false;
  }
}

function printVerdict(
  report: LoadReport,
  { perSecond, limit, interrupted }: { perSecond: number; limit: number; interrupted: boolean },
): void {
  let ok = !printErrors(report);
  const rate = Math.trunc(perSecond) + 1;
  if (perSecond / limit <= 0.9) {
    writeOut(`FAIL: Throughput too low: ${rate} writes/s\n`);
    ok = false;
  } else writeOut(`PASS: Throughput is ${rate} writes/s\n`);
  if (report.slowest > 0.5) {
    writeOut(`Slowest request took too long: ${report.slowest.toFixed(6)}s\n`);
    ok = false;
  } else writeOut(`PASS: Slowest request took ${report.slowest.toFixed(6)}s\n`);
  if (report.deviation > 0.1) {
    writeOut(`Stddev too high: ${report.deviation.toFixed(6)}s\n`);
    ok = false;
  } else writeOut(`PASS: Stddev is ${report.deviation.toFixed(6)}s\n`);
  // DIVERGES: etcdctl can print PASS after a second of load (ADR 0071).
  if (!ok || interrupted) {
    writeOut("FAIL\n");
    throw new CommandExit(ExitCode.Error, interrupted ? "the check was interrupted" : undefined);
  }
  writeOut("PASS\n");
}
