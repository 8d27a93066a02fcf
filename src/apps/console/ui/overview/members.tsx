/** The member table. Under `etcd dev`, it also has controls for each member's process. */
import { Eraser, Play, Power, Unplug } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { nameText } from "../../key-names.ts";
import type { Member, MemberProcess, Overview, UnlistedMember } from "../../protocol.ts";
import { Button, Dialog } from "../components/controls.tsx";
import { Badge, Card, Name, Notice, Table, type Tone } from "../components/layout.tsx";
import { Empty } from "../components/states.tsx";
import { bytesText, memberName, numberText } from "../format.ts";
import { useSession, useWrite } from "../state/calls.ts";

interface Row {
  name: string;
  member?: Member | undefined;
  unlisted?: UnlistedMember | undefined;
  process?: MemberProcess | undefined;
}

const OUT_OF_REACH = "not reachable from here";
const TONES: Readonly<Record<string, Tone>> = {
  leader: "info",
  follower: "plain",
  standby: "info",
  [OUT_OF_REACH]: "plain",
  learner: "warn",
  unstarted: "warn",
  starting: "warn",
  waiting: "warn",
  joining: "warn",
  repairing: "warn",
  restoring: "warn",
  "catching up": "warn",
};

/**
 * Returns the member table's rows, whose order determines their chart colours. An `etcd dev` process keeps its row
 * while it is not a member, so that the user can start it again.
 */
export function memberRows({ health, processes = [] }: Overview): Row[] {
  const own = processes.map((process) => ({
    name: process.name,
    process,
    member: health.members.find(({ name }) => name === process.name),
    unlisted: health.unlisted?.find(({ name }) => name === process.name),
  }));
  const others = health.members
    .filter((member) => !own.some((row) => row.member === member))
    .map((member) => ({ name: memberName(member), member }));
  const unlisted = (health.unlisted ?? [])
    .filter((each) => !own.some((row) => row.unlisted === each))
    .map((each) => ({ name: nameText(each.name), unlisted: each }));
  return [...own, ...[...others, ...unlisted].sort((a, b) => a.name.localeCompare(b.name))];
}

export function Members({ staleAge, ...overview }: Overview & { staleAge: string | undefined }): VNode {
  const { health, processes } = overview;
  const rows = memberRows(overview);
  const control = useWrite("controlMember");
  const hasFinding = ({ member }: Row, wanted: string): boolean =>
    health.findings.some(({ code, memberId }) => code === wanted && memberId === member?.id);
  return (
    <Card title="Members" note={staleAge ? `As of ${staleAge}` : health.clusterId && `Cluster ${health.clusterId}`}>
      {rows.length === 0 ? (
        <Empty icon={Unplug} title="No member list">
          Doctor's findings below name the cause.
        </Empty>
      ) : (
        <Table
          rows={rows}
          rowKey={({ name, process, member }) => process?.name ?? member?.id ?? name}
          columns={[
            {
              title: "Name",
              cell: ({ name, member }, i) => (
                <span class="row member" title={member?.id}>
                  <span class={`dot series-${i % 8}`} />
                  <strong class="clip">{name}</strong>
                </span>
              ),
            },
            {
              title: "Role",
              cell: (row) => (
                <span class="row">
                  {rolesOf(row, health.leaderId).map((role) => (
                    <Badge key={role} tone={TONES[role] ?? "bad"}>
                      {role}
                    </Badge>
                  ))}
                  {hasFinding(row, "disk-damaged") && <Badge tone="bad">damaged</Badge>}
                  {hasFinding(row, "member-sick") && <Badge tone="warn">sick</Badge>}
                </span>
              ),
            },
            {
              title: "Endpoint",
              kind: "wide",
              cell: ({ member, unlisted }) => <Name text={(member ?? unlisted)?.endpoint ?? "–"} />,
            },
            { title: "Version", cell: (row) => <Version {...row} /> },
            {
              title: "Lag",
              kind: "number",
              cell: ({ member }) => (member?.lagEntries === undefined ? "–" : numberText(member.lagEntries)),
            },
            {
              title: "In use / size",
              kind: "number",
              cell: ({ member }) =>
                member?.state
                  ? `${bytesText(member.state.sizeInUseBytes)} / ${bytesText(member.state.sizeBytes)}`
                  : "–",
            },
            processes !== undefined && {
              title: "Process",
              cell: ({ process }) =>
                process && <Controls {...process} run={(action) => control.run({ id: process.name, action })} />,
            },
          ]}
        />
      )}
      {rows.map(({ name, member, unlisted }) => {
        const { activity } = member ?? unlisted ?? {};
        return (
          activity && (
            <p key={name} class="footnote">
              <strong>{name}</strong> is {activity.kind}: {terminalText(activity.step)}.
            </p>
          )
        );
      })}
      {control.problem && <Notice tone="bad">{control.problem.message}</Notice>}
      {processes?.map(
        ({ name, failure }) =>
          failure && (
            <Notice key={name} tone="bad">
              {name} exited: {failure}
            </Notice>
          ),
      )}
    </Card>
  );
}

