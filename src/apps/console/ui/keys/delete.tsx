/** The dialogs that delete a key or a prefix. Each reads what it deletes anew, and deletes only that. */
import { Trash } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { nameText } from "../../key-names.ts";
import type { Display, Selection } from "../../protocol.ts";
import { Code } from "../components/code.tsx";
import { Button, Dialog, DialogButton } from "../components/controls.tsx";
import { Notice, type Parent } from "../components/layout.tsx";
import { Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { DisplayControls } from "../components/value-view.tsx";
import { counted } from "../format.ts";
import { useRead, useWrite } from "../state/calls.ts";

interface Props {
  selection: Selection;
  /** For a key, the revision of the value that the page shows. */
  seenRevision?: number;
}

type DialogProps = Props & { onClose: () => void };

export function DeleteButton(props: Props): VNode {
  const Confirmation = props.selection.key === undefined ? PrefixDialog : KeyDialog;
  return (
    <DialogButton icon={Trash} dialog={(close) => <Confirmation {...props} onClose={close} />}>
      Delete
    </DialogButton>
  );
}

function KeyDialog(props: DialogProps): VNode {
  // Frozen, because the refresh after a conflict brings the page's value up to date.
  const [seenRevision] = useState(props.seenRevision);
  const [display, setDisplay] = useState<Display>({});
  const load = useRead("value", { key: props.selection.key!, ...display });
  return (
    <DeleteDialog {...props} count={load.data ? 1 : 0} revision={load.data?.modRevision ?? 0}>
      <Loaded load={load}>
        {(current) =>
          current === null ? (
            <p>This key no longer exists.</p>
          ) : (
            <>
              {current.modRevision !== seenRevision && (
                <Notice tone="warn">The key has changed since the page showed it.</Notice>
              )}
              <section class="card editor brief" aria-label="Current version">
                <div class="bar">
                  <h2 class="grow">Stored now: revision {current.modRevision}</h2>
                  <DisplayControls values={[current]} display={display} onChange={setDisplay} />
                </div>
                <Code label="Current value" text={current.text} language={current.language} />
              </section>
            </>
          )
        }
      </Loaded>
    </DeleteDialog>
  );
}

function PrefixDialog(props: DialogProps): VNode {
  const load = useRead("count", props.selection);
  const { count = 0, revision = 0 } = load.data ?? {};
  return (
    <DeleteDialog {...props} count={count} revision={revision}>
      <Loaded load={load}>
        {() => (
          <p>
            This deletes <strong>{counted(count, "key")}</strong>, counted at revision {revision}.
          </p>
        )}
      </Loaded>
    </DeleteDialog>
  );
}

function DeleteDialog({
  selection,
  count,
  revision,
  onClose,
  children,
}: Parent<DialogProps & { count: number; revision: number }>): VNode {
  const deletion = useWrite("delete", () => {
    onClose();
    toast("Deleted");
  });
  const confirm = (
    <Button
      kind="danger"
      disabled={count === 0 || deletion.isBusy}
      onClick={() => deletion.run({ ...selection, revision })}
    >
      Delete {counted(count, "key")}
    </Button>
  );
  return (
    <Dialog
      title={selection.key === undefined ? "Delete prefix?" : "Delete key?"}
      problem={deletion.problem}
      action={confirm}
      onClose={onClose}
    >
      <code>{nameText(selection.key ?? selection.prefix ?? "")}</code>
      {children}
    </Dialog>
  );
}
