/** The Space view: shows what fills the database, as a treemap and as tables. */
import { ChevronRight, Inbox } from "lucide-preact";
import type { VNode } from "preact";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { foldersOf, nameText } from "../../key-names.ts";
import type { DatabaseFile, Space, Usage } from "../../protocol.ts";
import { Choice } from "../components/controls.tsx";
import { Card, KeyLink, Meter, Name, PartialNote, Table } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { bytesText, counted, numberText } from "../format.ts";
import { useRead } from "../state/calls.ts";
import { href, navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";
import { type Group, Treemap, weightOf } from "./treemap.tsx";

const GROUPINGS: Readonly<Record<string, string>> = {
  prefix: "Prefix",
  resource: "Resource",
  namespace: "Namespace",
  "resource,namespace": "Resource and namespace",
};
const RESOURCES_SHOWN = 6;

export function SpaceView(): VNode {
  const { prefix = "", by = "prefix" } = useStore(route).query;
  const load = useRead("space", { prefix, by });
  return (
    <>
      <div class="toolbar">
        <nav class="row grow crumbs" aria-label="Prefix">
          <a href={href("space", { by })}>All keys</a>
          {foldersOf(prefix).map((folder, i, all) => (
            <a key={folder} class="row" href={href("space", { by, prefix: folder })}>
              <ChevronRight size={14} />
              {nameText(folder.slice(all[i - 1]?.length))}
            </a>
          ))}
        </nav>
        <Choice label="Group by" options={GROUPINGS} value={by} onChange={(value) => navigate({ by: value })} />
      </div>
      <Loaded load={load}>
        {(space) =>
          space.groups.length === 0 ? (
            <>
              <div class="card fill">
                <Empty icon={Inbox} title="No keys to measure" />
              </div>
              {space.file !== undefined && <FileCards file={space.file} />}
            </>
          ) : (
            <Report space={space} groups={groupsOf(space, { prefix, by })} />
          )
        }
      </Loaded>
    </>
  );
}

function groupsOf({ groups, others }: Space, { prefix, by }: Record<"prefix" | "by", string>): Group[] {
  const listed = groups.map((usage): Group => {
    const { name } = usage;
    if (by !== "prefix") return { ...usage, label: name, family: name.split("/")[0]! };
    const link = href(name === prefix ? "keys" : "space", { prefix: name });
    return { ...usage, label: name.slice(prefix.length) || "(keys at this level)", family: name, link };
  });
  return weightOf(others) > 0 ? [...listed, { ...others, label: others.name, family: others.name }] : listed;
}

function Report({ space, groups }: { space: Space; groups: readonly Group[] }): VNode {
  const { total, hasHistory, revision, largestKeys } = space;
  const history = hasHistory ? `plus ${bytesText(total.historyBytes)} of history` : "without history";
  const sizes = [
    { title: "Size", kind: "number", cell: ({ bytes }: Usage) => bytesText(bytes) },
    hasHistory &&
      ({ title: "History", kind: "number", cell: ({ historyBytes }: Usage) => bytesText(historyBytes) } as const),
  ] as const;
  return (
    <>
      <Card
        title="Usage"
        note={`${bytesText(total.bytes)} in ${counted(total.keys, "key")} at revision ${revision}, ${history}`}
      >
        <Treemap groups={groups} />
        <PartialNote of={space} />
      </Card>
      {space.file !== undefined && <FileCards file={space.file} />}
      <div class="columns">
        <Card title="Largest groups">
          <Table
            rows={groups}
            rowKey={({ name }) => name}
            columns={[
              {
                title: "Group",
                kind: "wide",
                cell: ({ label, link }) =>
                  link === undefined ? (
                    <span class="mono">{nameText(label)}</span>
                  ) : (
                    <a href={link}>
                      <Name text={label} />
                    </a>
                  ),
              },
              !hasHistory && {
                title: "Share",
                cell: (group) => <Meter fraction={weightOf(group) / weightOf(total)} />,
              },
              { title: "Keys", kind: "number", cell: ({ keys }) => numberText(keys) },
              ...sizes,
            ]}
          />
        </Card>
        <Card title="Largest keys">
          <Table
            rows={largestKeys}
            rowKey={({ name }) => name}
            columns={[{ title: "Key", kind: "wide", cell: ({ name }) => <KeyLink name={name} /> }, ...sizes]}
          />
        </Card>
      </div>
    </>
  );
}

function FileCards({ file }: { file: DatabaseFile }): VNode {
  const { endpoint, sizeBytes, quotaBytes, historyBytes, resources } = file;
  const parts = [
    { name: "Live data", bytes: file.liveBytes },
    ...(historyBytes === undefined ? [] : [{ name: "History", bytes: historyBytes }]),
    { name: historyBytes === undefined ? "History and overhead" : "Overhead", bytes: file.overheadBytes },
    { name: "Free pages", bytes: file.freeBytes },
  ];
  const quota = quotaBytes === undefined ? "" : ` of a quota of ${bytesText(quotaBytes)}`;
  const partsCard = (
    <Card title="Database file" note={`${bytesText(sizeBytes)}${quota}, at ${terminalText(endpoint)}`}>
      <Table
        rows={parts}
        rowKey={({ name }) => name}
        columns={[
          { title: "Part", kind: "wide", cell: ({ name }) => name },
          { title: "Share", cell: ({ bytes }) => <Meter fraction={bytes / sizeBytes} /> },
          { title: "Size", kind: "number", cell: ({ bytes }) => bytesText(bytes) },
        ]}
      />
    </Card>
  );
  if (resources.length === 0) return partsCard;
  return (
    <div class="columns">
      {partsCard}
      <Card title="History and growth" note="of the largest resources">
        <Table
          rows={resources.filter(({ isRefused }, rank) => isRefused || rank < RESOURCES_SHOWN)}
          rowKey={({ name }) => name}
          columns={[
            {
              title: "Resource",
              kind: "wide",
              cell: ({ name, isRefused }) => (
                <>
                  {isRefused && <strong>Refused: </strong>}
                  <span class="mono">{nameText(name)}</span>
                </>
              ),
            },
            { title: "Live", kind: "number", cell: ({ liveBytes }) => bytesText(liveBytes) },
            { title: "History", kind: "number", cell: (resource) => bytesText(resource.historyBytes) },
            {
              title: "Per minute",
              kind: "number",
              cell: ({ growthBytesPerSecond: rate }) => `${rate < 0 ? "-" : "+"}${bytesText(60 * Math.abs(rate))}`,
            },
          ]}
        />
      </Card>
    </div>
  );
}
