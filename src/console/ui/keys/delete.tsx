/** The dialog that deletes a key or a prefix. */
import { Trash } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { nameText } from "../../key-names.ts";
import type { Selection } from "../../protocol.ts";
import { Button, Dialog } from "../components/controls.tsx";
import { Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { counted } from "../format.ts";
import { useRead, useWrite } from "../state/calls.ts";

export function DeleteButton({ selection }: { selection: Selection }): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button icon={Trash} onClick={() => setOpen(true)}>
        Delete
      </Button>
      {isOpen && <DeleteDialog selection={selection} onClose={() => setOpen(false)} />}
    </>
  );
}

function DeleteDialog({ selection, onClose }: { selection: Selection; onClose: () => void }): VNode {
  const load = useRead("count", selection);
  const { count = 0, revision = 0 } = load.data ?? {};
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
      <Loaded load={load}>
        {() => (
          <p>
            This deletes <strong>{counted(count, "key")}</strong>, counted at revision {revision}.
          </p>
        )}
      </Loaded>
    </Dialog>
  );
}
