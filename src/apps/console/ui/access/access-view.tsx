/** The Access view: users, roles, and leases with their keys. */
import { KeyRound, Plus, ShieldCheck, Trash, Users, X } from "lucide-preact";
import type { VNode } from "preact";
import { nameText } from "../../key-names.ts";
import type { Access, ParamsOf } from "../../protocol.ts";
import { DialogButton } from "../components/controls.tsx";
import { Badge, Card, type Parent, Table } from "../components/layout.tsx";
import { Empty, Pending } from "../components/states.tsx";
import { counted } from "../format.ts";
import { useRead, useSession } from "../state/calls.ts";
import {
  AuthDialog,
  ChangeDialog,
  GrantRoleDialog,
  NewRoleDialog,
  NewUserDialog,
  Overlaps,
  PasswordDialog,
  PermissionDialog,
} from "./access-dialogs.tsx";
import { LeaseCard } from "./leases.tsx";

type User = Access["users"][number];
type Role = Access["roles"][number];

export function AccessView(): VNode {
  const load = useRead("access", {});
  return (
    <>
      {load.data && <AuthCard {...load.data} />}
      {load.data ? (
        <div class="access">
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

function AuthCard({ isEnabled }: Access): VNode {
  const { allowWrites, user } = useSession();
  const actions = (
    <>
      <Badge tone={isEnabled ? "good" : "plain"}>{isEnabled ? "Enabled" : "Disabled"}</Badge>
      {allowWrites && (
        <DialogButton dialog={(close) => <AuthDialog isEnabled={isEnabled} onClose={close} />}>
          {isEnabled ? "Disable" : "Enable"}
        </DialogButton>
      )}
    </>
  );
  const note = isEnabled ? user && `Signed in as ${nameText(user)}` : "Every client has full access";
  return <Card title="Authentication" note={note} actions={actions} />;
}

function UserCard({ users, roles }: Access): VNode {
  const { allowWrites } = useSession();
  const add = (
    <DialogButton icon={Plus} dialog={(close) => <NewUserDialog onClose={close} />}>
      New user
    </DialogButton>
  );
  return (
    <Card title="Users" actions={allowWrites && add}>
      {users.length === 0 ? (
        <Empty icon={Users} title="No users" />
      ) : (
        <Table
          rows={users}
          rowKey={({ name }) => name}
          columns={[
            {
              title: "User",
              cell: ({ name }) => <strong class="whole account">{nameText(name)}</strong>,
            },
            { title: "Roles", kind: "wide", cell: (user) => <UserRoles {...user} /> },
            allowWrites && { title: "Actions", cell: (user) => <UserActions {...user} allRoles={roles} /> },
          ]}
        />
      )}
    </Card>
  );
}

function UserRoles({ name: user, roles }: User): VNode {
  if (roles.length === 0) return <span class="muted">None</span>;
  return (
    <div class="chips">
      {roles.map((role) => (
        <div key={role} class="badge plain">
          <span class="whole">{nameText(role)}</span>
          <RemoveButton
            verb="Revoke"
            subject={`${nameText(role)} from ${nameText(user)}`}
            change={{ action: "revokeRole", user, role }}
          >
            The user loses this role's permissions at once.
          </RemoveButton>
        </div>
      ))}
    </div>
  );
}

function UserActions({ name: user, roles, allRoles }: User & { allRoles: Access["roles"] }): VNode {
  // The root role can be granted even if it was never added.
  const others = [...new Set([...allRoles.map(({ name }) => name), "root"])].filter((role) => !roles.includes(role));
  return (
    <div class="row actions">
      <DialogButton
        icon={Plus}
        label={`Grant a role to ${nameText(user)}`}
        disabled={others.length === 0}
        dialog={(close) => <GrantRoleDialog user={user} roles={others} onClose={close} />}
      >
        Role
      </DialogButton>
      <DialogButton
        icon={KeyRound}
        label={`Change the password of ${nameText(user)}`}
        dialog={(close) => <PasswordDialog user={user} onClose={close} />}
      >
        Password
      </DialogButton>
      <RemoveButton verb="Delete" subject={`user ${nameText(user)}`} change={{ action: "deleteUser", user }}>
        Clients that sign in as this user lose their access at once.
      </RemoveButton>
    </div>
  );
}

function RoleCard({ roles, users }: Access): VNode {
  const { allowWrites } = useSession();
  const add = (
    <DialogButton icon={Plus} dialog={(close) => <NewRoleDialog onClose={close} />}>
      New role
    </DialogButton>
  );
  return (
    <Card title="Roles" actions={allowWrites && add}>
      {roles.length === 0 ? (
        <Empty icon={ShieldCheck} title="No roles" />
      ) : (
        <Table
          rows={roles}
          rowKey={({ name }) => name}
          columns={[
            {
              title: "Role",
              cell: ({ name }) => <strong class="whole account">{nameText(name)}</strong>,
            },
            { title: "Permissions", kind: "wide", cell: (role) => <Permissions {...role} /> },
            allowWrites && { title: "Actions", cell: (role) => <RoleActions {...role} users={users} /> },
          ]}
        />
      )}
    </Card>
  );
}

function Permissions({ name, permissions }: Role): VNode {
  if (name === "root") return <Badge tone="warn">full access</Badge>;
  if (permissions.length === 0) return <span class="muted">None</span>;
  return (
    <div class="lines">
      {permissions.map(({ access, keys, from, to }) => (
        <div key={`${access} ${keys}`} class="row">
          <span class="mono whole grow">{keys}</span>
          <Badge tone={access === "read" ? "plain" : "info"}>{access}</Badge>
          <RemoveButton
            verb="Revoke"
            subject={`${keys} from ${nameText(name)}`}
            change={{ action: "revokePermission", role: name, from, to }}
            note={<Overlaps held={permissions} from={from} to={to} />}
          >
            Users with this role lose the permission at once.
          </RemoveButton>
        </div>
      ))}
    </div>
  );
}

function RoleActions({ name: role, permissions, users }: Role & Pick<Access, "users">): VNode {
  return (
    <div class="row actions">
      <DialogButton
        icon={Plus}
        label={`Grant a permission to ${nameText(role)}`}
        disabled={role === "root"}
        dialog={(close) => <PermissionDialog role={role} held={permissions} onClose={close} />}
      >
        Permission
      </DialogButton>
      <RemoveButton verb="Delete" subject={`role ${nameText(role)}`} change={{ action: "deleteRole", role }}>
        This takes the role from {counted(users.filter(({ roles }) => roles.includes(role)).length, "user")}.
      </RemoveButton>
    </div>
  );
}

function RemoveButton({
  verb,
  subject,
  change,
  note,
  children,
}: Parent<{
  verb: "Delete" | "Revoke";
  subject: string;
  change: ParamsOf<"changeAccess">;
  note?: VNode;
}>): VNode | null {
  if (!useSession().allowWrites) return null;
  const dialog = (close: () => void): VNode => (
    <ChangeDialog title={`${verb} ${subject}?`} verb={verb} change={change} isDanger onClose={close}>
      <p>{children}</p>
      {note}
    </ChangeDialog>
  );
  return <DialogButton icon={verb === "Delete" ? Trash : X} label={`${verb} ${subject}`} dialog={dialog} />;
}
