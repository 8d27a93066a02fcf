/**
 * The undelete dialog: shows the same list of keys to restore as `etcdctl undelete`, with a button that restores them.
 */

import { Archive, Undo2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { parseObjectKey } from "../../../kubernetes/object-key.ts";
import { foldersOf, nameText } from "../../key-names.ts";
import type { Moment, Selection, UndeletePreview } from "../../protocol.ts";
import { Button, Choice, Dialog, SearchBox } from "../components/controls.tsx";
import { Badge, CapNote, Name, Notice, Table, type Tone } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { counted, exactTimeText } from "../format.ts";
import { useRead, useSession, useWrite } from "../state/calls.ts";
import { isPast } from "../state/route.ts";
import { LimitNotice } from "./deleted-keys.tsx";
import { canPause, PauseNotices } from "./pause-notices.tsx";
import { PreviewNotice } from "./preview-notice.tsx";

interface Props {
  moment: Moment;
  /** The initial selection, which the user can change. */
  selection: Selection;
}

type Reading = UndeletePreview["readings"][number];
type Chosen = Pick<Reading, "selection" | "revision">;

const SCOPES = { key: "Key", prefix: "Prefix", namespace: "Namespace" };
const TONES: Readonly<Record<string, Tone>> = { restore: "good", refuse: "bad" };

export function UndeleteButton(props: Props): VNode | null {
  const [isOpen, setOpen] = useState(false);
  if (useSession().kind !== "cluster") return null;
  return (
    <>
      <Button icon={Undo2} onClick={() => setOpen(true)}>
        Undelete
      </Button>
      {isOpen && <UndeleteDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function UndeleteDialog({ moment, selection, onClose }: Props & { onClose: () => void }): VNode {
  const { allowWrites } = useSession();
  const { key = "" } = selection;
  const [scope, setScope] = useState<keyof Selection>(key === "" ? "prefix" : "key");
  const [texts, setTexts] = useState<Selection>({
    prefix: foldersOf(key).at(-1),
    namespace: parseObjectKey(key || `${selection.prefix ?? ""}name`)?.namespace,
    ...selection,
  });
  const [reading, setReading] = useState<Chosen>();
  const [isRestarted, setRestarted] = useState(false);
  const text = texts[scope] ?? "";
  const asked = reading?.selection ?? { [scope]: text };
  const load = useRead(
    "undeletePlan",
    text ? { ...moment, ...asked, isRestarted, ...(reading && { revision: reading.revision }) } : undefined,
  );
  const { id = "", restorable = 0, refused = 0, pauses = [] } = load.data ?? {};
  const undelete = useWrite("applyPlan", ({ written }) => {
    onClose();
    toast(`Restored ${counted(written, "key")}`);
  });
  const isReady = allowWrites && restorable > 0 && refused === 0 && canPause(pauses) && !undelete.isBusy;
  const confirm = (
    <Button kind="primary" disabled={!isReady} onClick={() => undelete.run({ id })}>
      {undelete.isBusy ? "Writing…" : restorable > 0 ? `Restore ${counted(restorable, "key")}` : "Restore"}
    </Button>
  );
  return (
    <Dialog title="Undelete" isWide problem={undelete.problem} action={confirm} onClose={onClose}>
      <div class="toolbar">
        <Choice
          label="Scope"
          options={SCOPES}
          value={scope}
          onChange={(value) => {
            setReading(undefined);
            setScope(value);
          }}
        />
        <SearchBox
          key={scope}
          label={`${SCOPES[scope]} to restore`}
          value={text}
          onChange={(value) => {
            setReading(undefined);
            setTexts({ ...texts, [scope]: value });
          }}
        />
      </div>
      {!allowWrites && <PreviewNotice purpose="restore keys" />}
      {reading && (
        <Notice actions={<Button onClick={() => setReading(undefined)}>Back</Button>}>
          You chose {selectionText(reading.selection)} at revision {reading.revision}.
        </Notice>
      )}
      <PauseNotices pauses={pauses} isRestarted={isRestarted} onChange={setRestarted} />
      {text === "" ? (
        <Empty icon={Undo2} title={`Enter a ${scope}`}>
          You see the plan before anything is written.
        </Empty>
      ) : (
        <Loaded load={load}>
          {(plan) => (
            <Outcome
              plan={plan}
              asked={asked}
              isPinned={reading !== undefined || isPast(moment)}
              onChoose={setReading}
            />
          )}
        </Loaded>
      )}
    </Dialog>
  );
}

function selectionText({ key, prefix = "", namespace }: Selection): string {
  if (namespace !== undefined) return `the namespace ${nameText(namespace)}`;
  return key === undefined ? `the prefix ${nameText(prefix)}` : `the key ${nameText(key)}`;
}

function revisionText({ revision, timeMs }: Pick<Reading, "revision" | "timeMs">): string {
  return `revision ${revision}${timeMs === undefined ? "" : ` (${exactTimeText(timeMs)})`}`;
}

function Outcome({
  plan,
  asked,
  isPinned,
  onChoose,
}: {
  plan: UndeletePreview;
  asked: Selection;
  /** True if the plan is that of a given revision or moment, and not of a deletion that was searched for. */
  isPinned: boolean;
  onChoose: (reading: Chosen) => void;
}): VNode {
  const { outcome, selection, limit, warnings } = plan;
  return (
    <>
      {outcome === "found" && selectionText(selection) !== selectionText(asked) && (
        <Notice>This was part of a larger deletion, so the plan restores {selectionText(selection)}.</Notice>
      )}
      {plan.leftOut.map((each) => (
        <Notice key={each.text} tone="warn" actions={<Button onClick={() => onChoose(each)}>Show that plan</Button>}>
          {terminalText(each.text)}. A plan for {selectionText(each.selection)} at revision {each.revision} has{" "}
          {each.count} of them.
        </Notice>
      ))}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {terminalText(warning)}
        </Notice>
      ))}
      {outcome === "found" && <Plan {...plan} />}
      {outcome === "ambiguous" && <Readings readings={plan.readings} onChoose={onChoose} />}
      {outcome === "compacted" && (
        <Empty icon={Archive} title="The history does not reach back far enough">
          It does not show a whole deletion of {selectionText(asked)}.
        </Empty>
      )}
      {limit && <LimitNotice limit={limit} />}
      {outcome === "nothing" && (
        <Empty icon={Undo2} title="Nothing to restore">
          {isPinned
            ? `Nothing of ${selectionText(asked)} existed at revision ${plan.revision}. Choose a moment before its deletion.`
            : `The history has no deletion of ${selectionText(asked)}.`}
        </Empty>
      )}
    </>
  );
}

function Readings({
  readings,
  onChoose,
}: {
  readings: readonly Reading[];
  onChoose: (reading: Reading) => void;
}): VNode {
  return (
    <>
      <Notice tone="warn">
        The history does not tell for certain which deletion you mean. Choose a reading to see its plan.
      </Notice>
      <section class="card" aria-label="Readings">
        <Table
          rows={readings}
          rowKey={({ selection, revision }) => JSON.stringify([selection, revision])}
          columns={[
            {
              title: "Reading",
              kind: "wide",
              cell: (reading) => (
                <>
                  <strong class="whole">
                    {counted(reading.count, "key")} of {selectionText(reading.selection)}, from {revisionText(reading)}
                  </strong>
                  {reading.examples.map((key) => (
                    <Name key={key} text={key} />
                  ))}
                  {reading.count > reading.examples.length && (
                    <small>and {reading.count - reading.examples.length} more</small>
                  )}
                </>
              ),
            },
            { title: "Plan", cell: (reading) => <Button onClick={() => onChoose(reading)}>Choose</Button> },
          ]}
        />
      </section>
    </>
  );
}

function Plan(plan: UndeletePreview): VNode {
  const { items, existing, refused, skipped } = plan;
  return (
    <>
      <p>
        Values come from {revisionText(plan)}.{" "}
        {existing > 0 && `${counted(existing, "existing key")} will not be changed. `}
        {skipped && `Skipped: ${skipped}.`}
      </p>
      {refused > 0 && (
        <Notice tone="bad">
          {counted(refused, "key")} cannot be restored safely and would stay missing or terminating, so nothing is
          written. Fix the causes, or change the selection.
        </Notice>
      )}
      {items.length === 0 ? (
        <Empty icon={Undo2} title="Nothing to restore">
          {skipped === undefined && "All of these keys are in the cluster."}
        </Empty>
      ) : (
        <div class="card">
          <Table
            rows={items}
            rowKey={({ key }) => key}
            columns={[
              { title: "Action", cell: ({ action }) => <Badge tone={TONES[action]}>{action}</Badge> },
              {
                title: "Key",
                kind: "wide",
                cell: ({ key, reason }) => (
                  <>
                    <Name text={key} />
                    {reason && <small>{terminalText(reason)}</small>}
                  </>
                ),
              },
            ]}
          />
          <CapNote of={plan} />
        </div>
      )}
    </>
  );
}
