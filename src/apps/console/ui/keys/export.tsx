/**
 * The export dialog, which downloads the same output as `etcdctl export`. A file is saved only if the export completes.
 */
import { Download } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { terminalLines } from "../../../../base/text/terminal-text.ts";
import type { Moment, Problem } from "../../protocol.ts";
import { Button, Choice, Dialog, DialogButton } from "../components/controls.tsx";
import { Field } from "../components/fields.tsx";
import { Notice } from "../components/layout.tsx";
import { toast } from "../components/toast.tsx";
import { bytesText, momentText } from "../format.ts";
import { call } from "../state/api.ts";

interface Props {
  moment: Moment;
  prefix: string;
}

const FORMATS = { json: "JSON Lines", yaml: "YAML" };
const EXTENSIONS = { json: "jsonl", yaml: "yaml" };
/** How long to keep a download's object URL. Browsers do not signal when they have opened it. */
const URL_KEPT_MS = 60_000;

export function ExportButton(props: Props): VNode {
  return (
    <DialogButton icon={Download} dialog={(close) => <ExportDialog {...props} onClose={close} />}>
      Export
    </DialogButton>
  );
}

function ExportDialog({ moment, onClose, ...props }: Props & { onClose: () => void }): VNode {
  const [prefix, setPrefix] = useState(props.prefix);
  const [format, setFormat] = useState<keyof typeof FORMATS>("json");
  const [{ bytes, problem }, setState] = useState<{ bytes?: number; problem?: Problem }>({});
  const [closed] = useState(() => new AbortController());
  useEffect(() => () => closed.abort(), []);
  const download = async (): Promise<void> => {
    const parts: Blob[] = [];
    const onEvent = ({ text }: { text: string }): void => {
      const part = new Blob([text]);
      parts.push(part);
      setState((old) => ({ bytes: old.bytes! + part.size }));
    };
    setState({ bytes: 0 });
    const outcome = await call("export", { ...moment, prefix, format }, { signal: closed.signal, onEvent });
    if ("problem" in outcome) return setState(outcome);
    const { revision, isPartial } = outcome.result;
    const words = [
      "etcd",
      ...(prefix.slice(0, 80).match(/\w+/g) ?? []),
      `rev${revision}`,
      ...(isPartial ? ["partial"] : []),
    ];
    save(new Blob(parts), `${words.join("-")}.${EXTENSIONS[format]}`);
    toast(isPartial ? "Exported only the keys that this user may read" : `Exported revision ${revision}`);
    onClose();
  };
  const confirm = (
    <Button kind="primary" disabled={bytes !== undefined} onClick={() => void download()}>
      {bytes === undefined ? "Download" : `Read ${bytesText(bytes)}…`}
    </Button>
  );
  return (
    <Dialog title="Export" action={confirm} onClose={onClose}>
      {problem && <Notice tone="bad">No file was saved: {terminalLines(problem.message)}</Notice>}
      <p>Values come from {momentText(moment)}.</p>
      <Field label="Prefix to export" placeholder="all keys" autofocus value={prefix} onChange={setPrefix} />
      <Choice label="Format" options={FORMATS} value={format} onChange={setFormat} />
      <Notice tone="warn">Secrets are not masked in the file.</Notice>
    </Dialog>
  );
}

function save(blob: Blob, name: string): void {
  const href = URL.createObjectURL(blob);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), URL_KEPT_MS);
}
