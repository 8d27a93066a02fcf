/** Lists the keys that were removed, changed or added since a point in the backup, with the diff of each. */

import { GitCompare } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Capped, DifferenceType, Moment } from "../../protocol.ts";
import { Choice, SearchBox } from "../components/controls.tsx";
import { CapNote, Card, Name, PartialNote } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { Diff } from "../components/value-view.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { numberText } from "../format.ts";
import { RevertButton } from "../keys/revert.tsx";
import { UndeleteButton } from "../keys/undelete.tsx";
import { useRead } from "../state/calls.ts";

const TYPES = ["removed", "changed", "added"] as const;

export function ComparisonCard({ moment }: { moment: Moment }): VNode {
  const [prefix, setPrefix] = useState("");
  const [chosen, choose] = useState<DifferenceType>();
  const load = useRead("compare", { ...moment, prefix });
  const type = chosen ?? TYPES.find((each) => load.data?.[each].total) ?? "removed";
  const title = (each: DifferenceType): string => `${load.data ? numberText(load.data[each].total) : "…"} ${each}`;
  const actions = (
    <>
      <SearchBox label="Limit to a prefix" value={prefix} onChange={setPrefix} />
      <Choice
        label="Differences"
        options={{ removed: title("removed"), changed: title("changed"), added: title("added") }}
        value={type}
        onChange={choose}
      />
      <RevertButton moment={moment} selection={{ prefix }}>
        Revert prefix
      </RevertButton>
    </>
  );
  return (
    <Card title="Since then" actions={actions}>
      <Loaded load={load}>{(comparison) => <Differences keys={comparison[type]} type={type} moment={moment} />}</Loaded>
      <PartialNote of={load.data} />
    </Card>
  );
}

function Differences({ keys, type, moment }: { keys: Capped<string>; type: DifferenceType; moment: Moment }): VNode {
  const [chosen, choose] = useState("");
  const selected = Math.max(0, keys.items.indexOf(chosen));
  const key = keys.items[selected];
  if (key === undefined) return <Empty icon={GitCompare} title={`No key was ${type}`} />;
  return (
    <div class="split even editor">
      <div class="pane">
        <VirtualList label={`Keys ${type}`} items={keys.items} selected={selected} onOpen={choose}>
          {(item) => <Name text={item} />}
        </VirtualList>
        <CapNote of={keys} />
      </div>
      <div class="pane">
        <div class="bar">
          <Name text={key} />
          {type === "removed" ? (
            <UndeleteButton moment={moment} selection={{ key }} />
          ) : (
            <RevertButton moment={moment} selection={{ key }} />
          )}
        </div>
        <Diff key={key} call="compareKey" params={{ ...moment, key }} />
      </div>
    </div>
  );
}
