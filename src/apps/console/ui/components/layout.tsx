/** Cards, badges, tables and other stateless components. */
import { CircleAlert, Info, TriangleAlert } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { nameText } from "../../key-names.ts";
import type { Capped, ChangeType } from "../../protocol.ts";
import { numberText } from "../format.ts";
import { href } from "../state/route.ts";

export type Tone = "good" | "warn" | "bad" | "info" | "plain";
export type Parent<Props = unknown> = Props & { children?: ComponentChildren };

export function Card({
  title,
  note,
  actions,
  children,
}: Parent<{ title: string; note?: string | undefined; actions?: ComponentChildren }>): VNode {
  return (
    <section class="card" aria-label={title}>
      <div class="bar">
        <h2>{title}</h2>
        <span class="muted grow">{note}</span>
        {actions}
      </div>
      {children}
    </section>
  );
}

export function Stat({
  label,
  value,
  tone = "plain",
  children,
}: Parent<{ label: string; value: string; tone?: Tone }>): VNode {
  return (
    <section class={`card stat ${tone}`} aria-label={label}>
      <span class="muted">{label}</span>
      <strong class="clip" title={value}>
        {value}
      </strong>
      <span class="muted">{children}</span>
    </section>
  );
}

export function Badge({ tone = "plain", children }: Parent<{ tone?: Tone | undefined }>): VNode {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function ChangeBadge({ type }: { type: ChangeType }): VNode {
  return <Badge tone={type === "created" ? "good" : type === "deleted" ? "bad" : "info"}>{type}</Badge>;
}

export function Notice({
  tone = "info",
  actions,
  children,
}: Parent<{ tone?: Tone; actions?: ComponentChildren }>): VNode {
  const Icon = tone === "bad" ? CircleAlert : tone === "warn" ? TriangleAlert : Info;
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "note"}>
      <Icon size={16} />
      <span class="grow">{children}</span>
      {actions}
    </div>
  );
}

export function PartialNote({ of }: { of: { isPartial: boolean } | undefined }): VNode | null {
  return of?.isPartial ? <p class="footnote">Showing only the keys that this user may read.</p> : null;
}

export function CapNote({ of: { items, total } }: { of: Capped<unknown> }): VNode | null {
  return total > items.length ? (
    <p class="footnote">
      Showing the first {numberText(items.length)} of {numberText(total)}.
    </p>
  ) : null;
}

/** Shows a key or other stored text on one line, with all that would be invisible escaped. */
export function Name({ text }: { text: string }): VNode {
  return (
    <span class="name mono clip grow" title={nameText(text)}>
      <bdi dir="ltr">{nameText(text)}</bdi>
    </span>
  );
}

export function KeyLink({ name }: { name: string }): VNode {
  return (
    <a href={href("keys", { key: name })}>
      <Name text={name} />
    </a>
  );
}

export function Meter({ fraction }: { fraction: number }): VNode {
  return (
    <span class="meter">
      <span style={{ width: `${Math.min(100, 100 * fraction)}%` }} />
    </span>
  );
}

interface Column<Row> {
  title: string;
  /** A `wide` column takes the remaining width and truncates its text. */
  kind?: "number" | "wide";
  cell: (row: Row, index: number) => ComponentChildren;
}

export function Table<Row>({
  rows,
  rowKey,
  columns,
}: {
  rows: readonly Row[];
  rowKey: (row: Row) => string;
  columns: readonly (Column<Row> | false)[];
}): VNode {
  const shown = columns.filter((column) => column !== false);
  return (
    <table>
      <thead>
        <tr>
          {shown.map(({ title, kind }) => (
            <th key={title} class={kind}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={rowKey(row)}>
            {shown.map(({ title, kind, cell }) => (
              <td key={title} class={kind} data-title={title}>
                {cell(row, index)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
