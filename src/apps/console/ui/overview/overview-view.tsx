/** The Overview view: a summary of the cluster's health, or basic facts about an offline source. */

import { HardDrive } from "lucide-preact";
import type { VNode } from "preact";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { Follow, Overview, Session } from "../../protocol.ts";
import { Badge, Card, Stat, Table, type Tone } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { bytesText, counted, dateTimeText, durationText, memberName, numberText, percentText } from "../format.ts";
import { type Load, useRead, useSession } from "../state/calls.ts";
import { href } from "../state/route.ts";
import { Charts, quotaOf } from "./charts.tsx";
import { Findings } from "./findings.tsx";
import { Members } from "./members.tsx";

export const SOURCE_NAMES: Readonly<Record<Session["kind"], string>> = {
  cluster: "Live cluster",
  snapshot: "Snapshot",
  "data-dir": "Data directory",
  export: "Export",
  archive: "Backup archive",
};

const VERDICTS = {
  healthy: { tone: "good", text: "Healthy" },
  warning: { tone: "warn", text: "Warning" },
  critical: { tone: "bad", text: "Critical" },
  "no-quorum": { tone: "bad", text: "No quorum" },
  starting: { tone: "bad", text: "Starting" },
  unreachable: { tone: "bad", text: "Unreachable" },
} as const;

/** An overview that is out of date never counts as healthy. Bad news stays until it is disproved. */
export function verdictOf(
  { availability, health }: Overview,
  staleAge: string | undefined,
): { tone: Tone; text: string } {
  const verdict = VERDICTS[availability === "available" ? health.status : availability];
  return staleAge !== undefined && verdict.tone !== "bad" ? { tone: "warn", text: "Out of date" } : verdict;
}

export function OverviewView({
  overview,
  staleAge,
}: {
  overview: Load<Overview>;
  staleAge: string | undefined;
}): VNode {
  if (useSession().kind !== "cluster") return <OfflineOverview />;
  return (
    <Loaded load={overview}>
      {(data) => (
        <div class={staleAge === undefined ? "stack" : "stack stale"}>
          <Summary overview={data} staleAge={staleAge} />
          {data.health.members.map(({ id, follow }) => follow && <Following key={id} {...follow} />)}
          <Members {...data} staleAge={staleAge} />
          <Findings health={data.health} />
          <Charts {...data} />
          <Events {...data} />
        </div>
      )}
    </Loaded>
  );
}

function Summary({ overview, staleAge }: { overview: Overview; staleAge: string | undefined }): VNode {
  const { members, quorum, findings, leaderId } = overview.health;
  const { tone, text } = verdictOf(overview, staleAge);
  const leader = members.find(({ id }) => id === leaderId);
  const standby = members.find(({ follow }) => follow !== undefined)?.follow;
  const sizeBytes = Math.max(0, ...members.map(({ state }) => state?.sizeBytes ?? 0));
  const quotaBytes = quotaOf(members);
  return (
    <div class="stats">
      <Stat label="Status" value={text} tone={tone}>
        {staleAge
          ? `Last checked ${staleAge}`
          : findings.length === 0
            ? "No findings"
            : counted(findings.length, "finding")}
      </Stat>
      {standby === undefined ? (
        <>
          <Stat
            label="Leader"
            value={leader ? memberName(leader) : overview.availability === "no-quorum" ? "None" : "Unknown"}
          >
            {leader?.state
              ? `Revision ${leader.state.revision}`
              : leader
                ? "Not reachable from here"
                : "No leader responds"}
          </Stat>
          <Stat
            label="Can still take"
            value={quorum ? counted(Math.max(0, quorum.tolerance), "failure") : "Unknown"}
            tone={quorum && quorum.tolerance < 1 && quorum.voters > 1 ? "bad" : "plain"}
          >
            {quorum
              ? `${quorum.available} of ${counted(quorum.voters, "voter")} ${staleAge ?? "serving"}`
              : members.some(({ role }) => role === "unreachable")
                ? "Not visible from here"
                : "No member list"}
          </Stat>
        </>
      ) : (
        <>
          <Stat label="Role" value="Standby">
            Takes no writes until it is promoted
          </Stat>
          <Stat label="Copy" value={standby.state === "copying" ? "None yet" : `Revision ${standby.revision}`}>
            {standby.sourceClusterId === "0" ? "The source has not responded" : `Of cluster ${standby.sourceClusterId}`}
          </Stat>
        </>
      )}
      <Stat label="Database" value={sizeBytes > 0 ? bytesText(sizeBytes) : "Unknown"}>
        {quotaBytes
          ? `${percentText(sizeBytes / quotaBytes)} of the ${bytesText(quotaBytes)} quota`
          : "No quota reported"}
      </Stat>
    </div>
  );
}

