/**
 * The dialog of a revert, an import or a copy: its options, the plan (the writes that it would make) with the diff of
 * each key, and the confirmation.
 */

import { Check } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { ParamsOf, PlanAction, Preview } from "../../protocol.ts";
import { Button, DEBOUNCE_MS, Dialog } from "../components/controls.tsx";
import { Badge, CapNote, Name, Notice, type Parent, type Tone } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { Diff } from "../components/value-view.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { counted, numberText } from "../format.ts";
import { type Load, useRead, useSession, useWrite } from "../state/calls.ts";
import { canPause, PauseNotices } from "./pause-notices.tsx";
import { PreviewNotice } from "./preview-notice.tsx";

const DONE = { Revert: "Reverted", Import: "Imported", Copy: "Copied", Rename: "Renamed" };
const ACTIONS: Readonly<Record<PlanAction, { tone: Tone; text: string }>> = {
  refuse: { tone: "bad", text: "refused" },
  delete: { tone: "bad", text: "to delete" },
  change: { tone: "info", text: "to change" },
  add: { tone: "good", text: "to add" },
  skip: { tone: "plain", text: "skipped" },
};

type PlanCall = "revertPlan" | "importPlan" | "copyPlan";

interface Props<Name extends PlanCall> {
  verb: keyof typeof DONE;
  call: Name;
  /** The parameters of the planning call. Undefined while the user's options are incomplete. */
  params: ParamsOf<Name> | undefined;
  isDirty?: boolean;
  onDone?: () => void;
  onClose: () => void;
}

export function PlanDialog<Name extends PlanCall>({
  verb,
  call,
  params,
  isDirty = false,
  onDone,
  onClose,
  children,
}: Parent<Props<Name>>): VNode {
  const { allowWrites } = useSession();
  const [isRestarted, setRestarted] = useState(false);
  const load: Load<Preview> = useRead(call, params && isRestarted ? { ...params, isRestarted } : params, {
    delayMs: DEBOUNCE_MS,
  });
  const { id = "", counts, pauses = [] } = load.data ?? {};
  const count = counts ? counts.add + counts.change + counts.delete : 0;
  const apply = useWrite("applyPlan", ({ written }) => {
    onClose();
    toast(`${DONE[verb]} ${counted(written, "key")}`);
    onDone?.();
  });
  const isReady = allowWrites && count > 0 && counts?.refuse === 0 && canPause(pauses) && !apply.isBusy;
  const confirm = (
    <Button kind={counts?.delete ? "danger" : "primary"} disabled={!isReady} onClick={() => apply.run({ id })}>
      {apply.isBusy ? "Writing…" : `${verb} ${counted(count, "key")}`}
    </Button>
  );
  return (
    <Dialog title={verb} isWide isDirty={isDirty} problem={apply.problem} action={confirm} onClose={onClose}>
      {children}
      {!allowWrites && <PreviewNotice purpose="write it" />}
      <PauseNotices pauses={pauses} isRestarted={isRestarted} onChange={setRestarted} />
      {params && <Loaded load={load}>{(plan) => <Plan {...plan} />}</Loaded>}
    </Dialog>
  );
}

function Plan(plan: Preview): VNode {
  const { counts, total, unchanged, warnings } = plan;
  return (
    <>
      {counts.refuse > 0 && (
        <Notice tone="bad">
          {counted(counts.refuse, "key")} cannot be written safely. Fix the causes, or change the selection.
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {terminalText(warning)}
        </Notice>
      ))}
      {total > 0 ? (
        <Items {...plan} />
      ) : (
        <Empty icon={Check} title="Nothing to write">
          {unchanged > 0 ? `${counted(unchanged, "key")} would keep the same value.` : "No key is selected."}
        </Empty>
      )}
    </>
  );
}

function Items(plan: Preview): VNode {
  const { id, items, counts, unchanged } = plan;
  const [chosen, choose] = useState("");
  const item = items.find(({ key }) => key === chosen) ?? items[0]!;
  return (
    <section class="card" aria-label="Plan">
      <div class="bar">
        {[...new Set(items.map(({ action }) => action))].map((action) => (
          <Badge key={action} tone={ACTIONS[action].tone}>
            {numberText(counts[action])} {ACTIONS[action].text}
          </Badge>
        ))}
        {unchanged > 0 && <Badge>{numberText(unchanged)} unchanged</Badge>}
        {items.length === 1 && <Name text={item.key} />}
      </div>
      <div class={items.length > 1 ? "plan split even" : "plan"}>
        {items.length > 1 && (
          <div class="pane">
            <VirtualList
              label="Planned keys"
              items={items}
              selected={items.indexOf(item)}
              onOpen={({ key }) => choose(key)}
            >
              {({ key, action }) => (
                <>
                  <Name text={key} />
                  <Badge tone={ACTIONS[action].tone}>{action}</Badge>
                </>
              )}
            </VirtualList>
            <CapNote of={plan} />
          </div>
        )}
        <Diff
          key={item.key}
          call="planDiff"
          params={{ id, key: item.key }}
          caption={item.reason && terminalText(item.reason)}
        />
      </div>
    </section>
  );
}
