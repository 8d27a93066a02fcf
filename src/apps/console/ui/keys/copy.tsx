/** The dialog that copies or renames a key or a prefix. */
import { CopyPlus } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Selection } from "../../protocol.ts";
import { Choice, DialogButton } from "../components/controls.tsx";
import { Field } from "../components/fields.tsx";
import { Name } from "../components/layout.tsx";
import { navigate } from "../state/route.ts";
import { PlanDialog } from "./plan-dialog.tsx";

const VERBS = { copy: "Copy", rename: "Rename" } as const;

export function CopyOrRenameButton({ selection }: { selection: Selection }): VNode {
  return (
    <DialogButton icon={CopyPlus} dialog={(close) => <CopyDialog selection={selection} onClose={close} />}>
      Copy or rename
    </DialogButton>
  );
}

function CopyDialog({ selection, onClose }: { selection: Selection; onClose: () => void }): VNode {
  const scope = selection.key === undefined ? "prefix" : "key";
  const from = selection[scope]!;
  const [to, setTo] = useState(from);
  const [action, setAction] = useState<keyof typeof VERBS>("copy");
  const params = to === from || to === "" ? undefined : { ...selection, to, action };
  return (
    <PlanDialog
      verb={VERBS[action]}
      call="copyPlan"
      params={params}
      isDirty={params !== undefined}
      onDone={() => navigate({ [scope]: to })}
      onClose={onClose}
    >
      <div class="toolbar">
        <Choice label="Action" options={VERBS} value={action} onChange={setAction} />
        <Name text={from} />
      </div>
      <Field label="New name" autofocus value={to} onChange={setTo} />
      <p class="muted">
        No key is overwritten.{" "}
        {action === "rename" && "Each original is deleted, and its history stays under the old name."}
      </p>
    </PlanDialog>
  );
}
