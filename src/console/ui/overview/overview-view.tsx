/** Overview: the cluster's health at a glance, or the facts of an offline source. */

import { HardDrive } from "lucide-preact";
import type { VNode } from "preact";
import type { Overview, Session } from "../../protocol.ts";
import { Stat, type Tone } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { bytesText, counted, memberName, numberText, percentText } from "../format.ts";
import { type Load, useRead, useSession } from "../state/calls.ts";
import { href } from "../state/route.ts";
import { Charts, quotaOf } from "./charts.tsx";
import { Events } from "./events.tsx";
import { Findings } from "./findings.tsx";
import { Following } from "./following.tsx";
import { Members } from "./members.tsx";

export const SOURCE_NAMES: Readonly<Record<Session["kind"], string>> = {
  cluster: "Live cluster",
  snapshot: "Snapshot",
  "data-dir": "Data directory",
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

export function verdictOf({ availability, health }: Overview): { tone: Tone; text: string } {
  return VERDICTS[availability === "available" ? health.status : availability];
}

export function OverviewView({ overview }: { overview: Load<Overview> }): VNode {
  if (useSession().kind !== "cluster") return <OfflineOverview />;
  return (
    <Loaded load={overview}>
      {(data) => (
        <>
          <Summary {...data} />
          {data.health.members.map(({ id, follow }) => follow && <Following key={id} {...follow} />)}
          <Members {...data} />
          <Findings health={data.health} />
          <Charts {...data} />
          <Events {...data} />
        </>
      )}
    </Loaded>
  );
}

function Summary(overview: Overview): VNode {
  const { members, quorum, findings, leaderId } = overview.health;
  const { tone, text } = verdictOf(overview);
  const leader = members.find(({ id }) => id === leaderId);
  const standby = members.find(({ follow }) => follow !== undefined)?.follow;
  const sizeBytes = Math.max(0, ...members.map(({ state }) => state?.sizeBytes ?? 0));
  const quotaBytes = quotaOf(members);
  return (
    <div class="stats">
      <Stat label="Status" value={text} tone={tone}>
        {findings.length === 0 ? "No findings" : counted(findings.length, "finding")}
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
              ? `${quorum.available} of ${counted(quorum.voters, "voter")} serving`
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
