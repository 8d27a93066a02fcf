/** CodeMirror as a viewer, a diff or an editor. Its colours are in styles/code.css. */
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { syntaxHighlighting } from "@codemirror/language";
import { unifiedMergeView } from "@codemirror/merge";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { ShownValue } from "../../protocol.ts";

interface Props extends Pick<ShownValue, "text" | "language"> {
  label: string;
  /** Shows the changes from this text. */
  original?: string | undefined;
  /** Makes it editable. `text` is then only the initial text. */
  onChange?: (text: string) => void;
}

/** Wrapped YAML would misrepresent its indentation. */
const LANGUAGES = { yaml: yaml(), json: [json(), EditorView.lineWrapping], text: EditorView.lineWrapping };
const BASICS: Extension = [
  EditorView.cspNonce.of(document.querySelector<HTMLElement>("[nonce]")!.nonce ?? ""),
  // By default, saving would turn CRLF into LF.
  EditorState.lineSeparator.of("\n"),
  lineNumbers(),
  highlightSpecialChars(),
  syntaxHighlighting(classHighlighter),
  history(),
  keymap.of([...defaultKeymap, ...historyKeymap]),
];

export function Code({ text, language, label, original, onChange }: Props): VNode {
  const ref = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const extensions = [
      BASICS,
      LANGUAGES[language],
      EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
      EditorState.readOnly.of(onChange === undefined),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange?.(state.sliceDoc())),
      original === undefined
        ? []
        : unifiedMergeView({ original, mergeControls: false, collapseUnchanged: { margin: 5 } }),
    ];
    const view = new EditorView({ parent: ref.current!, doc: text, extensions });
    return () => view.destroy();
  }, [text, language, original]);
  return <div ref={ref} class="code" />;
}
