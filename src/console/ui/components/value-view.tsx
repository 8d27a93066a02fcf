/** The diff of a key, and the controls for how a value shows. A revealed secret is masked again when its view closes. */
import { Eye, EyeOff } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Display, ParamsOf, ShownValue, ValueDiff } from "../../protocol.ts";
import { useRead } from "../state/calls.ts";
import { Code } from "./code.tsx";
import { Button } from "./controls.tsx";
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
  const { reveal, managedFields } = display;
  return (
    <>
      {(managedFields !== undefined || values.some((value) => value?.hasManagedFields)) && (
        <label class="row muted">
          <input
            type="checkbox"
            checked={managedFields}
            onChange={() => onChange({ reveal, managedFields: !managedFields })}
          />
          Managed fields
        </label>
      )}
      {(reveal !== undefined || values.some((value) => value?.isSecret)) && (
        <Button icon={reveal ? EyeOff : Eye} onClick={() => onChange({ managedFields, reveal: !reveal })}>
          {reveal ? "Mask" : "Reveal"}
        </Button>
      )}
    </>
  );
}

/** Give it a `key` that changes with the parameters. */
export function Diff<Name extends "change" | "compareKey">({
  call,
  params,
}: {
  call: Name;
  params: ParamsOf<Name>;
}): VNode {
  const [display, setDisplay] = useState<Display>({});
  const load = useRead(call, { ...params, ...display });
  return (
    <div class="pane">
      <div class="bar">
        <span class="muted grow">{load.data && captionOf(load.data)}</span>
        <DisplayControls values={[load.data?.before, load.data?.after]} display={display} onChange={setDisplay} />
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

function captionOf({ before, after, isBeforeCompacted }: ValueDiff): string {
  if (isBeforeCompacted) return "The previous version was compacted";
  if (after === undefined) return "Deleted; this was its value";
  if (before === undefined) return "Created with this value";
  return before.text === after.text ? "No visible difference" : "Changes from the earlier value";
}
