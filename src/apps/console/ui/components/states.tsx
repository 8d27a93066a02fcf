/** Placeholders that a view shows instead of data: loading, empty and error states. */
import { Archive, CircleAlert, Lock, type LucideIcon, Unplug } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { terminalLines } from "../../../../base/text/terminal-text.ts";
import type { Problem } from "../../protocol.ts";
import { counted } from "../format.ts";
import type { Load } from "../state/calls.ts";
import type { Parent } from "./layout.tsx";

export const PROBLEMS: Readonly<Record<Problem["kind"], { icon: LucideIcon; title: string; advice?: string }>> = {
  token: {
    icon: Lock,
    title: "Access token needed",
    advice: "Open the full address that the command printed. The token changes at each start.",
  },
  forbidden: { icon: Lock, title: "Not allowed" },
  denied: {
    icon: Lock,
    title: "Permission denied",
    advice: "Run etcdctl console with a --user or --cert that has access.",
  },
  compacted: {
    icon: Archive,
    title: "Revision compacted",
    advice: "Choose a later revision, or look for it in a backup.",
  },
  invalid: { icon: CircleAlert, title: "Invalid request" },
  conflict: { icon: CircleAlert, title: "Conflict" },
  "lock-out": { icon: Lock, title: "This would lock you out" },
  failed: { icon: CircleAlert, title: "Request failed" },
  "no-quorum": { icon: Unplug, title: "No quorum", advice: "Waiting for a leader…" },
  unreachable: { icon: Unplug, title: "Cluster unavailable", advice: "Reconnecting…" },
  disconnected: { icon: Unplug, title: "Disconnected", advice: "Reconnecting…" },
};

export function Empty({ icon: Icon, title, children }: Parent<{ icon: LucideIcon; title: string }>): VNode {
  return (
    <div class="state">
      <span class="emblem">
        <Icon size={20} />
      </span>
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Loading({ keysRead }: Load<unknown>): VNode {
  return (
    <span class="row muted" aria-busy="true">
      <span class="spinner" />
      {keysRead ? `Read ${counted(keysRead, "key")}…` : "Loading…"}
    </span>
  );
}

/** Shows a spinner or an error for a request that has no data yet. */
export function Pending({ load }: { load: Load<unknown> }): VNode {
  if (load.problem === undefined)
    return (
      <div class="state">
        <Loading {...load} />
      </div>
    );
  const { icon, title, advice } = PROBLEMS[load.problem.kind];
  return (
    <Empty icon={icon} title={title}>
      {advice}
      <code>{terminalLines(load.problem.message)}</code>
    </Empty>
  );
}

export function Loaded<T>({ load, children }: { load: Load<T>; children: (data: T) => ComponentChildren }): VNode {
  return <>{load.data === undefined ? <Pending load={load} /> : children(load.data)}</>;
}
