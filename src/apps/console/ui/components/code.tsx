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
import { exactText, keepLineEnds, replaceText, withoutCr } from "./line-ends.ts";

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
  // Split lines only at LF. By default, CodeMirror would turn a lone CR into a line break.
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
      onChange === undefined ? [] : editing(text, onChange),
      original === undefined
        ? []
        : unifiedMergeView({
            original: Text.of(original.split("\n")),
            mergeControls: false,
            collapseUnchanged: { margin: 5 },
          }),
    ];
    const view = new EditorView({ parent: ref.current!, doc: onChange ? withoutCr(text) : text, extensions });
    editor.current = view;
    return () => view.destroy();
  }, [onChange === undefined && text, original]);
  useLayoutEffect(() => editor.current!.dispatch({ effects: LANGUAGE.reconfigure(LANGUAGES[language]) }), [language]);
  useLayoutEffect(() => {
    const view = editor.current!;
    if (onChange && exactText(view.state) !== text) view.dispatch(replaceText(view.state, text));
  }, [text]);
  return <div ref={ref} class="code" />;
}

function editing(text: string, onChange: (text: string) => void): Extension {
  return [
    keepLineEnds(text),
    EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange(exactText(state))),
    // Pasted lines end like the line that they go into. A paste that replaces everything keeps its own line ends.
    EditorView.clipboardInputFilter.of(withoutCr),
    EditorView.domEventHandlers({
      paste: ({ clipboardData }, view) => {
        const { from, to } = view.state.selection.main;
        const pasted = clipboardData?.getData("text/plain");
        if (!pasted || to - from < view.state.doc.length) return false;
        view.dispatch(replaceText(view.state, pasted), {
          selection: { anchor: withoutCr(pasted).length },
          sequential: true,
        });
        return true;
      },
    }),
  ];
}
