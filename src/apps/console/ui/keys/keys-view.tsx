/** The Keys view: the key tree or the deleted keys on the left, and the selected key or folder on the right. */

import { Folder, KeyRound, Plus } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { foldersOf, nameText } from "../../key-names.ts";
import type { Moment } from "../../protocol.ts";
import { Button, Choice, SearchBox } from "../components/controls.tsx";
import { Notice } from "../components/layout.tsx";
import { Empty } from "../components/states.tsx";
import { exactTimeText } from "../format.ts";
import { useSession } from "../state/calls.ts";
import { href, isPast, momentOf, navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";
import { CopyOrRenameButton } from "./copy.tsx";
import { DeleteButton } from "./delete.tsx";
import { DeletedKeys } from "./deleted-keys.tsx";
import { EditDialog } from "./edit-dialog.tsx";
import { ExportButton } from "./export.tsx";
import { ImportButton } from "./import.tsx";
import { KeyPanel } from "./key-panel.tsx";
import { KeyTree } from "./key-tree.tsx";
import { RevertButton } from "./revert.tsx";
import { UndeleteButton } from "./undelete.tsx";

export function KeysView(): VNode {
  const { query } = useStore(route);
  const { key, prefix, search = "", show } = query;
  const moment = momentOf(query);
  const [isCreating, setCreating] = useState(false);
  const canWrite = useSession().allowWrites && !isPast(moment);
  const isFlat = show === "deleted" || search !== "";
  return (
    <>
      <div class="toolbar keys">
        <SearchBox label="Search all keys" value={search} onChange={(text) => navigate({ search: text })} />
        <Choice
          label="Keys to list"
          options={{ existing: "Existing", deleted: "Deleted" }}
          value={show === "deleted" ? show : "existing"}
          onChange={(value) => navigate({ show: value })}
        />
        <span class="grow" />
        <label class="row muted">
          At revision
          <input
            key={moment.revision}
            class="revision"
            type="number"
            min={1}
            placeholder="latest"
            defaultValue={query["revision"]}
            onChange={({ currentTarget }) =>
              currentTarget.reportValidity() && navigate({ revision: currentTarget.value })
            }
          />
        </label>
        <ExportButton moment={moment} prefix={prefix ?? foldersOf(key ?? "").at(-1) ?? ""} />
        {!isPast(moment) && <ImportButton />}
        {canWrite && (
          <Button icon={Plus} kind="primary" onClick={() => setCreating(true)}>
            New key
          </Button>
        )}
      </div>
      {isPast(moment) && <PastNotice {...moment} />}
      <div class={`card fill split ${isFlat ? "even" : ""}`}>
        <div class="pane">
          {show === "deleted" ? (
            <DeletedKeys />
          ) : (
            <KeyTree moment={moment} search={search} selection={{ key, prefix }} />
          )}
        </div>
        {key === undefined ? (
          <FolderPanel prefix={prefix} moment={moment} canWrite={canWrite} />
        ) : (
          <KeyPanel key={JSON.stringify([key, moment])} name={key} moment={moment} canWrite={canWrite} />
        )}
      </div>
      {isCreating && <EditDialog name={prefix ?? ""} onClose={() => setCreating(false)} />}
    </>
  );
}

function PastNotice({ revision, timeMs }: Moment): VNode {
  const leave = (): void => navigate({ revision: undefined, timeMs: undefined, history: undefined });
  return (
    <Notice actions={<Button onClick={leave}>Back to latest</Button>}>
      Viewing {timeMs === undefined ? "the store" : `the backup of ${exactTimeText(timeMs)}`}
      {revision !== undefined && ` at revision ${revision}`}.
    </Notice>
  );
}

function FolderPanel({
  prefix,
  moment,
  canWrite,
}: {
  prefix: string | undefined;
  moment: Moment;
  canWrite: boolean;
}): VNode {
  if (prefix === undefined)
    return (
      <Empty icon={KeyRound} title="Select a key">
        Its decoded value and history appear here. Arrow keys and Enter work in the list.
      </Empty>
    );
  return (
    <Empty icon={Folder} title={nameText(prefix)}>
      Select a key, or act on all keys with this prefix.
      <div class="row">
        {!isPast(moment) && (
          <a class="button" href={href("space", { prefix })}>
            Analyze space
          </a>
        )}
        <UndeleteButton moment={moment} selection={{ prefix }} />
        {isPast(moment) && <RevertButton moment={moment} selection={{ prefix }} />}
        {canWrite && <CopyOrRenameButton selection={{ prefix }} />}
        {canWrite && <DeleteButton selection={{ prefix }} />}
      </div>
    </Empty>
  );
}
