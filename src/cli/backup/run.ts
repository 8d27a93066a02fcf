/** `etcdctl backup run`: scheduled snapshots through the client API, so it also works with stock etcd. */
import { tmpdir } from "node:os";
import { Archive } from "../../backup/archive/archive.ts";
import { loadEncrypter } from "../../backup/archive/encryption.ts";
import { ROOT } from "../../backup/archive/object-names.ts";
import { lineageOf, withTwins } from "../../backup/lineage/lineage.ts";
import { pointText } from "../../backup/moment.ts";
import { openStore } from "../../backup/open-archive.ts";
import { withoutChecksum, writeChunks } from "../../backup/replay/snapshot-checksum.ts";
import type { CommandSurroundings } from "../../backup/tool-environment.ts";
import { type ArchiveWriter, StoreWriter } from "../../backup/writer/archive-writer.ts";
import { expireSnapshots, type SnapshotPolicy } from "../../backup/writer/snapshot-retention.ts";
import { type FetchedSnapshot, uploadSnapshot } from "../../backup/writer/snapshot-upload.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { reading } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import type { StatusResponse } from "../../client/admin/maintenance-client.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { sleep } from "../../io/clock.ts";
import { withClosing } from "../../io/closing.ts";
import { mayFitCompressed } from "../../io/node/free-space.ts";
import { withTemporaryDirectory } from "../../io/node/temporary-directory.ts";
import { ATTEMPT_PAUSE_MS, SnapshotAttempts } from "../../net/transport/client/snapshot-limits.ts";
import type { Invocation } from "../cobra/command.ts";
import { ExitCode } from "../cobra/program.ts";
import { withClient } from "../etcdctl/connection/flag-client.ts";
import { processSurroundings } from "../etcdutl/process-surroundings.ts";
import { toolExit } from "../etcdutl/tool-exit.ts";
import { resultFormat, withProgress } from "./backup-output.ts";
import { withPauseAfterFailures } from "./snapshot-pause.ts";

const RETRY_MS = 60_000;
/** A download that receives nothing for this long fails, so that the schedule goes on. */
const STALL_MS = 120_000;

interface Schedule extends CommandSurroundings {
  readonly url: string;
  readonly client: EtcdClient;
  readonly endpoints: readonly string[];
  readonly archive: Archive;
  readonly writer: ArchiveWriter;
  readonly policy: SnapshotPolicy;
  readonly format: ReturnType<typeof resultFormat>;
}

export async function run(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const surroundings = processSurroundings();
  try {
    const everyMs = flags.durationMs("every");
    const retentionMs = flags.durationMs("retention");
    if (everyMs < 0 || retentionMs < 0)
      throw new ToolError("--every and --retention must not be negative", ExitCode.BadArgs);
    const keep = Number(flags.bigint("keep"));
    if (flags.changed("keep") && keep === 0)
      throw new ToolError("--keep must be at least 1; --retention=0 keeps all snapshots", ExitCode.BadArgs);
    const policy = { keep, retentionMs: keep === 0 || flags.changed("retention") ? retentionMs : undefined };
    // An unset shell variable must not switch encryption off.
    if (flags.changed("recipient") && flags.list("recipient").length === 0)
      throw new ToolError("--recipient is empty", ExitCode.BadArgs);
    const store = await openStore(args[0]!);
    const writer = new StoreWriter(store, await loadEncrypter(flags.list("recipient")));
    await withClosing(writer, () =>
      withClient(invocation, (client, { endpoints }) => {
        const schedule = {
          ...surroundings,
          url: args[0]!,
          client,
          endpoints,
          archive: new Archive(store),
          writer,
          policy,
          format: resultFormat(flags),
        };
        return everyMs === 0 ? saveOnce(schedule) : saveForever(schedule, everyMs);
      }),
    );
  } catch (error) {
    throw toolExit(error, surroundings.environment.logger);
  }
}

async function saveForever(schedule: Schedule, everyMs: number): Promise<never> {
  const { clock } = schedule.environment;
  for (;;) {
    let nextMs = clock.now() + everyMs;
    try {
      await saveOnce(schedule);
    } catch (error) {
      schedule.stderr(`Error: ${terminalText(reasonOf(error))}; will try again\n`);
      nextMs = Math.min(nextMs, clock.now() + RETRY_MS);
    }
    while (clock.now() < nextMs) await sleep(clock, Math.min(RETRY_MS, nextMs - clock.now()));
  }
}

