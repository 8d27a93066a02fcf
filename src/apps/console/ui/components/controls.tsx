/** Buttons, inputs and dialogs. */

import { Check, Copy, type LucideIcon, Search, X } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { shellPath, shellQuote } from "../../../../base/text/shell-quote.ts";
import { terminalLines } from "../../../../base/text/terminal-text.ts";
import type { Problem } from "../../protocol.ts";
import { isTransient } from "../state/api.ts";
import { askBeforeLeaving } from "../state/route.ts";
import { Notice, type Parent } from "./layout.tsx";
import { toast } from "./toast.tsx";

export const DEBOUNCE_MS = 300;
/** How long a dialog's action is disabled after a conflict, when it would write over what the user has not read yet. */
const CONFLICT_PAUSE_MS = 1000;

interface ButtonProps {
  icon?: LucideIcon;
  /** The accessible name, for a button whose text is missing or not descriptive enough. */
  label?: string;
  kind?: "primary" | "danger";
  disabled?: boolean;
  onClick: () => void;
}

/** Ignores the second click of a double click. By then this may be another button, or have another effect. */
export function Button({ icon: Icon, label, kind, disabled, onClick, children }: Parent<ButtonProps>): VNode {
  return (
    <button
      type="button"
      class={`button ${kind ?? (children ? "" : "icon")}`}
      aria-label={label}
      title={label}
      disabled={disabled}
      onClick={({ detail }) => detail <= 1 && onClick()}
    >
      {Icon && <Icon size={15} />}
      {children}
    </button>
  );
}

export function CopyButton({ text, label, icon = Copy }: { text: string; label: string; icon?: LucideIcon }): VNode {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
    setTimeout(setCopied, 1500, false);
  };
  return (
    <Button
      icon={isCopied ? Check : icon}
      label={label}
      onClick={() => void copy().catch(() => toast("The browser refused to copy"))}
    />
  );
}

/** `pathFlags` are the flags whose values the user has typed as paths, such as `~/data`. */
export function Command({ words, pathFlags = [] }: { words: readonly string[]; pathFlags?: readonly string[] }): VNode {
  const quoted = (word: string): string => {
    const flag = pathFlags.find((each) => word.startsWith(`${each}=`));
    const path = flag && shellPath(word.slice(flag.length + 1));
    // A shell expands ~ only at the start of a word.
    return path?.startsWith("~") ? `${flag} ${path}` : shellQuote(word);
  };
  const text = words.map(quoted).join(" ");
  return (
    <div class="command">
      <code class="grow">{text}</code>
      <CopyButton text={text} label="Copy command" />
    </div>
  );
}

interface ChoiceProps<Value extends string> {
  label: string;
  /** Maps each value to its button title. */
  options: Readonly<Record<Value, string>>;
  value: NoInfer<Value>;
  onChange: (value: NoInfer<Value>) => void;
}

export function Choice<Value extends string>({ label, options, value, onChange }: ChoiceProps<Value>): VNode {
  return (
    <fieldset class="choice" aria-label={label}>
      {(Object.keys(options) as Value[]).map((each) => (
        <button key={each} type="button" aria-pressed={each === value} onClick={() => onChange(each)}>
          {options[each]}
        </button>
      ))}
    </fieldset>
  );
}

/** A search field that calls `onChange` once the user pauses typing. */
export function SearchBox({
  label,
  value,
  onChange,
}: {
  label: string;
  value: string;
  onChange: (text: string) => void;
}): VNode {
  const [draft, setDraft] = useState<string>();
  useEffect(() => {
    if (draft === undefined) return undefined;
    const timer = setTimeout(() => {
      onChange(draft);
      setDraft((current) => (current === draft ? undefined : current));
    }, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [draft]);
  return (
    <span class="search">
      <Search size={15} />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        spellcheck={false}
        value={draft ?? value}
        onInput={(event) => setDraft(event.currentTarget.value)}
      />
    </span>
  );
}

interface DialogProps {
  title: string;
  isWide?: boolean;
  /** True if there are unsaved changes. Every way to close the dialog or to leave the page then asks first. */
  isDirty?: boolean;
  problem?: Problem | undefined;
  /** The dialog's confirm button. */
  action?: ComponentChildren;
  onClose: () => void;
}

export function Dialog({ title, isWide, isDirty, problem, action, onClose, children }: Parent<DialogProps>): VNode {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    // Closing the dialog returns the focus to the control that opened it.
    return () => dialog.close();
  }, []);
  const [question, setQuestion] = useState<{ leave?: () => void }>();
  const dismiss = (): void => (isDirty ? setQuestion((was) => (was ? undefined : {})) : onClose());
  const discard = (): void => {
    onClose();
    question?.leave?.();
  };
  useLayoutEffect(() => (isDirty ? askBeforeLeaving((leave) => setQuestion({ leave })) : undefined), [isDirty]);
  useLayoutEffect(() => {
    if (!isDirty) return undefined;
    // Intercept the Escape key itself, because browsers let a page prevent only the first `cancel` event.
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== "Escape" || event.defaultPrevented || event.isComposing) return;
      event.preventDefault();
      dismiss();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [isDirty]);
  const [readProblem, setReadProblem] = useState<Problem>();
  useEffect(() => {
    const timer = setTimeout(setReadProblem, CONFLICT_PAUSE_MS, problem);
    return () => clearTimeout(timer);
  }, [problem]);
  // Enter does not confirm wide dialogs, because they contain an editor or a plan that the user should read first.
  const confirmOnEnter = (event: KeyboardEvent): void => {
    if (isWide || event.key !== "Enter" || event.isComposing || !(event.target instanceof HTMLInputElement)) return;
    ref.current!.querySelector<HTMLElement>(".action > .primary")?.click();
  };
  // Check the target, because dismissing a file picker also fires `cancel`.
  const onCancel = (event: Event): void => {
    if (event.target !== ref.current) return;
    if (isDirty) event.preventDefault();
    dismiss();
  };
  // A browser may close the dialog although the page objects, as on a phone's second Back.
  const reopen = (): unknown => isDirty && ref.current?.isConnected && ref.current.showModal();
  return (
    <dialog
      ref={ref}
      class={isWide ? "large" : ""}
      aria-label={title}
      onCancel={onCancel}
      onClose={reopen}
      onKeyDown={confirmOnEnter}
    >
      <div class="bar">
        <h2 class="grow">{title}</h2>
        <Button icon={X} label="Close" onClick={dismiss} />
      </div>
      <div class="stack padded">
        {problem && (
          <Notice tone="bad">
            {isTransient(problem) ? "Not confirmed; check the result before you try again" : "Failed"}:{" "}
            {terminalLines(problem.message)}
          </Notice>
        )}
        {children}
      </div>
      {question && (
        <div class="bar end">
          <strong class="grow" role="alert">
            Discard your changes?
          </strong>
          <Button onClick={discard}>Discard</Button>
          <Button kind="primary" onClick={() => setQuestion(undefined)}>
            Keep editing
          </Button>
        </div>
      )}
      {action && !question && (
        <div class="bar end">
          <Button onClick={dismiss}>Cancel</Button>
          <fieldset class="action" disabled={problem?.kind === "conflict" && problem !== readProblem}>
            {action}
          </fieldset>
        </div>
      )}
    </dialog>
  );
}

/** A button and the dialog that it opens. */
export function DialogButton({
  dialog,
  ...button
}: Parent<Omit<ButtonProps, "onClick"> & { dialog: (onClose: () => void) => VNode }>): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button {...button} onClick={() => setOpen(true)} />
      {isOpen && dialog(() => setOpen(false))}
    </>
  );
}
