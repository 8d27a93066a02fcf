/**
 * The import dialog. It uploads and validates a file, and then shows the same list of planned writes as `etcdctl
 * import`.
 */
import { Upload } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { terminalLines } from "../../../../base/text/terminal-text.ts";
import { type ResultOf, UPLOAD_LIMIT } from "../../protocol.ts";
import { DialogButton } from "../components/controls.tsx";
import { Checkbox, Field } from "../components/fields.tsx";
import { Notice } from "../components/layout.tsx";
import { Empty, Pending } from "../components/states.tsx";
import { counted } from "../format.ts";
import { call, type Outcome } from "../state/api.ts";
import { useSession } from "../state/calls.ts";
import { PlanDialog } from "./plan-dialog.tsx";

type Uploaded = Outcome<ResultOf<"upload">>;

export function ImportButton(): VNode | null {
  if (useSession().kind !== "cluster") return null;
  return (
    <DialogButton icon={Upload} dialog={(close) => <ImportDialog onClose={close} />}>
      Import
    </DialogButton>
  );
}

function ImportDialog({ onClose }: { onClose: () => void }): VNode {
  const [file, setFile] = useState<File>();
  const outcome = useUpload(file);
  const upload = outcome && "result" in outcome ? outcome.result : undefined;
  const [from = upload?.prefix ?? "", setFrom] = useState<string>();
  const [to = from, setTo] = useState<string>();
  const [detachesLeases, setDetachesLeases] = useState(false);
  const params = upload && {
    id: upload.id,
    detachesLeases,
    ...((to !== from || from !== (upload.prefix ?? "")) && { from, to }),
  };
  // Clear the file input on each click. Otherwise, choosing a corrected file with the same name would not read it
  // again.
  const clearFile = ({ currentTarget }: { currentTarget: HTMLInputElement }): void => {
    currentTarget.value = "";
    setFile(undefined);
  };
  return (
    <PlanDialog verb="Import" call="importPlan" params={params} onClose={onClose}>
      <div class="row">
        <input
          class="grow"
          type="file"
          aria-label="File"
          autofocus
          onClick={clearFile}
          onChange={(event) => setFile(event.currentTarget.files?.[0])}
        />
        {upload && <span class="muted">{counted(upload.count, "key")}</span>}
      </div>
      {file === undefined && (
        <Empty icon={Upload} title="Choose a file">
          <span>
            An export, or the output of <code>etcdctl get -w json</code>. You see the diff before anything is written.
          </span>
        </Empty>
      )}
      {file && !outcome && <Pending load={{}} />}
      {outcome && "problem" in outcome && <Notice tone="bad">{terminalLines(outcome.problem.message)}</Notice>}
      {upload && (
        <>
          <div class="columns">
            <Field label="Prefix in the file" value={from} onChange={setFrom} />
            <Field label="Prefix in the cluster" value={to} onChange={setTo} />
          </div>
          <Checkbox
            label="Also import keys that had a lease, without it (--leases=detach)"
            value={detachesLeases}
            onChange={setDetachesLeases}
          />
        </>
      )}
    </PlanDialog>
  );
}

function useUpload(file: File | undefined): Uploaded | undefined {
  const [done, setDone] = useState<{ file: File; outcome: Uploaded }>();
  const isTooLarge = file !== undefined && file.size > UPLOAD_LIMIT.bytes;
  useEffect(() => {
    if (file === undefined || isTooLarge) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    void call("upload", {}, { file, signal }).then((outcome) => signal.aborted || setDone({ file, outcome }));
    return () => controller.abort();
  }, [file]);
  if (isTooLarge) return { problem: { kind: "invalid", message: UPLOAD_LIMIT.message } };
  return done?.file === file ? done?.outcome : undefined;
}
