/** `etcdctl backup run`: scheduled snapshots through the client API, so it also works with stock etcd. */

import { tmpdir } from "node:os";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { sleep } from "../../base/io/clock.ts";
import { withClosing } from "../../base/io/closing.ts";
import { mayFitCompressed } from "../../base/io/node/free-space.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { reading } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { absoluteArchiveUrl, ROOT } from "../../etcd/member/config/archive-url.ts";
import { Archive } from "../../recovery/backup/archive/archive.ts";
import { loadEncrypter } from "../../recovery/backup/archive/encryption.ts";
import { lineageOf, withTwins } from "../../recovery/backup/lineage/lineage.ts";
import { pointText } from "../../recovery/backup/moment.ts";
import { openStore } from "../../recovery/backup/open-archive.ts";
import { type ArchiveWriter, StoreWriter } from "../../recovery/backup/writer/archive-writer.ts";
import { expireSnapshots, type SnapshotPolicy } from "../../recovery/backup/writer/snapshot-retention.ts";
import { uploadSnapshot } from "../../recovery/backup/writer/snapshot-upload.ts";
import { SnapshotRoute } from "../../wire/client/snapshot-route.ts";
import type { Invocation } from "../cobra/command.ts";
import { ExitCode } from "../cobra/program.ts";
import { withClient } from "../etcdctl/connection/flag-client.ts";
import { processContext } from "../etcdutl/process-context.ts";
import { toolExit } from "../etcdutl/tool-exit.ts";
import { resultFormat, withProgress } from "./backup-output.ts";
import { type ChosenMember, type DownloadDeps, download } from "./run-download.ts";

const RETRY_MS = 60_000;

interface Schedule extends DownloadDeps {
  readonly url: string;
  readonly endpoints: readonly string[];
  readonly archive: Archive;
  readonly writer: ArchiveWriter;
  readonly policy: SnapshotPolicy;
  readonly format: ReturnType<typeof resultFormat>;
}

export async function run(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const commandContext = processContext();
  try {
    const everyMs = flags.durationMs("every");
    const retentionMs = flags.durationMs("retention");
    if (everyMs < 0 || retentionMs < 0)
      throw new ToolError("--every and --retention must not be negative", ExitCode.BadArgs);
    const keep = Number(flags.bigint("keep"));
    if (flags.changed("keep") && keep === 0)
      throw new ToolError("--keep must be at least 1; --retention=0 keeps all snapshots", ExitCode.BadArgs);
    const policy = { keep, retentionMs: keep === 0 || flags.changed("retention") ? retentionMs : undefined };
    // An unset shell variable in `--recipient=$KEY` must not switch encryption off.
    if (flags.changed("recipient") && flags.list("recipient").length === 0)
      throw new ToolError("--recipient is empty", ExitCode.BadArgs);
    const store = await openStore(args[0]!);
    const writer = new StoreWriter(store, await loadEncrypter(flags.list("recipient")));
    await withClosing(writer, () =>
      withClient(invocation, (client, { endpoints, tls }) => {
        const schedule = {
          ...commandContext,
          url: absoluteArchiveUrl(args[0]!),
          client,
          endpoints,
          hasTlsFlags: tls !== undefined,
          route: new SnapshotRoute((warning, { endpoint, reason }) =>
            commandContext.stderr(`Warning: ${warning} (${terminalText(`${endpoint}: ${reason}`)})\n`),
          ),
          archive: new Archive(store),
          writer,
          policy,
          format: resultFormat(flags),
        };
        return everyMs === 0 ? saveOnce(schedule) : saveForever(schedule, everyMs);
      }),
    );
  } catch (error) {
    throw toolExit(error, commandContext.environment.logger);
  }
}

async function saveForever(schedule: Schedule, everyMs: number): Promise<never> {
  const { clock } = schedule.environment;
  for (;;) {
    let nextMs = clock.now() + everyMs;
    try {
      await saveOnce(schedule, true);
    } catch (error) {
      schedule.stderr(`Error: ${terminalText(reasonOf(error))}; will try again\n`);
      nextMs = Math.min(nextMs, clock.now() + RETRY_MS);
    }
    while (clock.now() < nextMs) await sleep(clock, Math.min(RETRY_MS, nextMs - clock.now()));
  }
}

async function saveOnce(schedule: Schedule, isRepeated: boolean = false): Promise<void> {
  const { environment, archive, writer, policy, format, stdout, stderr } = schedule;
  const { history, base } = await withTemporaryDirectory((directory) =>
    withProgress(environment.clock, async (show) => {
      const step = (verb: string) => (bytes: number) => show(`${verb}: ${humanBytes(bytes)}`);
      const member = await mostCurrentMember(schedule);
      if (!(await mayFitCompressed(directory, member.dbSize)))
        throw new ToolError(
          `a snapshot of ${humanBytes(member.dbSize)} does not fit into ${tmpdir()}: no space left on device`,
        ).withHint("set TMPDIR to a directory with more free space.");
      // Probe the backup store first, so that an unreachable store fails the run before the cluster sends a snapshot.
      await archive.store.folders(ROOT);
      const snapshot = await download(schedule, member, `${directory}/db`, step("downloading"));
      const saved = await uploadSnapshot(environment, writer, snapshot, step("uploading"));
      await archive.checkBase(saved.base, step("reading back"));
      return saved;
    }),
  );
  const { samples: _samples, ...shown } = base;
  stdout(format({ history, ...shown }, [`Saved and verified ${pointText(base)}, ${humanBytes(base.bytes)}`]));
  const lineage = lineageOf(await writer.outlines(history).catch(() => []));
  if (lineage.heads.some((id) => !withTwins(lineage, history).includes(id)))
    stderr(
      "Warning: this cluster does not continue the other data in the backup, and may have lost its own. " +
        `Compare them with: ${shellCommand(reading`etcdutl backup list ${schedule.url}`)}\n`,
    );
  const { problems } = await expireSnapshots({ archive, writer, history }, policy, base.timeMs).catch(
    (error: unknown) => {
      // With --every, an error would trigger a retry with another snapshot a minute later.
      if (isRepeated) return { problems: [reasonOf(error)] };
      throw new ToolError(`the snapshot is saved, but expired ones were not removed: ${reasonOf(error)}`).withHint(
        "if the store forbids deletions, add --retention=0.",
      );
    },
  );
  for (const problem of problems) stderr(`Warning: retention: ${terminalText(problem)}\n`);
}

/**
 * Picks a voter that is confirmed to be up to date, trying the highest applied index first. The archive dates a
 * snapshot by the time of its download, so old data must not get there.
 */
async function mostCurrentMember({ client, endpoints }: Schedule): Promise<ChosenMember> {
  const results = await Promise.allSettled(
    endpoints.map(async (endpoint) => ({ ...(await client.maintenance.status({ endpoint })), endpoint })),
  );
  const members = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  if (members.length === 0) throw (results[0] as PromiseRejectedResult).reason;
  const candidates = members
    .filter(({ isLearner, leader }) => !isLearner && leader !== 0n)
    .sort((a, b) => b.raftAppliedIndex - a.raftAppliedIndex);
  const doubts: string[] = [];
  for (const candidate of candidates) {
    const currency = await client.maintenance.checkCurrency(candidate.endpoint);
    if (currency.doubt === undefined) return { ...candidate, currency };
    doubts.push(`${candidate.endpoint}: ${currency.doubt}`);
  }
  throw new ToolError(doubts.join("; ") || "no endpoint is a voting member with a leader").withHint(
    "to save one member's data without a quorum, use `etcdctl snapshot save`.",
  );
}
