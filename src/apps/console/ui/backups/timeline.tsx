/** Shows the restorable periods and gaps of one backup history, with a slider and an input field to pick a time. */
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { ToolError } from "../../../../base/errors/tool-error.ts";
import { parseTypedTime, type TypedTime } from "../../backup-moment.ts";
import type { BackupHistory, Period } from "../../protocol.ts";
import { dateTimeText, exactTimeText } from "../format.ts";

const LISTED_GAPS_MAX = 5;

interface TimeFieldProps {
  timeMs: number;
  /** Called with undefined while the text is no time. */
  onType: (typed: TypedTime | undefined) => void;
}

export function Timeline({
  history: { periods, gaps, bases },
  timeMs,
  onSlide,
  onType,
}: TimeFieldProps & { history: BackupHistory; onSlide: (timeMs: number) => void }): VNode {
  const startMs = periods[0]!.from.timeMs;
  const endMs = Math.max(...[...periods, ...gaps].map(({ to }) => to.timeMs));
  const percent = (ms: number): string => `${(100 * ms) / Math.max(1, endMs - startMs)}%`;
  const stretch = (kind: string, { from, to }: Period): VNode => (
    <span class={kind} style={{ left: percent(from.timeMs - startMs), right: percent(endMs - to.timeMs) }} />
  );
  return (
    <div class="stack padded">
      <div class="timeline">
        {periods.map((period) => stretch("period", period))}
        {gaps.map((gap) => stretch("gap", gap))}
        {bases.map((base) => (
          <span key={base.timeMs} class="base" style={{ left: percent(Math.max(0, base.timeMs - startMs)) }} />
        ))}
        <input
          type="range"
          aria-label="Moment"
          aria-valuetext={dateTimeText(timeMs)}
          min={0}
          max={endMs - startMs}
          step="any"
          value={timeMs - startMs}
          onInput={(event) => onSlide(startMs + Math.round(event.currentTarget.valueAsNumber))}
        />
      </div>
      <div class="ticks">
        {[0, 1, 2, 3].map((i) => (
          <small key={i}>{dateTimeText(startMs + (i * (endMs - startMs)) / 3)}</small>
        ))}
      </div>
      <div class="toolbar">
        <TimeField timeMs={timeMs} onType={onType} />
        <small class="row">
          <span class="swatch period" />
          Restorable
        </small>
        <small class="row">
          <span class="swatch gap" />
          Gap
        </small>
        <small class="row">
          <span class="base" />
          Base snapshot
        </small>
      </div>
      {gaps.slice(-LISTED_GAPS_MAX).map(({ from, to }) => (
        <small key={from.timeMs}>
          Gap from {dateTimeText(from.timeMs)} (revision {from.revision}) to {dateTimeText(to.timeMs)} (revision{" "}
          {to.revision})
        </small>
      ))}
    </div>
  );
}

function TimeField({ timeMs, onType }: TimeFieldProps): VNode {
  const ref = useRef<HTMLInputElement>(null);
  // Do not update the field while it has the focus: that would discard digits that the user is typing.
  useLayoutEffect(() => {
    if (document.activeElement !== ref.current) ref.current!.value = exactTimeText(timeMs);
  }, [timeMs]);
  return (
    <label class="row muted grow">
      Exact time
      <input
        ref={ref}
        type="text"
        class="mono"
        size={30}
        spellcheck={false}
        onInput={({ currentTarget: { value } }) => onType(typedTimeOf(value))}
      />
    </label>
  );
}

function typedTimeOf(text: string): TypedTime | undefined {
  try {
    return parseTypedTime(text, Date.now());
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}
