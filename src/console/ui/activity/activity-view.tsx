/** The Activity view: live changes and the most written keys. It keeps a fixed number of changes, and no values. */
import { Activity, Pause, Play } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { keyMatcher } from "../../key-names.ts";
import { type ActivityBatch, CHANGES_MAX, type Change, type Rate } from "../../protocol.ts";
import { Button, Dialog, SearchBox } from "../components/controls.tsx";
import { Card, ChangeBadge, KeyLink, Meter, Name, PartialNote } from "../components/layout.tsx";
import { Empty, Pending } from "../components/states.tsx";
import { Diff } from "../components/value-view.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { bytesText, numberText, timeText } from "../format.ts";
import { useRead, useSession } from "../state/calls.ts";
import { href, navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";

export function ActivityView(): VNode {
  if (useSession().kind === "cluster") return <LiveActivity />;
  return (
    <div class="card fill">
      <Empty icon={Activity} title="Activity needs a live cluster">
        This source does not change. Its past changes are in each key's history.
      </Empty>
    </div>
  );
}

function LiveActivity(): VNode {
  const { filter = "" } = useStore(route).query;
  const [live, setLive] = useState<ActivityBatch>();
  const [paused, setPaused] = useState<ActivityBatch>();
  const onEvent = (batch: ActivityBatch): void =>
    setLive((old) => ({
      ...batch,
      rates: batch.rates ?? old?.rates,
      changes: [...(old?.changes ?? []), ...batch.changes].slice(-CHANGES_MAX),
    }));
  const load = useRead("activity", { query: filter }, { onEvent });
  const shown = paused ?? (load.problem ? undefined : live);
  const matches = keyMatcher(filter);
  const { total, hottestKeys, groups } = shown?.rates ?? {};
  const rate = total && `${numberText(total.writesPerSecond)} writes and ${bytesText(total.bytesPerSecond)} per second`;
  return (
    <>
      <div class="toolbar">
        <SearchBox label="Filter by key" value={filter} onChange={(text) => navigate({ filter: text })} />
        <Button icon={paused ? Play : Pause} disabled={!shown} onClick={() => setPaused(paused ? undefined : live)}>
          {paused ? "Resume" : "Pause"}
        </Button>
      </div>
      <div class="activity fill">
        <Card title="Live changes" note={paused ? "Paused" : rate}>
          {shown ? (
            <Changes changes={shown.changes.filter(({ key }) => matches(key)).reverse()} />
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

function Changes({ changes }: { changes: readonly Change[] }): VNode {
  const [opened, open] = useState<Change>();
  if (changes.length === 0)
    return (
      <Empty icon={Activity} title="Waiting for changes">
        Writes appear here as they happen.
      </Empty>
    );
  return (
    <>
      <VirtualList label="Changes" items={changes} onOpen={open}>
        {({ timeMs, type, key, bytes }) => (
          <>
            <small>{timeText(timeMs)}</small>
            <ChangeBadge type={type} />
            <Name text={key} />
            {type !== "deleted" && <small>{bytesText(bytes)}</small>}
          </>
        )}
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

function Rates({
  title,
  rates,
  parameter,
}: {
  title: string;
  rates: readonly Rate[] | undefined;
  parameter: "key" | "prefix";
}): VNode {
  return (
    <Card title={title} note="writes per second">
      {rates?.length ? (
        <ol class="rates">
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
