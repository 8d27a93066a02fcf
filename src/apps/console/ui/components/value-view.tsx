/**
 * The diff view of a key, and the display options for values. A revealed secret is masked again when its view closes.
 */

import { Eye, EyeOff } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Display, ParamsOf, ShownValue, ValueDiff } from "../../protocol.ts";
import { useRead } from "../state/calls.ts";
import { Code } from "./code.tsx";
import { Button } from "./controls.tsx";
import type { Parent } from "./layout.tsx";
import { Loaded } from "./states.tsx";

export function DisplayControls({
  values,
  display,
  onChange,
}: {
  values: readonly (ShownValue | undefined)[];
  display: Display;
  onChange: (display: Display) => void;
}): VNode {
  const { reveal, managedFields, raw = false } = display;
  return (
    <>
      {!raw && (managedFields !== undefined || values.some((value) => value?.hasManagedFields)) && (
        <label class="row muted">
          <input
            type="checkbox"
            checked={managedFields}
            onChange={() => onChange({ ...display, managedFields: !managedFields })}
          />
          Managed fields
        </label>
      )}
      <label class="row muted">
        <input type="checkbox" checked={raw} onChange={() => onChange({ ...display, raw: !raw })} />
        Raw
      </label>
      {(reveal !== undefined || values.some((value) => value?.isSecret)) && (
        <Button icon={reveal ? EyeOff : Eye} onClick={() => onChange({ ...display, reveal: !reveal })}>
          {reveal ? "Mask" : "Reveal"}
        </Button>
      )}
    </>
  );
}

/**
 * Loads and shows the diff of a key. Give this component a `key` prop that changes with `params`, so that its display
 * options reset. `children` are extra toolbar buttons.
 */
export function Diff<Name extends "change" | "compareKey" | "planDiff">({
  call,
  params,
  caption,
  children,
}: Parent<{ call: Name; params: ParamsOf<Name>; caption?: string | undefined }>): VNode {
  const [display, setDisplay] = useState<Display>({});
  const load = useRead(call, { ...params, ...display });
  return (
    <div class="pane">
      <div class="bar">
        <span class="muted grow">{caption ?? (load.data && captionOf(load.data, call === "planDiff"))}</span>
        <DisplayControls values={[load.data?.before, load.data?.after]} display={display} onChange={setDisplay} />
        {children}
      </div>
      <Loaded load={load}>
        {({ before, after }: ValueDiff) => {
          const shown = after ?? before;
          const original = after && before?.text !== after.text ? before?.text : undefined;
          return shown && <Code label="Diff" text={shown.text} language={shown.language} original={original} />;
        }}
      </Loaded>
    </div>
  );
}

function captionOf({ before, after, isBeforeCompacted, isIdentical }: ValueDiff, isPlanned: boolean): string {
  if (isBeforeCompacted) return "The previous version was compacted";
  if (after === undefined) return isPlanned ? "This value will be deleted" : "Deleted; this was its value";
  if (before === undefined) return isPlanned ? "Will be created with this value" : "Created with this value";
  if (isIdentical) return "The value is the same";
  if (before.text === after.text) return "The difference shows only in Raw";
  return `Changes from the ${isPlanned ? "current" : "earlier"} value`;
}
