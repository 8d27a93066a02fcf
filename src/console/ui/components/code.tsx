/** Wraps CodeMirror as a viewer, a diff view or an editor. Its colours are in styles/code.css. */
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { syntaxHighlighting } from "@codemirror/language";
import { unifiedMergeView } from "@codemirror/merge";
import { Compartment, EditorState, type Extension, Text } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { ShownValue } from "../../protocol.ts";

interface Props extends Pick<ShownValue, "text" | "language"> {
  label: string;
  /** If set, shows a diff from this text to `text`. */
  original?: string | undefined;
  /** If set, the text is editable. A change of the `text` prop is then applied as an edit that the user can undo. */
  onChange?: (text: string) => void;
}

/**
 * The editor extensions for each language. YAML is not line-wrapped, because wrapping would misrepresent its
 * indentation.
 */
const LANGUAGES = { yaml: yaml(), json: [json(), EditorView.lineWrapping], text: EditorView.lineWrapping };
const LANGUAGE = new Compartment();
const BASICS: Extension = [
  EditorView.cspNonce.of(document.querySelector<HTMLElement>("[nonce]")!.nonce ?? ""),
  // Split lines only at LF. By default, CodeMirror would convert CRLF to LF in the saved value.
  EditorState.lineSeparator.of("\n"),
  lineNumbers(),
  highlightSpecialChars(),
  syntaxHighlighting(classHighlighter),
  history(),
  keymap.of([...defaultKeymap, ...historyKeymap]),
];

export function Code({ text, language, label, original, onChange }: Props): VNode {
  const ref = useRef<HTMLDivElement>(null);
  const editor = useRef<EditorView>(null);
  useLayoutEffect(() => {
    const extensions = [
      BASICS,
      LANGUAGE.of(LANGUAGES[language]),
      EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
      EditorState.readOnly.of(onChange === undefined),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange?.(state.sliceDoc())),
      original === undefined
        ? []
        : unifiedMergeView({
            original: Text.of(original.split("\n")),
            mergeControls: false,
            collapseUnchanged: { margin: 5 },
          }),
    ];
    const view = new EditorView({ parent: ref.current!, doc: text, extensions });
    editor.current = view;
    return () => view.destroy();
  }, [onChange === undefined && text, original]);
  useLayoutEffect(() => editor.current!.dispatch({ effects: LANGUAGE.reconfigure(LANGUAGES[language]) }), [language]);
  useLayoutEffect(() => {
    const view = editor.current!;
    if (view.state.sliceDoc() !== text)
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: text } });
  }, [text]);
  return <div ref={ref} class="code" />;
}
