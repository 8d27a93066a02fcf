/** Creating, editing and deleting keys. */
import { Trash } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { KeyDetail, Selection } from "../../protocol.ts";
import { Code } from "../components/code.tsx";
import { Button, Dialog } from "../components/controls.tsx";
import { Name, Notice } from "../components/layout.tsx";
import { Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { counted } from "../format.ts";
import { useRead, useWrite } from "../state/calls.ts";
import { navigate } from "../state/route.ts";

/** Without `current`, it creates a key, and `name` is a suggestion. A refused edit stays in the editor. */
export function EditDialog({
  name,
  current,
  onClose,
}: {
  name: string;
  current?: KeyDetail;
  onClose: () => void;
}): VNode {
  const { editable = "", modRevision: revision = 0, format } = current ?? {};
  const [key, setKey] = useState(name);
  const [value, setValue] = useState(editable);
  const put = useWrite("put", () => {
    onClose();
    toast("Saved");
    navigate({ key, prefix: undefined });
  });
  const save = (
    <Button kind="primary" disabled={put.isBusy || key === ""} onClick={() => put.run({ key, value, revision })}>
      Save
    </Button>
  );
  return (
    <Dialog title={current ? "Edit value" : "New key"} isWide problem={put.problem} action={save} onClose={onClose}>
      {current ? (
        <Name text={name} />
      ) : (
        <input
          class="mono"
          aria-label="Key"
          placeholder="Key"
          autofocus
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
        />
      )}
      <div class="card editor">
        <Code label="New value" text={editable} language={format === "json" ? "json" : "text"} onChange={setValue} />
      </div>
      {format === "json" && !isJson(value) && <Notice tone="warn">The value is no longer valid JSON.</Notice>}
      <p class="muted">Saved only if the key {current ? `is still at revision ${revision}` : "does not exist yet"}.</p>
    </Dialog>
  );
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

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
      <code>{terminalText(selection.key ?? selection.prefix ?? "")}</code>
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
