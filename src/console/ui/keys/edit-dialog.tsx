/** The editor for a new or an existing key. */
import { WandSparkles } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { KeyDetail } from "../../protocol.ts";
import { formatted, syntaxProblem } from "../../syntax.ts";
import { Code } from "../components/code.tsx";
import { Button, Choice, DEBOUNCE_MS, Dialog } from "../components/controls.tsx";
import { Field, TtlField, ttlSecondsOf } from "../components/fields.tsx";
import { Badge, Name, Notice } from "../components/layout.tsx";
import { toast } from "../components/toast.tsx";
import { useWrite } from "../state/calls.ts";
import { navigate } from "../state/route.ts";

const LANGUAGES = { text: "Text", json: "JSON", yaml: "YAML" };
type Language = keyof typeof LANGUAGES;

/**
 * Edits a key. Without `current`, it creates a key, and `name` is the suggested name. If saving fails, the text stays
 * in the editor.
 */
export function EditDialog({
  name,
  current,
  onClose,
}: {
  name: string;
  current?: KeyDetail;
  onClose: () => void;
}): VNode {
  const { editable = "", modRevision: revision = 0 } = current ?? {};
  const [key, setKey] = useState(name);
  const [value, setValue] = useState(editable);
  const [ttl, setTtl] = useState("");
  const [lease, setLease] = useState("");
  const ttlSeconds = ttlSecondsOf(ttl);
  const put = useWrite("put", () => {
    onClose();
    toast("Saved");
    navigate({ key, prefix: undefined });
  });
  const save = (
    <Button
      kind="primary"
      disabled={put.isBusy || key === "" || (ttl !== "" && ttlSeconds === undefined)}
      onClick={() => put.run({ key, value, revision, ttlSeconds, id: lease || undefined })}
    >
      Save
    </Button>
  );
  const isDirty = value !== editable || key !== name || ttl !== "" || lease !== "";
  return (
    <Dialog
      title={current ? "Edit value" : "New key"}
      isWide
      isDirty={isDirty}
      problem={put.problem}
      action={save}
      onClose={onClose}
    >
      {current ? (
        <Name text={name} />
      ) : (
        <div class="new-key">
          <Field label="Key" autofocus value={key} onChange={setKey} />
          <TtlField placeholder="never expires" value={ttl} onChange={setTtl} />
          <Field label="Or an existing lease" placeholder="lease ID" value={lease} onChange={setLease} />
        </div>
      )}
      <Editor value={value} guess={guessLanguage({ key, value: editable || value })} onChange={setValue} />
      <p class="muted">Saved only if the key {current ? `is still at revision ${revision}` : "does not exist yet"}.</p>
    </Dialog>
  );
}

function guessLanguage({ key, value }: Record<"key" | "value", string>): Language {
  if (/\.ya?ml$/.test(key)) return "yaml";
  if (key.endsWith(".json") || /^\s*(\{|\[\s*[[\]{"\d])/.test(value)) return "json";
  return /^(---|[\w.-]+:)\s/m.test(value) ? "yaml" : "text";
}

function Editor({
  value,
  guess,
  onChange,
}: {
  value: string;
  guess: Language;
  onChange: (text: string) => void;
}): VNode {
  const [chosen, choose] = useState<Language>();
  const language = chosen ?? guess;
  const syntax = language === "text" || value === "" ? undefined : language;
  const [check, setCheck] = useState<{ value: string; syntax: Language; problem: string | undefined }>();
  useEffect(() => {
    const run = (): void => setCheck(syntax && { value, syntax, problem: syntaxProblem(value, syntax) });
    const timer = setTimeout(run, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [value, syntax]);
  const format = (): void => {
    const result = formatted(value, syntax!);
    if ("text" in result) onChange(result.text);
    else setCheck({ value, syntax: language, ...result });
  };
  const isValid = check?.value === value && check.syntax === syntax && check.problem === undefined;
  return (
    <div class="card editor">
      <div class="bar">
        <Choice label="Syntax" options={LANGUAGES} value={language} onChange={choose} />
        <span class="grow" />
        {isValid && <Badge tone="good">Valid {LANGUAGES[language]}</Badge>}
        <Button icon={WandSparkles} disabled={syntax === undefined} onClick={format}>
          Format
        </Button>
      </div>
      <Code label="New value" text={value} language={language} onChange={onChange} />
      {check?.problem && <Notice tone="warn">{check.problem}</Notice>}
    </div>
  );
}