/**
 * Shows the product and its version. For etcd-ts this is its own release, and the tooltip has the etcd version that it
 * reports.
 */
function Version({ member, unlisted }: Row): VNode {
  const version = member?.state?.version;
  const product = unlisted === undefined ? member?.product : "etcd-ts";
  const number = product === "etcd-ts" ? (member ?? unlisted)?.release : version;
  const title = product === "etcd-ts" && version !== undefined ? `Reports etcd ${version}` : undefined;
  return <span title={title}>{terminalText([product, number].filter(Boolean).join(" ") || "–")}</span>;
}

function rolesOf({ member, unlisted, process }: Row, leaderId: string | undefined): string[] {
  if (process !== undefined && process.state !== "running") return [process.state];
  const { activity } = member ?? unlisted ?? {};
  if (activity?.isStuck === true) return ["stuck"];
  if (activity !== undefined) return member?.state === undefined ? [activity.kind] : [member.role, activity.kind];
  if (member?.catchUp !== undefined) return [member.catchUp.problem === undefined ? "catching up" : "behind"];
  if (member?.follow !== undefined) return ["standby"];
  if (member?.role !== "unreachable") return [member?.role ?? "starting"];
  if (member.isAvailable !== false) return member.id === leaderId ? ["leader", OUT_OF_REACH] : [OUT_OF_REACH];
  return [leaderId === undefined ? "unreachable" : "down"];
}

function Controls({ name, state, run }: MemberProcess & { run: (action: string) => void }): VNode {
  const [isConfirming, setConfirming] = useState(false);
  const { allowWrites } = useSession();
  const verb = state === "running" ? "Stop" : "Start";
  const wipe = (): void => {
    setConfirming(false);
    run("wipe");
  };
  return (
    <span class="row">
      <Button
        icon={state === "running" ? Power : Play}
        label={`${verb} ${name}`}
        onClick={() => run(verb.toLowerCase())}
      >
        {verb}
      </Button>
      {allowWrites && (
        <Button icon={Eraser} label={`Wipe ${name}`} disabled={state === "wiped"} onClick={() => setConfirming(true)}>
          Wipe
        </Button>
      )}
      {isConfirming && (
        <Dialog
          title={`Wipe ${name}?`}
          onClose={() => setConfirming(false)}
          action={
            <Button kind="danger" onClick={wipe}>
              Wipe member
            </Button>
          }
        >
          <p>
            This kills the process and deletes its data directory. When you start it again, it rejoins as a learner,
            catches up and becomes a voter.
          </p>
          <p>
            Rejoining needs a quorum. If a majority is lost, wipe all members and then start them: they restore the
            backup.
          </p>
        </Dialog>
      )}
    </span>
  );
}
