/** Input fields for dialogs. */
import type { VNode } from "preact";
import { useId } from "preact/hooks";
import { parseLongDuration } from "../../../../base/text/quantities.ts";
import { nameText } from "../../key-names.ts";

interface Props<Value> {
  label: string;
  value: Value;
  onChange: (value: Value) => void;
}

interface FieldProps extends Props<string> {
  placeholder?: string;
  isPassword?: boolean;
  autofocus?: boolean;
  problem?: string | false;
}

export function Field({ label, isPassword, problem, onChange, ...input }: FieldProps): VNode {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        {...input}
        {...(isPassword ? { type: "password", autocomplete: "new-password" } : { type: "text", autocomplete: "off" })}
        id={id}
        class="mono"
        spellcheck={false}
        aria-invalid={Boolean(problem)}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {problem && <small role="alert">{problem}</small>}
      {!isPassword && nameText(input.value) !== input.value && (
        <span class="muted">
          With its invisible characters: <code>{nameText(input.value)}</code>
        </span>
      )}
    </div>
  );
}

export function Checkbox({ label, value, onChange }: Props<boolean>): VNode {
  return (
    <label class="row">
      <input type="checkbox" checked={value} onChange={() => onChange(!value)} />
      {label}
    </label>
  );
}

export function TtlField(props: Omit<FieldProps, "label">): VNode {
  const isWrong = props.value !== "" && ttlSecondsOf(props.value) === undefined;
  return <Field {...props} label="TTL" problem={isWrong && "Enter seconds, or 15m, 12h or 7d."} />;
}

/**
 * Parses a TTL given as seconds or as a duration such as `15m`. Returns undefined unless it is a positive whole number
 * of seconds.
 */
export function ttlSecondsOf(text: string): number | undefined {
  const parsed = parseLongDuration(text.trim().replace(/^\d+$/, "$&s"));
  const seconds = parsed.ok ? Number(parsed.ns) / 1e9 : 0;
  return seconds > 0 && Number.isInteger(seconds) ? seconds : undefined;
}
