/** The panel for one key: its metadata, its decoded value, and its history as diffs. */

import { Clock, FileX, Link, Pencil } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { nameText } from "../../key-names.ts";
import type { Display, KeyDetail, Moment } from "../../protocol.ts";
import { Code } from "../components/code.tsx";
import { Button, Choice, CopyButton } from "../components/controls.tsx";
import { ChangeBadge } from "../components/layout.tsx";
import { Empty, Loaded, Pending } from "../components/states.tsx";
import { Diff, DisplayControls } from "../components/value-view.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { bytesText, exactTimeText } from "../format.ts";
import { useRead, useSession } from "../state/calls.ts";
import { href, isPast, navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";
import { CopyOrRenameButton } from "./copy.tsx";
import { DeleteButton } from "./delete.tsx";
import { EditDialog } from "./edit-dialog.tsx";
import { RevertButton } from "./revert.tsx";
import { UndeleteButton } from "./undelete.tsx";

interface Props {
  name: string;
  moment: Moment;
}

export function KeyPanel({ name, moment, canWrite }: Props & { canWrite: boolean }): VNode {
  // Each click on the key or on a tab makes a new route, and shows what is current.
  const visit = useStore(route);
  const tab = visit.query["tab"] === "history" ? "history" : "value";
  const [display, setDisplay] = useState<Display>({});
  const [edited, setEdited] = useState<KeyDetail>();
  const load = useRead("value", { key: name, ...moment, ...display }, { trigger: visit });
  const detail = load.data ?? undefined;
  return (
    <section class="pane" aria-label="Selected key">
      <div class="bar">
        <h2 class="mono grow key-title">{nameText(name)}</h2>
        <CopyButton text={terminalText(name)} label="Copy key" />
        <CopyButton
          text={`${location.origin}/${href("keys", { key: name, ...moment })}`}
          label="Copy link"
          icon={Link}
        />
      </div>
      <div class="bar">
        <Choice
          label="Key details"
          options={{ value: "Value", history: "History" }}
          value={tab}
          onChange={(value) => navigate({ tab: value })}
        />
        {tab === "value" && load.data !== null && (
          <DisplayControls values={[detail]} display={display} onChange={setDisplay} />
        )}
        <div class="row key-actions">
          {canWrite && detail?.editable !== undefined && (
            <Button icon={Pencil} onClick={() => setEdited(detail)}>
              Edit
            </Button>
          )}
          {canWrite && detail && <CopyOrRenameButton selection={{ key: name }} />}
          {isPast(moment) && detail && <RevertButton moment={moment} selection={{ key: name }} />}
          {canWrite && detail && <DeleteButton selection={{ key: name }} seenRevision={detail.modRevision} />}
          {(isPast(moment) ? detail : load.data === null || detail?.isTerminating) && (
            <UndeleteButton moment={moment} selection={{ key: name }} />
          )}
        </div>
      </div>
      {tab === "history" ? (
        <History name={name} moment={moment} />
      ) : (
        <Loaded load={load}>
          {(value) =>
            value === null ? (
              <Empty icon={FileX} title="This key does not exist">
                If it was deleted, its history may still have the last value.
              </Empty>
            ) : (
              <Value {...value} />
            )
          }
        </Loaded>
      )}
      {edited && <EditDialog name={name} current={edited} onClose={() => setEdited(undefined)} />}
    </section>
  );
}

function Value({ text, language, format, bytes, version, createRevision, modRevision, lease }: KeyDetail): VNode {
  const facts = {
    Format: format,
    Size: bytesText(bytes),
    Version: version,
    Created: `rev ${createRevision}`,
    Modified: `rev ${modRevision}`,
    Lease: lease === undefined ? "none" : <a href={href("access", { lease })}>{lease}</a>,
  };
  return (
    <>
      <dl class="facts">
        {Object.entries(facts).map(([term, value]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <Code label="Value" text={text} language={language} />
    </>
  );
}

function History({ name, moment }: Props): VNode {
  const load = useRead("versions", { key: name, ...moment }, { trigger: useStore(route) });
  const [chosen, choose] = useState<number>();
  const { kind, backupUrl } = useSession();
  const hasArchive = kind === "cluster" && backupUrl !== undefined && moment.timeMs === undefined;
  const revisions = hasArchive && load.data?.items.map((item) => item.revision).join();
  const times = useRead("versionTimes", revisions ? { revisions } : undefined);
  if (load.data === undefined) return <Pending load={load} />;
  const { hasMore, compactRevision } = load.data;
  const items = load.data.items.map((item) => ({ ...item, timeMs: item.timeMs ?? times.data?.[item.revision] }));
  const limit = hasMore
    ? "For older versions, enter an earlier revision above."
    : compactRevision > 1 && `History before revision ${compactRevision} was compacted.`;
  if (items.length === 0)
    return (
      <Empty icon={Clock} title="No history">
        {limit}
      </Empty>
    );
  const selected = Math.max(
    0,
    items.findIndex((item) => item.revision === chosen),
  );
  const { revision, type } = items[selected]!;
  // A deletion is shown with the value that it removed, so that is the value to revert to.
  const target =
    type !== "deleted" ? revision : (items[selected + 1]?.revision ?? (hasMore ? revision - 1 : undefined));
  return (
    <>
      <div class="versions">
        <VirtualList label="Versions" items={items} selected={selected} onOpen={(item) => choose(item.revision)}>
          {(item) => (
            <>
              <span class="grow">Revision {item.revision}</span>
              {item.timeMs !== undefined && <small>{exactTimeText(item.timeMs)}</small>}
              <ChangeBadge type={item.type} />
            </>
          )}
        </VirtualList>
        {limit && <p class="footnote">{limit}</p>}
        {times.problem && <p class="footnote">No times: {terminalText(times.problem.message)}</p>}
      </div>
      <Diff key={revision} call="change" params={{ ...moment, key: name, revision }}>
        {(selected > 0 || isPast(moment)) && target !== undefined && (
          <RevertButton moment={{ ...moment, revision: target }} selection={{ key: name }}>
            Revert to this
          </RevertButton>
        )}
      </Diff>
    </>
  );
}
