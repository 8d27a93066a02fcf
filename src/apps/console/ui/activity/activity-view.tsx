/** The Activity view: live changes and the most written keys. It keeps a fixed number of changes, and no values. */
import { Activity, Pause, Play } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { listedChanges } from "../../change-list.ts";
import { keyMatcher } from "../../key-names.ts";
import { type ActivityBatch, CHANGES_MAX, type Change, type ChangeGap, type Rate } from "../../protocol.ts";
import { Button, Dialog } from "../components/controls.tsx";
import { Badge, Card, ChangeBadge, KeyLink, Meter, Name, PartialNote } from "../components/layout.tsx";
import { Empty, Pending } from "../components/states.tsx";
import { useStill } from "../components/use-still.ts";
import { Diff } from "../components/value-view.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { bytesText, dateTimeText, numberText, timeText } from "../format.ts";
import { useRead, useSession } from "../state/calls.ts";
import { href, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";
import { ActivityControls, PastActivity } from "./past-activity.tsx";

/** The changes received for a filter. */
type Received = ActivityBatch & { filter: string };

const GAPS: Readonly<Record<ChangeGap["gap"], string>> = {
  limit: `Over ${numberText(CHANGES_MAX)} changes: filter to see older ones`,
  dropped: "Older changes are no longer kept",
  missed: "Changes may be missing here",
};

export function ActivityView(): VNode {
  const { since } = useStore(route).query;
  const { kind } = useSession();
  if (since !== undefined) return <PastActivity since={since} />;
  if (kind === "cluster") return <LiveActivity />;
  return (
    <>
      <div class="toolbar">
        <ActivityControls />
      </div>
      <div class="card fill">
        <Empty icon={Activity} title="Live activity needs a cluster">
          This source does not change. Choose a period to see its past changes.
        </Empty>
      </div>
    </>
  );
}

function LiveActivity(): VNode {
  const { filter = "" } = useStore(route).query;
  const [live, setLive] = useState<Received>();
  const [frozen, setPaused] = useState<Received>();
  const onEvent = (batch: ActivityBatch): void =>
    setLive((old) => ({
      ...batch,
      filter,
      rates: batch.rates ?? (old?.filter === filter ? old.rates : undefined),
      changes: batch.isFirst ? batch.changes : listedChanges([...(old?.changes ?? []), ...batch.changes], filter),
    }));
  const load = useRead("activity", { query: filter }, { onEvent });
  // Changes that were received for one filter are incomplete for a wider one. Widening therefore ends a pause.
  const ifComplete = (received: Received | undefined): Received | undefined =>
    received && keyMatcher(received.filter)(filter) ? received : undefined;
  const paused = ifComplete(frozen);
  useEffect(() => setPaused(ifComplete), [filter]);
  const shown = paused ?? (load.problem ? undefined : ifComplete(live));
  const { total, hottestKeys, groups } = shown?.rates ?? {};
  const rate = total && `${numberText(total.writesPerSecond)} writes and ${bytesText(total.bytesPerSecond)} per second`;
  return (
    <>
      <div class="toolbar">
        <ActivityControls />
        <Button icon={paused ? Play : Pause} disabled={!shown} onClick={() => setPaused(paused ? undefined : live)}>
          {paused ? "Resume" : "Pause"}
        </Button>
      </div>
      <div class="activity fill">
        <Card title="Live changes" note={paused ? "Paused" : rate}>
          {shown ? (
            <Changes key={filter} changes={listedChanges(shown.changes, filter).reverse()} />
          ) : (
            <Pending load={load} />
          )}
          <PartialNote of={shown} />
        </Card>
        <Rates title="Hottest keys" rates={hottestKeys} parameter="key" />
        <Rates title="Hottest prefixes" rates={groups} parameter="prefix" />
      </div>
    </>
  );
}

function Changes({ changes }: { changes: readonly (Change | ChangeGap)[] }): VNode {
  const [opened, open] = useState<Change>();
  if (changes.length === 0)
    return (
      <Empty icon={Activity} title="Waiting for changes">
        Writes appear here as they happen.
      </Empty>
    );
  return (
    <>
      <VirtualList label="Changes" isLive items={changes} onOpen={(entry) => "key" in entry && open(entry)}>
        {(entry) => ("gap" in entry ? gapRow(entry) : changeRow(entry))}
      </VirtualList>
      {opened && (
        <Dialog title={`Revision ${opened.revision}`} isWide onClose={() => open(undefined)}>
          <KeyLink name={opened.key} />
          <div class="card editor">
            <Diff call="change" params={{ key: opened.key, revision: opened.revision }} />
          </div>
        </Dialog>
      )}
    </>
  );
}

function changeRow({ timeMs, revision, type, key, bytes }: Change): VNode {
  return (
    <>
      {timeMs === undefined ? (
        <small title="Made while this view was closed, at an unknown time">rev. {revision}</small>
      ) : (
        <small title={`Revision ${revision}, seen at ${dateTimeText(timeMs)}`}>{timeText(timeMs)}</small>
      )}
      <ChangeBadge type={type} />
      <Name text={key} />
      {type !== "deleted" && <small>{bytesText(bytes)}</small>}
    </>
  );
}

function gapRow({ gap }: ChangeGap): VNode {
  return (
    <>
      <Badge tone="warn">gap</Badge>
      <span class="muted clip">{GAPS[gap]}</span>
    </>
  );
}

function Rates({
  title,
  rates: live,
  parameter,
}: {
  title: string;
  rates: readonly Rate[] | undefined;
  parameter: "key" | "prefix";
}): VNode {
  const { shown: rates, isHeld, onScroll } = useStill(live);
  return (
    <Card title={title} note={isHeld ? "Not updated while scrolled" : "writes per second"}>
      {rates?.length ? (
        <ol class="rates" onScroll={onScroll}>
          {rates.map(({ name, writesPerSecond }) => (
            <li key={name}>
              <a href={href("keys", { [parameter]: name })}>
                <Name text={name || "(top level)"} />
              </a>
              {numberText(writesPerSecond)}
              <Meter fraction={writesPerSecond / rates[0]!.writesPerSecond} />
            </li>
          ))}
        </ol>
      ) : (
        <p class="state">{rates ? "No recent writes" : "No measurements yet"}</p>
      )}
    </Card>
  );
}
