/**
 * The Backups view: shows what the archive can restore, and the actions for a selected point in time ("moment"). A
 * backup history is the part of the archive that one cluster wrote, from its creation or restore on
 * (docs/guide/backup.md).
 */

import { Archive, FolderOpen, GitCompare } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { changing, reading } from "../../../base/text/printed-command.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { BackupHistory, Backups } from "../../protocol.ts";
import { Button, Command } from "../components/controls.tsx";
import { Card, Notice, Stat } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { bytesText, counted, dateTimeText, durationText, timeText } from "../format.ts";
import { UndeleteButton } from "../keys/undelete.tsx";
import { useRead, useSession } from "../state/calls.ts";
import { href } from "../state/route.ts";
import { Store, useStore } from "../state/store.ts";
import { ComparisonCard } from "./comparison.tsx";
import { restorableMs, Timeline } from "./timeline.tsx";

/**
 * The selected backup history and time. Stored outside the view, so that the selection survives a visit to the Keys
 * view.
 */
const choice = new Store<{ history?: string; timeMs?: number }>({});

export function BackupsView(): VNode {
  const { backupUrl } = useSession();
  const load = useRead("backups", backupUrl === undefined ? undefined : {});
  if (backupUrl !== undefined) return <Loaded load={load}>{(backups) => <Catalog {...backups} />}</Loaded>;
  return (
    <div class="card fill">
      <Empty icon={Archive} title="No backup archive">
        Start the console with the cluster's backup URL to browse, compare and undelete from any moment.
        <Command words={reading`etcdctl console --backup-url=s3://BUCKET/PREFIX`} />
      </Empty>
    </div>
  );
}

function Catalog(backups: Backups): VNode {
  const chosen = useStore(choice);
  const histories = backups.histories
    .filter(({ periods }) => periods.length > 0)
    // The time between scheduled snapshots is expected, so do not show it as a gap.
    .map((each) => (each.kind === "log" ? each : { ...each, gaps: [] }));
  const heads = histories.filter(({ id }) => backups.heads.includes(id));
  const isForked = backups.heads.length > 1;
  const history = histories.find(({ id }) => id === chosen.history) ?? (isForked ? undefined : heads[0]);
  const problems = [backups, ...backups.histories]
    .flatMap((each) => each.problems)
    .map((text) => (
      <Notice key={text} tone="bad">
        {terminalText(text)}
      </Notice>
    ));
  const candidates = (isForked || history === undefined) && histories.length > 0 && (
    <Candidates
      histories={isForked ? heads : histories}
      shown={history?.id}
      chooseCommand={backups.chooseCommand}
      onShow={(id) => choice.set({ history: id })}
    />
  );
  if (history === undefined && candidates)
    return (
      <>
        {problems}
        {candidates}
      </>
    );
  if (history === undefined)
    return (
      <>
        {problems}
        <div class="card fill">
          <Empty icon={Archive} title="Nothing to restore yet">
            The archive has no complete backup. Refresh to look again.
          </Empty>
        </div>
      </>
    );
  const timeMs = chosen.timeMs ?? history.periods.at(-1)!.to.timeMs;
  const momentMs = restorableMs(history, timeMs);
  const picker = histories.length > 1 && (
    <select
      aria-label="History"
      value={history.id}
      onChange={(event) => choice.set({ history: event.currentTarget.value })}
    >
      {histories.map(({ id }) => (
        <option key={id}>{id}</option>
      ))}
    </select>
  );
  return (
    <>
      {problems}
      {candidates}
      {!isForked && history !== heads[0] && <Notice tone="warn">This history does not hold the newest state.</Notice>}
      <Summary {...history} />
      <Card
        title="Timeline"
        note={`Times are in ${new Intl.DateTimeFormat().resolvedOptions().timeZone}`}
        actions={picker}
      >
        <Timeline
          history={history}
          timeMs={timeMs}
          onPick={(picked) => choice.set({ history: history.id, timeMs: picked })}
        />
      </Card>
      {momentMs !== timeMs && (
        <Notice tone="warn">
          {dateTimeText(timeMs)} is not in a restorable period.{" "}
          {momentMs !== undefined && "The last restorable moment before it is selected."}
        </Notice>
      )}
      {momentMs !== undefined && (
        <MomentActions moment={{ history: history.id, timeMs: momentMs }} restoreCommand={backups.restoreCommand} />
      )}
    </>
  );
}

