/** The editor for a new or an existing key. */
import { FileX, WandSparkles } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { Display, KeyDetail } from "../../protocol.ts";
import { formatted, syntaxProblem } from "../../syntax.ts";
import { Code } from "../components/code.tsx";
import { Button, Choice, DEBOUNCE_MS, Dialog } from "../components/controls.tsx";
import { Field, TtlField, ttlSecondsOf } from "../components/fields.tsx";
import { Badge, Name, Notice } from "../components/layout.tsx";
import { lineEndsOf } from "../components/line-ends.ts";
import { Empty, Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { DisplayControls } from "../components/value-view.tsx";
import { type Load, useRead, useWrite } from "../state/calls.ts";
import { navigate } from "../state/route.ts";

const LANGUAGES = { text: "Text", json: "JSON", yaml: "YAML" };
type Language = keyof typeof LANGUAGES;

/**
 * Edits a key. Without `current`, it creates a key, and `name` is the suggested name. If saving fails, the text stays
 * in the editor. If another client wrote the key first, its version is shown too, and can be overwritten.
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
  const { editable = "", modRevision = 0 } = current ?? {};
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
  const [sentKey, setSentKey] = useState<string>();
  const [contested, setContested] = useState<string>();
  const isRefused = put.problem?.kind === "conflict";
  useLayoutEffect(() => void (isRefused && setContested(sentKey)), [put.problem]);
  const hasConflict = contested === key;
  const [display, setDisplay] = useState<Display>(current?.isSecret ? { raw: true, reveal: true } : { raw: true });
  const theirs = useRead("value", hasConflict ? { key, ...display } : undefined);
  // A save is always conditional on the version that the dialog shows.
  const revision = !hasConflict ? modRevision : theirs.data === null ? 0 : theirs.data?.modRevision;
  const send = (): void => {
    setSentKey(key);
    put.run({ key, value, revision: revision!, ttlSeconds, id: lease || undefined });
  };
  const save = (
    <Button
      kind={hasConflict ? "danger" : "primary"}
      disabled={put.isBusy || key === "" || revision === undefined || (ttl !== "" && ttlSeconds === undefined)}
      onClick={send}
    >
      {!hasConflict || revision === undefined
        ? "Save"
        : revision === 0
          ? "Save as a new key"
          : `Save over revision ${revision}`}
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
      {/* What is typed during a save would be lost when the dialog closes. */}
      <div class={hasConflict ? "columns" : undefined} inert={put.isBusy}>
        <Editor value={value} guess={guessLanguage({ key, value: editable || value })} onChange={setValue} />
        {hasConflict && <Theirs load={theirs} mine={value} display={display} onDisplay={setDisplay} />}
      </div>
      {revision !== undefined && (
        <p class="muted">
          Saved only if the key {revision ? `is still at revision ${revision}` : "does not exist yet"}.
        </p>
      )}
    </Dialog>
  );
}

/** The version that another client stored while the user was editing, with what a save would change in it. */
function Theirs({
  load,
  mine,
  display,
  onDisplay,
}: {
  load: Load<KeyDetail | null>;
  mine: string;
  display: Display;
  onDisplay: (display: Display) => void;
}): VNode {
  return (
    <section class="card editor" aria-label="Stored version">
      <div class="bar">
        <h2 class="grow">Stored now{load.data && `: revision ${load.data.modRevision}`}</h2>
        {load.data !== null && <DisplayControls values={[load.data]} display={display} onChange={onDisplay} />}
      </div>
      <Loaded load={load}>
        {(stored) =>
          stored === null ? (
            <Empty icon={FileX} title="The key was deleted">
              Saving creates it again, without any lease that it had.
            </Empty>
          ) : stored.text !== stored.editable || stored.text === mine ? (
            <Code label="Stored value" text={stored.text} language={stored.language} />
          ) : (
            <>
              <Code label="Stored value" original={stored.text} text={mine} language={stored.language} />
              <p class="footnote">Saving replaces the red lines with the green ones.</p>
            </>
          )
        }
      </Loaded>
    </section>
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
  const ends = new Set(lineEndsOf(value));
  const isValid = check?.value === value && check.syntax === syntax && check.problem === undefined;
  return (
    <div class="card editor">
      <div class="bar">
        <Choice label="Syntax" options={LANGUAGES} value={language} onChange={choose} />
        <span class="grow" />
        {ends.has("\r\n") && <Badge>{ends.size > 1 ? "CRLF and LF" : "CRLF"}</Badge>}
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
