/**
 * The undelete dialog: shows the same list of keys to restore as `etcdctl undelete`, with a button that restores them.
 */
import { Undo2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { parseObjectKey } from "../../../kubernetes/object-key.ts";
import { foldersOf } from "../../key-names.ts";
import type { Moment, Selection, UndeletePreview } from "../../protocol.ts";
import { Button, Choice, Dialog, SearchBox } from "../components/controls.tsx";
import { Badge, CapNote, Name, Notice, Table, type Tone } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { counted } from "../format.ts";
import { useRead, useSession, useWrite } from "../state/calls.ts";

interface Props {
  moment: Moment;
  /** The initial selection, which the user can change. */
  selection: Selection;
}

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
  const { allowWrites, isFollower } = useSession();
  const { key = "" } = selection;
  const given = key === "" ? "prefix" : "key";
  const [chosen, setScope] = useState<keyof Selection>();
  const [texts, setTexts] = useState<Selection>({
    prefix: foldersOf(key).at(-1),
    namespace: parseObjectKey(key || `${selection.prefix ?? ""}name`)?.namespace,
    ...selection,
  });
  const paramsOf = (name: keyof Selection) => ({ ...moment, [name]: texts[name] });
  const narrow = useRead("undeletePlan", texts[chosen ?? given] ? paramsOf(chosen ?? given) : undefined);
  // A Kubernetes object cannot be restored without its namespace. If the namespace was deleted too, the dialog selects
  // the whole namespace instead.
  const mayWiden = chosen === undefined && (narrow.data?.refused ?? 0) > 0 && Boolean(texts.namespace);
  const wide = useRead("undeletePlan", mayWiden ? paramsOf("namespace") : undefined);
  const isWidened = mayWiden && wide.data !== undefined && restoresNamespace(wide.data, texts.namespace!);
  const isDeciding = mayWiden && wide.data === undefined && wide.problem === undefined;
  const scope = chosen ?? (isWidened ? "namespace" : given);
  const text = texts[scope] ?? "";
  const params = paramsOf(scope);
  const load = isWidened || isDeciding ? wide : narrow;
  const { revision = 0, restorable = 0, refused = 0 } = load.data ?? {};
  const undelete = useWrite("undelete", ({ restored }) => {
    onClose();
    toast(`Restored ${counted(restored, "key")}`);
  });
  const isReady = allowWrites && restorable > 0 && refused === 0 && !undelete.isBusy;
  const confirm = (
    <Button kind="primary" disabled={!isReady} onClick={() => undelete.run({ ...params, revision, count: restorable })}>
      Restore {counted(restorable, "key")}
    </Button>
  );
  return (
    <Dialog title="Undelete" isWide problem={undelete.problem} action={confirm} onClose={onClose}>
      <div class="toolbar">
        <Choice label="Scope" options={SCOPES} value={scope} onChange={setScope} />
        <SearchBox
          key={scope}
          label={`${SCOPES[scope]} to restore`}
          value={text}
          onChange={(value) => {
            setScope(scope);
            setTexts({ ...texts, [scope]: value });
          }}
        />
      </div>
      {!allowWrites && (
        <Notice>
          This is a preview. To restore keys, start the console {isFollower && "on this standby's source, "}with{" "}
          <code>--allow-writes</code>.
        </Notice>
      )}
      {isWidened && (
        <Notice>
          The namespace {terminalText(text)} was deleted too, so this plan restores it with all its objects.
        </Notice>
      )}
      {text === "" ? (
        <Empty icon={Undo2} title={`Enter a ${scope}`}>
          You see the plan before anything is written.
        </Empty>
      ) : (
        <Loaded load={load}>{(plan) => <Plan {...plan} />}</Loaded>
      )}
    </Dialog>
  );
}

function restoresNamespace({ items, refused }: UndeletePreview, namespace: string): boolean {
  return (
    refused === 0 && items.some(({ key, action }) => action === "restore" && key.endsWith(`/namespaces/${namespace}`))
  );
}

function Plan(plan: UndeletePreview): VNode {
  const { items, revision, existing, refused, warnings } = plan;
  return (
    <>
      <p>
        Values come from revision {revision}.{" "}
        {existing > 0 && `${counted(existing, "existing key")} will not be changed.`}
      </p>
      {refused > 0 && (
        <Notice tone="bad">
          {counted(refused, "key")} cannot be restored safely. Fix the causes, or change the selection.
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {terminalText(warning)}
        </Notice>
      ))}
      {items.length === 0 ? (
        <Empty icon={Undo2} title="Nothing to restore">
          No selected key of that revision is missing from the cluster.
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
