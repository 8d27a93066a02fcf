/** Access: users and roles, and leases with their keys. */
import { ShieldCheck, Timer, Users } from "lucide-preact";
import type { VNode } from "preact";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { Access, Lease } from "../../protocol.ts";
import { SearchBox } from "../components/controls.tsx";
import { Badge, CapNote, Card, KeyLink, Meter, Name, Table } from "../components/layout.tsx";
import { Empty, Loaded, Pending } from "../components/states.tsx";
import { counted, durationText, numberText } from "../format.ts";
import { useRead, useSession } from "../state/calls.ts";
import { navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";

export function AccessView(): VNode {
  const load = useRead("access", {});
  return (
    <>
      {load.data ? (
        <div class="columns stretched">
          <UserCard {...load.data} />
          <RoleCard {...load.data} />
        </div>
      ) : (
        <Card title="Users and roles">
          <Pending load={load} />
        </Card>
      )}
      <LeaseCard />
    </>
  );
}

function UserCard({ users, isEnabled }: Access): VNode {
  return (
    <Card
      title="Users"
      actions={<Badge tone={isEnabled ? "good" : "plain"}>Authentication {isEnabled ? "enabled" : "disabled"}</Badge>}
    >
      {users.length === 0 ? (
        <Empty icon={Users} title="No users" />
      ) : (
        <Table
          rows={users}
          rowKey={({ name }) => name}
          columns={[
            {
              title: "User",
              cell: ({ name }) => (
                <strong class="clip member" title={name}>
                  {terminalText(name)}
                </strong>
              ),
            },
            {
              title: "Roles",
              kind: "wide",
              cell: ({ roles }) => terminalText(roles.join(", ")) || <span class="muted">None</span>,
            },
          ]}
        />
      )}
    </Card>
  );
}

function RoleCard({ roles }: Access): VNode {
  return (
    <Card title="Roles">
      {roles.length === 0 ? (
        <Empty icon={ShieldCheck} title="No roles" />
      ) : (
        <Table
          rows={roles}
          rowKey={({ name }) => name}
          columns={[
            {
              title: "Role",
              cell: ({ name }) => (
                <strong class="clip member" title={name}>
                  {terminalText(name)}
                </strong>
              ),
            },
            { title: "Permissions", kind: "wide", cell: (role) => <Permissions {...role} /> },
          ]}
        />
      )}
    </Card>
  );
}

function Permissions({ name, permissions }: Access["roles"][number]): VNode {
  if (name === "root") return <Badge tone="warn">full access</Badge>;
  if (permissions.length === 0) return <span class="muted">None</span>;
  return (
    <div class="lines">
      {permissions.map(({ access, keys }) => (
        <div key={keys} class="row">
          <Name text={keys} />
          <Badge tone={access === "read" ? "plain" : "info"}>{access}</Badge>
        </div>
      ))}
    </div>
  );
}

function LeaseCard(): VNode {
  const { lease = "" } = useStore(route).query;
  const isLive = useSession().kind === "cluster";
  const load = useRead("leases", { query: lease });
  return (
    <Card
      title="Leases"
      note={load.data && numberText(load.data.total)}
      actions={<SearchBox label="Filter by lease ID" value={lease} onChange={(text) => navigate({ lease: text })} />}
    >
      <Loaded load={load}>
        {(leases) =>
          leases.total === 0 ? (
            <Empty icon={Timer} title={lease === "" ? "No leases" : "No lease matches"} />
          ) : (
            <>
              <Table
                rows={leases.items}
                rowKey={({ id }) => id}
                columns={[
                  { title: "ID", cell: ({ id }) => <code>{id}</code> },
                  { title: "Keys", kind: "wide", cell: (each) => <LeaseKeys {...each} /> },
                  isLive && {
                    title: "Time left",
                    cell: ({ detail }) =>
                      detail && (
                        <span class="row">
                          <Meter fraction={detail.ttlSeconds! / detail.grantedTtlSeconds} />
                          {durationText(detail.ttlSeconds!)}
                        </span>
                      ),
                  },
                  {
                    title: "Granted",
                    kind: "number",
                    cell: ({ detail }) => detail && durationText(detail.grantedTtlSeconds),
                  },
                ]}
              />
              <CapNote of={leases} />
            </>
          )
        }
      </Loaded>
    </Card>
  );
}

function LeaseKeys({ detail }: Lease): VNode {
  if (!detail?.keys.total)
    return <span class="muted">{detail ? "No keys" : "Expired, or not readable by this user"}</span>;
  const { keys } = detail;
  const links = (
    <div class="lines">
      {keys.items.map((key) => (
        <KeyLink key={key} name={key} />
      ))}
    </div>
  );
  return keys.total <= 3 ? (
    links
  ) : (
    <details>
      <summary>{counted(keys.total, "key")}</summary>
      {links}
      <CapNote of={keys} />
    </details>
  );
}