function OfflineOverview(): VNode {
  const { kind } = useSession();
  return (
    <Loaded load={useRead("count", {})}>
      {({ count, revision }) => (
        <>
          <div class="stats">
            <Stat label="Source" value={SOURCE_NAMES[kind]}>
              Opened read-only
            </Stat>
            <Stat label="Revision" value={String(revision)}>
              The newest in this source
            </Stat>
            <Stat label="Keys" value={numberText(count)}>
              At that revision
            </Stat>
          </div>
          <div class="card fill">
            <Empty icon={HardDrive} title="Reading without a cluster">
              Keys, their history, space, leases and users are available. Health and charts need a live cluster.
              <div class="row">
                <a class="button primary" href={href("keys")}>
                  Browse keys
                </a>
                <a class="button" href={href("space")}>
                  Analyze space
                </a>
              </div>
            </Empty>
          </div>
        </>
      )}
    </Loaded>
  );
}

/** The elections, alarms and repairs that this console has seen. */
function Events({ events }: Overview): VNode {
  if (events.length === 0) return <Card title="Events" note="No election, alarm or repair seen so far" />;
  return (
    <Card title="Events" note="Seen while this console was open">
      <Table
        rows={events}
        rowKey={({ timeMs, text }) => `${timeMs} ${text}`}
        columns={[
          { title: "Seen at", cell: ({ timeMs }) => dateTimeText(timeMs) },
          { title: "Type", cell: ({ type, tone }) => <Badge tone={tone}>{type}</Badge> },
          { title: "Event", kind: "wide", cell: ({ text }) => terminalText(text) },
        ]}
      />
    </Card>
  );
}

const STATES = {
  following: { tone: "good", text: "Following" },
  copying: { tone: "warn", text: "Copying" },
  connecting: { tone: "warn", text: "Connecting" },
  stopped: { tone: "bad", text: "Stopped" },
} as const;

/** Shows the replication status of a standby. Doctor's findings explain why it has stopped or lags. */
function Following(follow: Follow): VNode {
  const { lagSeconds, lastEqual: equal, snapshot } = follow;
  const { tone, text } = STATES[follow.state];
  return (
    <div class="stats">
      <Stat label="State" value={text} tone={tone}>
        Source {terminalText(follow.endpoint || follow.source.join(", "))}
      </Stat>
      {snapshot === undefined ? (
        <Stat label="Lag" value={lagSeconds < 10 ? `${lagSeconds.toFixed(1)} s` : durationText(lagSeconds)}>
          Source last seen at revision {follow.sourceRevision}
        </Stat>
      ) : (
        <Stat label="Snapshot" value={percentText(snapshot.receivedBytes / Math.max(1, snapshot.totalBytes))}>
          {bytesText(snapshot.receivedBytes)} of {bytesText(snapshot.totalBytes)} received
        </Stat>
      )}
      <Stat label="Revisions copied" value={numberText(follow.revisionsCopied)}>
        Since the member started
      </Stat>
      <Stat label="Last equal hash" value={equal === undefined ? "None" : String(equal.hash ?? "Keys compared")}>
        {equal ? `Revision ${equal.revision}, ${dateTimeText(equal.timeMs)}` : "Since the member started"}
      </Stat>
    </div>
  );
}
