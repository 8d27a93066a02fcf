/** The Backups view: shows what the archive can restore, and the actions for a selected point in time ("moment"). */

import { Archive, FolderOpen, GitCompare } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { changing, reading } from "../../../../base/text/printed-command.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { momentAt, searchedHistories, type TypedTime, typedMoment } from "../../backup-moment.ts";
import type { BackupHistory, Backups } from "../../protocol.ts";
import { Button, Command } from "../components/controls.tsx";
import { Card, Notice, Stat } from "../components/layout.tsx";
import { Empty, Loaded, Loading } from "../components/states.tsx";
import { bytesText, counted, dateTimeText, durationText, exactTimeText, timeText } from "../format.ts";
import { UndeleteButton } from "../keys/undelete.tsx";
import { refresh, useRead, useSession } from "../state/calls.ts";
import { href } from "../state/route.ts";
import { Store, useStore } from "../state/store.ts";
import { ComparisonCard } from "./comparison.tsx";
import { RestoreCommand } from "./restore-command.tsx";
import { Timeline } from "./timeline.tsx";

/**
 * The selected backup history and time. Stored outside the view, so that the selection survives a visit to the Keys
 * view.
 */
const choice = new Store<{
  history?: string;
  timeMs?: number;
  /** A typed time, with the listing that the page showed then. Such a time may be in another backup history. */
  typed?: TypedTime & { on: Backups };
}>({});

const TYPING_MS = 300;
const POLL_MS = 3000;
/** How long after a time the archive may still reach it. An idle cluster records its state once a minute. */
const UPLOAD_WAIT_MS = 120_000;

export function BackupsView(): VNode {
  const { backupUrl } = useSession();
  const load = useRead("backups", backupUrl === undefined ? undefined : {});
  if (backupUrl !== undefined) return <Loaded load={load}>{(backups) => <Catalog backups={backups} />}</Loaded>;
  return (
    <div class="card fill">
      <Empty icon={Archive} title="No backup archive">
        Start the console with the cluster's backup URL to browse, compare and undelete from any moment. It is the
        members' <code>--backup-url</code>, for example:
        <Command words={reading`etcdctl console --backup-url=s3://BUCKET/PREFIX`} />
      </Empty>
    </div>
  );
}

function Catalog({ backups }: { backups: Backups }): VNode {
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
  return (
    <>
      {problems}
      {candidates}
      <Moments backups={backups} histories={histories} chosenHistory={history} />
    </>
  );
}

interface MomentsProps {
  backups: Backups;
  /** The backup histories that have a restorable period. */
  histories: readonly BackupHistory[];
  chosenHistory: BackupHistory;
}

function Moments({ backups, histories, chosenHistory }: MomentsProps): VNode {
  const { timeMs = endMsOf(chosenHistory), typed } = useStore(choice);
  // While the field holds no time, no moment is offered: it would be that of some earlier text.
  const [isInvalid, setInvalid] = useState(false);
  useLayoutEffect(() => setInvalid(false), [timeMs]);
  const onType = (time: TypedTime | undefined): void => {
    setInvalid(time === undefined);
    choice.set(
      time
        ? { history: chosenHistory.id, timeMs: time.toMs, typed: { ...time, on: backups } }
        : { ...choice.value, timeMs },
    );
  };
  const searched = searchedHistories({ ...backups, histories }, chosenHistory);
  const moment = typed ? typedMoment(searched, typed) : momentAt(chosenHistory, timeMs);
  const history = histories.find(({ id }) => id === moment?.history) ?? chosenHistory;
  const isAhead = typed !== undefined && timeMs > Math.max(...searched.map(endMsOf));
  const isOutdated = isAhead && typed.on === backups;
  const rival = typed && !moment?.isExact ? typedMoment(histories, typed) : undefined;
  // The archive may have grown since it was listed, or be about to.
  useEffect(() => {
    if (!isOutdated && !(isAhead && Math.abs(Date.now() - timeMs) < UPLOAD_WAIT_MS)) return undefined;
    const timer = setTimeout(refresh, isOutdated ? TYPING_MS : POLL_MS);
    return () => clearTimeout(timer);
  }, [backups, timeMs, isAhead, isOutdated]);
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
      <Summary {...history} />
      <Card
        title="Timeline"
        note={`Times are in ${new Intl.DateTimeFormat().resolvedOptions().timeZone}`}
        actions={picker}
      >
        <Timeline
          history={history}
          timeMs={timeMs}
          onSlide={(picked) => choice.set({ history: history.id, timeMs: picked })}
          onType={onType}
        />
      </Card>
      {backups.heads.length === 1 && history.id !== backups.heads[0] && (
        <Notice tone="warn">This history does not hold the newest state.</Notice>
      )}
      {isInvalid && <Notice tone="warn">Enter a time such as {dateTimeText(endMsOf(history))}, or 10m ago.</Notice>}
      {isOutdated && <Loading />}
      {!isInvalid && !isOutdated && !moment?.isExact && (
        <Notice tone="warn">
          {dateTimeText(timeMs)} {isAhead ? "is after the end of the backup." : "is not in a restorable period."}{" "}
          {moment !== undefined && "The last restorable moment before it is selected."}
        </Notice>
      )}
      {rival?.isExact && (
        <Notice
          actions={<Button onClick={() => choice.set({ history: rival.history, timeMs: rival.timeMs })}>Select</Button>}
        >
          History {rival.history} has that time, but is not in the lineage of this one.
        </Notice>
      )}
      {!isInvalid && !isOutdated && moment !== undefined && (
        <MomentActions
          moment={{ history: moment.history, timeMs: moment.timeMs }}
          restoreCommand={backups.restoreCommand}
          isEncrypted={history.encryption !== "none"}
        />
      )}
    </>
  );
}

function endMsOf({ periods }: BackupHistory): number {
  return periods.at(-1)!.to.timeMs;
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
  isEncrypted,
}: {
  moment: { history: string; timeMs: number };
  restoreCommand: readonly string[];
  isEncrypted: boolean;
}): VNode {
  const [comparedMs, setComparedMs] = useState<number>();
  const compareTitle = useSession().kind === "cluster" ? "Compare with now" : "Compare with the source";
  const point = useRead("backupRevision", moment, { delayMs: TYPING_MS });
  const note = `${exactTimeText(moment.timeMs)}${point.data ? `, revision ${point.data.revision}` : ""}`;
  const doubts = point.problem ? [point.problem.message] : (point.data?.warnings ?? []);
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
      {doubts.map((text) => (
        <Notice key={text} tone="warn">
          {terminalText(text)}
        </Notice>
      ))}
      <Card title="Selected moment" note={note} actions={actions}>
        <RestoreCommand moment={moment} words={restoreCommand} isEncrypted={isEncrypted} />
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
