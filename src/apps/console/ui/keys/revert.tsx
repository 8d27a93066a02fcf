/** The revert dialog for a key or a prefix. It shows the same list of planned writes as `etcdctl revert`. */
import { RotateCcw } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Moment, Selection } from "../../protocol.ts";
import { DialogButton } from "../components/controls.tsx";
import { Checkbox, Field } from "../components/fields.tsx";
import type { Parent } from "../components/layout.tsx";
import { momentText } from "../format.ts";
import { useSession } from "../state/calls.ts";
import { PlanDialog } from "./plan-dialog.tsx";

interface Props {
  moment: Moment;
  selection: Selection;
}

export function RevertButton({ children = "Revert", ...props }: Parent<Props>): VNode | null {
  if (useSession().kind !== "cluster") return null;
  return (
    <DialogButton icon={RotateCcw} dialog={(close) => <RevertDialog {...props} onClose={close} />}>
      {children}
    </DialogButton>
  );
}

function RevertDialog({ onClose, ...props }: Props & { onClose: () => void }): VNode {
  // Freeze the props at opening, because a refresh may change the selection while the dialog is open.
  const [{ moment, selection }] = useState(props);
  const { key } = selection;
  const [prefix, setPrefix] = useState(selection.prefix ?? "");
  const [deletesNew, setDeletesNew] = useState(key !== undefined);
  const params = key === undefined && prefix === "" ? undefined : { ...moment, key, prefix, deletesNew };
  return (
    <PlanDialog verb="Revert" call="revertPlan" params={params} onClose={onClose}>
      <p>Values come from {momentText(moment)}. They are written as new versions.</p>
      {key === undefined && (
        <>
          <Field label="Prefix to revert" autofocus value={prefix} onChange={setPrefix} />
          <Checkbox label="Delete keys that were created since" value={deletesNew} onChange={setDeletesNew} />
        </>
      )}
    </PlanDialog>
  );
}
