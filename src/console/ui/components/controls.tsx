/** Buttons, inputs and dialogs. */
import { Check, Copy, type LucideIcon, Search, X } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import type { Problem } from "../../protocol.ts";
import { isTransient } from "../state/api.ts";
import { Notice, type Parent } from "./layout.tsx";
import { toast } from "./toast.tsx";

const TYPING_PAUSE_MS = 300;

interface ButtonProps {
  icon?: LucideIcon;
  /** The accessible name, if the text is absent or does not say enough. */
  label?: string;
  kind?: "primary" | "danger";
  disabled?: boolean;
  onClick: () => void;
}

export function Button({ icon: Icon, label, kind, disabled, onClick, children }: Parent<ButtonProps>): VNode {
  return (
    <button
      type="button"
      class={`button ${kind ?? (children ? "" : "icon")}`}
      aria-label={label}
      title={label}
      disabled={disabled}
      onClick={onClick}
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

export function Command({ words }: { words: readonly string[] }): VNode {
  const text = shellCommand(words);
  return (
    <div class="command">
      <code class="grow">{text}</code>
      <CopyButton text={text} label="Copy command" />
    </div>
  );
}

interface ChoiceProps<Value extends string> {
  label: string;
  /** Titles by value. */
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

/** Reports its text when the user pauses. */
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
    }, TYPING_PAUSE_MS);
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
  problem?: Problem | undefined;
  /** The confirming button. */
  action?: ComponentChildren;
  onClose: () => void;
}

export function Dialog({ title, isWide, problem, action, onClose, children }: Parent<DialogProps>): VNode {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    // Returns the focus to the control that opened it.
    return () => dialog.close();
  }, []);
  return (
    <dialog ref={ref} class={isWide ? "large" : ""} aria-label={title} onCancel={onClose}>
      <div class="bar">
        <h2 class="grow">{title}</h2>
        <Button icon={X} label="Close" onClick={onClose} />
      </div>
      <div class="stack padded">
        {problem && (
          <Notice tone="bad">
            {isTransient(problem) ? "Not confirmed; check the keys before you try again" : "Failed"}: {problem.message}
          </Notice>
        )}
        {children}
      </div>
      {action && (
        <div class="bar end">
          <Button onClick={onClose}>Cancel</Button>
          {action}
        </div>
      )}
    </dialog>
  );
}
