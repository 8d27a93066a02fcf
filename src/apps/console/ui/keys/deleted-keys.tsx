/** The list of deleted keys, and the way to those whose history was compacted. */
import { Archive, Trash } from "lucide-preact";
import type { VNode } from "preact";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { HistoryLimit } from "../../protocol.ts";
import { Button } from "../components/controls.tsx";
import { CapNote, Name, Notice } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { VirtualList } from "../components/virtual-list.tsx";
import { useRead, useSession } from "../state/calls.ts";
import { href, momentOf, navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";

export function DeletedKeys(): VNode {
  const { query } = useStore(route);
  const depth = Number(query["depth"]) || 0;
  const older = (
    <Button icon={Archive} onClick={() => navigate({ depth: depth + 1 })}>
      {depth === 0 ? "Search the backup" : "Search further back"}
    </Button>
  );
  return (
    <Loaded load={useRead("deleted", { ...momentOf(query), query: query["search"] ?? "", depth })}>
      {(deleted) => (
        <>
          {deleted.total === 0 ? (
            <Empty icon={Trash} title="No deleted keys" />
          ) : (
            <VirtualList
              label="Deleted keys"
              items={deleted.items}
              selected={deleted.items.findIndex(({ key }) => key === query["key"])}
              onOpen={({ key }) => navigate({ key, prefix: undefined, tab: "history" })}
            >
              {({ key, revision }) => (
                <>
                  <Trash size={14} />
                  <Name text={key} />
                  <small>{revision === undefined ? "in the backup" : `rev ${revision}`}</small>
                </>
              )}
            </VirtualList>
          )}
          <CapNote of={deleted} />
          {(deleted.hasOlder || deleted.limit) && (
            <div class="padded">
              {deleted.limit ? (
                <LimitNotice limit={deleted.limit} />
              ) : (
                <Notice actions={older}>History before revision {deleted.compactRevision} was compacted.</Notice>
              )}
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

/** Says where the searched history ends, and how to read what is older. */
export function LimitNotice({ limit: { message, hint } }: { limit: HistoryLimit }): VNode {
  const sentence = (text: string): string => terminalText(text.charAt(0).toUpperCase() + text.slice(1));
  return (
    <Notice tone="warn">
      {sentence(message)}. {sentence(hint)}{" "}
      {hint.includes("--from") && (
        <>
          That is a flag of <code>etcdctl undelete</code>.{" "}
        </>
      )}
      {useSession().backupUrl === undefined ? (
        <>
          To undelete from a backup here, start the console with <code>--backup-url</code>.
        </>
      ) : (
        <>
          You can also choose a moment in <a href={href("backups")}>Backups</a>.
        </>
      )}
    </Notice>
  );
}