function Summary({ kind, periods, gaps, bytes, bases }: BackupHistory): VNode {
  const newest = periods.at(-1)!.to;
  const lengthOf = (parts: typeof periods): string =>
    durationText(parts.reduce((sum, { from, to }) => sum + to.timeMs - from.timeMs, 0) / 1000);
  return (
    <div class="stats">
      <Stat label="Newest moment" value={timeText(newest.timeMs)}>
        {durationText(Math.max(0, Date.now() - newest.timeMs) / 1000)} ago, revision {newest.revision}
      </Stat>
      {kind === "log" ? (
        <>
          <Stat label="Restorable" value={lengthOf(periods)}>
            in {counted(periods.length, "period")}
          </Stat>
          <Stat
            label="Gaps"
            value={gaps.length === 0 ? "None" : String(gaps.length)}
            tone={gaps.length === 0 ? "good" : "bad"}
          >
            {gaps.length === 0 ? "Continuous history" : `${lengthOf(gaps)} in total`}
          </Stat>
        </>
      ) : (
        <Stat label="Restorable" value={counted(bases.length, "snapshot")}>
          Changes between them are not kept
        </Stat>
      )}
      <Stat label="Archive size" value={bytesText(bytes)}>
        {kind === "log" ? `${counted(bases.length, "base")} and the log` : "Compressed"}
      </Stat>
    </div>
  );
}

function MomentActions({
  moment,
  restoreCommand,
}: {
  moment: { history: string; timeMs: number };
  restoreCommand: readonly string[];
}): VNode {
  const [comparedMs, setComparedMs] = useState<number>();
  const compareTitle = useSession().kind === "cluster" ? "Compare with now" : "Compare with the source";
  // Pins the selected moment. Otherwise it defaults to the newest, which advances with each refresh.
  const pin = (): void => choice.set(moment);
  const compare = (): void => {
    pin();
    setComparedMs(moment.timeMs);
  };
  const actions = (
    <>
      <a class="button" href={href("keys", moment)} onClick={pin}>
        <FolderOpen size={15} />
        Browse
      </a>
      <UndeleteButton moment={moment} selection={{}} />
      <Button icon={GitCompare} kind="primary" onClick={compare}>
        {compareTitle}
      </Button>
    </>
  );
  return (
    <>
      <Card title="Selected moment" note={dateTimeText(moment.timeMs)} actions={actions}>
        <div class="padded step">
          <span class="muted">
            To restore the whole cluster as it was then, stop all members and run this for one. It prints the line for
            each other member:
          </span>
          <Command
            words={changing`${restoreCommand} --history=${moment.history}
              --to-time=${new Date(moment.timeMs).toISOString()} --member=NAME --data-dir=DATA_DIR`}
          />
        </div>
      </Card>
      {comparedMs === moment.timeMs && <ComparisonCard moment={moment} />}
    </>
  );
}

interface CandidatesProps {
  /** The backup histories to choose from. Each has at least one restorable period. */
  histories: readonly BackupHistory[];
  shown: string | undefined;
  chooseCommand: readonly string[];
  onShow: (id: string) => void;
}

/** Lists diverged backup histories. None of them continues the others, so the user has to pick one. */
function Candidates({ histories, shown, chooseCommand, onShow }: CandidatesProps): VNode {
  return (
    <>
      <Notice tone="bad">
        The archive has no single newest state. An empty restart, an old volume or a second cluster causes this.
      </Notice>
      {histories.map(({ id, periods, bytes, origin }) => {
        const { from } = periods[0]!;
        const { to } = periods.at(-1)!;
        const show = (
          <Button disabled={id === shown} onClick={() => onShow(id)}>
            Show
          </Button>
        );
        return (
          <Card key={id} title={id} note={origin} actions={show}>
            <div class="padded step">
              <span>
                Revision {from.revision} at {dateTimeText(from.timeMs)} to revision {to.revision} at{" "}
                {dateTimeText(to.timeMs)}, {bytesText(bytes)}
              </span>
              <span class="muted">To make this the newest state for all restores:</span>
              <Command words={changing`${chooseCommand} --history=${id}`} />
            </div>
          </Card>
        );
      })}
    </>
  );
}
