/** The Activity view of a past period: the lines of `etcdctl history --since`, newest first. */
import { Activity } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { PastChange, PastChanges } from "../../protocol.ts";
import { Choice, Dialog, SearchBox } from "../components/controls.tsx";
import { Badge, Card, ChangeBadge, KeyLink, Name, Notice, PartialNote } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { Diff } from "../components/value-view.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { counted, dateTimeText, numberText, timeText } from "../format.ts";
import { useRead } from "../state/calls.ts";
import { navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";

const PERIODS = { live: "Live", "10m": "10 min", "1h": "1 hour", "24h": "24 hours" } as const;

/** The filter and the period, which the live and the past view share. */
export function ActivityControls(): VNode {
  const { filter = "", since } = useStore(route).query;
  return (
    <>
      <SearchBox label="Filter by key" value={filter} onChange={(text) => navigate({ filter: text, since })} />
      <Choice<string>
        label="Period"
        options={PERIODS}
        value={since ?? "live"}
        onChange={(period) => navigate({ filter, since: period === "live" ? undefined : period })}
      />
    </>
  );
}

export function PastActivity({ since }: { since: string }): VNode {
  const { filter = "" } = useStore(route).query;
  const load = useRead("pastChanges", { query: filter, since });
  const { events = 0, renewals = 0, warnings = [], legend = [] } = load.data ?? {};
  const routine = `Not listed: ${numberText(events)} of Events, ${counted(renewals, "lease renewal")}`;
  return (
    <>
      <div class="toolbar">
        <ActivityControls />
      </div>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning[0]!.toUpperCase() + warning.slice(1)}
        </Notice>
      ))}
      <div class="past-activity fill">
        <Card title="Past changes" note={events + renewals > 0 ? routine : undefined}>
          <Loaded load={load}>{(data) => <Changes changes={data.changes} />}</Loaded>
          {legend.length > 0 && <p class="footnote">{legend.join("; ")}</p>}
          <PartialNote of={load.data} />
        </Card>
      </div>
    </>
  );
}

function Changes({ changes }: Pick<PastChanges, "changes">): VNode {
  const [opened, open] = useState<PastChange>();
  if (changes.length === 0)
    return (
      <Empty icon={Activity} title="No changes found">
        Choose a longer period, or another filter.
      </Empty>
    );
  return (
    <>
      <VirtualList label="Changes" items={changes.toReversed()} onOpen={open}>
        {changeRow}
      </VirtualList>
      {opened && (
        <Dialog title={`Revision ${opened.revision}`} isWide onClose={() => open(undefined)}>
          <KeyLink name={opened.key} />
          {opened.manager !== "-" && <Name text={`Field manager: ${opened.manager}`} />}
          <div class="card editor">
            <Diff call="change" params={{ key: opened.key, revision: opened.revision, depth: 1 }} />
          </div>
        </Dialog>
      )}
    </>
  );
}

function changeRow({ time, revision, type, key, manager }: PastChange): VNode {
  return (
    <>
      {time === undefined ? (
        <small title="Made at an unknown time">rev. {revision}</small>
      ) : (
        <small title={`Revision ${revision}, ${time.sign}${dateTimeText(time.timeMs)}`}>
          {time.sign + timeText(time.timeMs)}
        </small>
      )}
      {type === "deleting" ? <Badge tone="warn">{type}</Badge> : <ChangeBadge type={type} />}
      <Name text={key} />
      {manager !== "-" && (
        <small class="manager" title="Field manager">
          <Name text={manager} />
        </small>
      )}
    </>
  );
}
