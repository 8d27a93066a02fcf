/**
 * `etcdutl verify`: prints one line for each file checked, and one that says what the member would do at startup. Fails
 * if any file is damaged.
 */

import { resolve } from "node:path";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { withClosing } from "../../base/io/closing.ts";
import { joinPath } from "../../base/io/join-path.ts";
import { isUnreadable } from "../../base/io/uncached.ts";
import { withLead } from "../../base/remedy/problem.ts";
import { recoverCluster, replaceMember } from "../../base/remedy/procedures.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { BoltDamagedError, BoltUnsupportedError } from "../../etcd/disk/bolt/errors.ts";
import { OfflineBolt } from "../../etcd/disk/bolt/offline.ts";
import { scrubDatabase } from "../../etcd/disk/bolt/scrub.ts";
import { type DataDir, dataDir } from "../../etcd/disk/data-dir.ts";
import { type CommandContext, requireFile, type ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { verifySnapshot } from "../../recovery/offline/snapshot/snapshot-copy.ts";
import { withUnpacked } from "../../recovery/offline/snapshot/unpack.ts";
import { type Assessment, assess, repairsLeft } from "../../recovery/rules/findings.ts";
import { DEFAULT_MODE } from "../../recovery/rules/mode.ts";
import { type Survey, surveyDataDir } from "../../recovery/survey/survey.ts";
import { describeStart } from "../../start/rules/start-text.ts";
import type { Invocation } from "../cobra/command.ts";
import { requireTextOutput } from "./result-output.ts";

interface Verdict {
  readonly isDamaged: boolean;
  readonly text: string;
}

const damaged = (text: string): Verdict => ({ isDamaged: true, text: `damaged: ${text}` });

export async function runVerify({ environment, stdout }: CommandContext, { args, flags }: Invocation): Promise<void> {
  const [path] = args;
  if (path === undefined || args.length > 1)
    throw new ToolError("verify needs exactly one data directory or snapshot file", ExitCode.BadArgs);
  requireTextOutput(flags);
  const { fileSystem } = environment;
  await requireFile(fileSystem, path);
  const isDirectory = (await fileSystem.stat(path))?.isDirectory === true;
  if (!isDirectory && flags.text("wal-dir") !== "")
    throw new ToolError(`--wal-dir needs a data directory, but ${goQuote(path)} is a file`, ExitCode.BadArgs);
  const verdicts = isDirectory
    ? await verifyDirectory(environment, dataDir(joinPath(path), flags.text("wal-dir")))
    : { database: await verifyFile(environment, path) };
  for (const [part, { text }] of Object.entries(verdicts)) stdout(`${part}: ${terminalText(text)}\n`);
  if (!Object.values(verdicts).some(({ isDamaged }) => isDamaged)) return;
  const error = new ToolError(`${goQuote(path)} is damaged`);
  if (!isDirectory)
    throw error.withHint(
      "copy the backup again from its source, or use an earlier one. `snapshot restore --salvage` takes what is intact.",
    );
  const member = {
    name: "",
    dataDir: resolve(path),
    walDir: flags.text("wal-dir") === "" ? undefined : resolve(flags.text("wal-dir")),
  };
  throw error.withRemedy([
    ...withLead(
      "If the member refuses to start and the others have a quorum,",
      replaceMember(member, { mayHaveFile: true }),
    ),
    ...withLead("Without a quorum,", recoverCluster({ member, isDamaged: true })),
  ]);
}

function verifyFile(environment: ToolEnvironment, path: string): Promise<Verdict> {
  return withUnpacked(environment, path, async (plainPath) => {
    const verdict = await whileLocked(environment, plainPath, () => verifyDatabase(environment, plainPath));
    if (!verdict.isDamaged) await verifySnapshot(environment.fileSystem, plainPath);
    return verdict;
  });
}

async function verifyDirectory(environment: ToolEnvironment, dirs: DataDir): Promise<Record<string, Verdict>> {
  const { fileSystem, clock } = environment;
  const verify = async (): Promise<Record<string, Verdict>> => {
    const survey = await surveyDataDir({ fileSystem, clock, dirs }, { isThorough: true, entryCheck }).catch(
      (error: unknown) => {
        throw error instanceof BoltUnsupportedError ? new ToolError(error.message) : error;
      },
    );
    const pages =
      survey.database.state === "intact" ? await verifyDatabase(environment, survey.database.path) : undefined;
    const damage = pages?.isDamaged === true ? ({ part: "database", text: pages.text } as const) : undefined;
    const found = assess(survey, DEFAULT_MODE, { damage });
    if ((found.log === "none" || survey.nearbyData !== undefined) && survey.snapNames?.includes("db") !== true)
      throw new ToolError(`${goQuote(dirs.root)} is not a data directory: it has no member/snap/db`);
    const isSound = found.databaseProblem === undefined || found.database === "unsupported";
    const database =
      pages !== undefined && (isSound || pages.isDamaged)
        ? pages
        : damaged(found.databaseProblem ?? `${dirs.db} has no data`);
    const markers = survey.faultyMarkerPaths;
    const isReceived = survey.database.path.endsWith(".snap.db");
    const received = `${survey.database.path} is the database that counts. ${dirs.db} may be stale: etcd-ts replaces it at its start, and etcd may not`;
    return {
      database,
      ...(isReceived ? { received: { isDamaged: false, text: received } } : {}),
      wal: verifyWal(survey, found),
      ...(markers.length === 0 ? {} : { markers: damaged(markers.join(", ")) }),
      // No start completes a restore by etcdutl, so its files are not a member's yet.
      start: {
        isDamaged: found.pending === "restore",
        text: describeStart(found, repairsLeft(survey.markers.repairs, clock.wallNow())),
      },
    };
  };
  return (await fileSystem.stat(dirs.db)) === undefined
    ? await verify()
    : await whileLocked(environment, dirs.db, verify);
}

function verifyWal({ dirs, log, database }: Survey, found: Assessment): Verdict {
  if (log.state === "absent") return damaged(found.logProblem ?? `wal: ${dirs.wal}: no segment file`);
  if (found.log === "behind" && log.state === "intact")
    return { isDamaged: false, text: `a copy of a running member's, without its last writes: ${found.logProblem}` };
  const isAhead = log.state === "intact" && log.lastIndex < database.index;
  if (isAhead && found.log === "lost")
    return damaged(
      `wal: ${dirs.wal}: the log ends with entry ${log.lastIndex}, but the only voter has applied entry ${database.index}`,
    );
  // etcd may apply entries before they are in its WAL, so a database ahead of the WAL is normal if etcd wrote it.
  // etcd-ts never does that.
  const isLagging = found.log === "doubtful" && isAhead && !database.isSealed;
  if (found.logProblem !== undefined && !isLagging) return damaged(found.logProblem);
  const lag = isAhead ? `; the database is ahead of it, at entry ${database.index}` : "";
  return { isDamaged: false, text: `ok, checksums verified up to entry ${log.lastIndex}${lag}` };
}

/** Runs `read` under a shared file lock, because a running member would change pages during the read. */
async function whileLocked<T>({ fileSystem }: ToolEnvironment, path: string, read: () => Promise<T>): Promise<T> {
  const file = await fileSystem.open(path, "read");
  return await withClosing(file, async () => {
    if (!(await file.lock({ shared: true })))
      throw new ToolError(`${goQuote(path)} is in use`).withHint("stop the member first. A running one scrubs itself.");
    return await read();
  });
}

async function verifyDatabase({ fileSystem, clock }: ToolEnvironment, path: string): Promise<Verdict> {
  try {
    const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false, visit: entryCheck(path) });
    return await withClosing(bolt, () => checkPages(bolt));
  } catch (error) {
    if (error instanceof BoltUnsupportedError) throw new ToolError(error.message);
    if (!(error instanceof BoltDamagedError) && !isUnreadable(error)) throw error;
    return damaged(error.message);
  }
}

async function checkPages(bolt: OfflineBolt): Promise<Verdict> {
  const { reader } = bolt;
  const { damagedMeta, file } = reader.file;
  const { problems } = await bolt.check();
  // Skip the problem of a damaged meta page: at startup the member uses the other one, and replays the missing writes
  // from the WAL.
  const [problem] = problems.slice(damagedMeta?.offset === 0 ? 1 : 0);
  if (problem !== undefined) return damaged(`${file.path}: ${problem}`);
  await scrubDatabase(reader, { from: 0, isOver: () => false, pause: () => Promise.resolve() });
  const coverage =
    reader.state.meta.rootChecksum === undefined
      ? "not covered by checksums yet; its structure is sound"
      : "ok, checksums verified";
  const meta = damagedMeta === undefined ? "" : `; one meta page is invalid (${damagedMeta.reason}), the other counts`;
  const seal = reader.file.hadDamagedSeal ? "; the seal of a meta page is damaged, and a start writes it again" : "";
  return { isDamaged: false, text: coverage + meta + seal };
}