async function saveOnce(schedule: Schedule): Promise<void> {
  const { environment, archive, writer, policy, format, stdout, stderr } = schedule;
  const transfer = (begin: () => void) =>
    withTemporaryDirectory((directory) =>
      withProgress(environment.clock, async (show) => {
        const step = (verb: string) => (bytes: number) => show(`${verb}: ${humanBytes(bytes)}`);
        const member = await mostCurrentMember(schedule);
        if (!(await mayFitCompressed(directory, member.dbSize)))
          throw new ToolError(
            `a snapshot of ${humanBytes(member.dbSize)} does not fit into ${tmpdir()}: no space left on device`,
          ).withHint("set TMPDIR to a directory with more free space.");
        // A store that does not respond is found out before the cluster has sent anything.
        await archive.store.folders(ROOT);
        begin();
        const snapshot = await download(schedule, member, `${directory}/db`, step("downloading"));
        const saved = await uploadSnapshot(environment, writer, snapshot, step("uploading"));
        await archive.checkBase(saved.base, step("reading back"));
        return saved;
      }),
    );
  const { history, base } = await withPauseAfterFailures(environment.clock, schedule.endpoints, transfer);
  const { samples: _samples, ...shown } = base;
  stdout(format({ history, ...shown }, [`Saved and verified ${pointText(base)}, ${humanBytes(base.bytes)}`]));
  const lineage = lineageOf(await writer.outlines(history).catch(() => []));
  if (lineage.heads.some((id) => !withTwins(lineage, history).includes(id)))
    stderr(
      "Warning: this cluster does not continue the other data in the backup, and may have lost its own. " +
        `Compare them with: ${shellCommand(reading`etcdutl backup list ${schedule.url}`)}\n`,
    );
  // The snapshot is safe, so a failure here must not cause another one a minute later.
  const { problems } = await expireSnapshots({ archive, writer, history }, policy, base.timeMs).catch(
    (error: unknown) => ({ problems: [reasonOf(error)] }),
  );
  for (const problem of problems) stderr(`Warning: retention: ${terminalText(problem)}\n`);
}

async function download(
  { client, environment: { clock, fileSystem } }: Schedule,
  { endpoint, header, version, dbSize }: StatusResponse & { endpoint: string },
  path: string,
  onBytes: (received: number) => void,
): Promise<FetchedSnapshot> {
  const attempts = new SnapshotAttempts(clock, dbSize);
  for (let heardMs = clock.now(); ; await sleep(clock, ATTEMPT_PAUSE_MS)) {
    const abort = new AbortController();
    const timeoutMs = attempts.begin(() => abort.abort());
    let timeMs = 0;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      let received = 0;
      for await (const chunk of client.maintenance.snapshot({ endpoint, timeoutMs, signal: abort.signal })) {
        timeMs ||= Math.floor(clock.wallNow());
        heardMs = clock.now();
        attempts.received(chunk.length);
        received += chunk.length;
        onBytes(received);
        yield chunk;
      }
    }
    try {
      await writeChunks(fileSystem, path, withoutChecksum(chunks()));
      attempts.end();
      return { path, timeMs, clusterId: header!.clusterId, memberId: header!.memberId, etcdVersion: version };
    } catch (error) {
      if (!attempts.end() || clock.now() - heardMs >= STALL_MS) throw error;
      await client.maintenance.disconnect(endpoint);
    }
  }
}

/** Learners serve no snapshots, and a member without a leader may be far behind. */
async function mostCurrentMember({ client, endpoints }: Schedule): Promise<StatusResponse & { endpoint: string }> {
  const results = await Promise.allSettled(
    endpoints.map(async (endpoint) => ({ ...(await client.maintenance.status({ endpoint })), endpoint })),
  );
  const members = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  if (members.length === 0) throw (results[0] as PromiseRejectedResult).reason;
  const [best] = members
    .filter(({ isLearner, leader }) => !isLearner && leader !== 0n)
    .sort((a, b) => b.raftAppliedIndex - a.raftAppliedIndex);
  if (best !== undefined) return best;
  throw new ToolError("no endpoint is a voting member with a leader").withHint(
    "to save one member's data without a quorum, use `etcdctl snapshot save`.",
  );
}
