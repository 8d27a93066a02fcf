/** The dialogs that change users, roles and permissions. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { prefixRangeEnd } from "../../../../base/bytes.ts";
import { rawBytes, rawText } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { coveredParts, type KeySpan, requestSpan } from "../../../inspect/source/key-span.ts";
import { nameText } from "../../key-names.ts";
import type { Access, ParamsOf } from "../../protocol.ts";
import { Button, Choice, Dialog } from "../components/controls.tsx";
import { Checkbox, Field } from "../components/fields.tsx";
import { Notice, type Parent } from "../components/layout.tsx";
import { toast } from "../components/toast.tsx";
import { refresh, useWrite } from "../state/calls.ts";

type Closable<Props = unknown> = Props & { onClose: () => void };

interface ChangeProps {
  title: string;
  verb: string;
  /** The change to submit, or false while the form is incomplete. */
  change: ParamsOf<"changeAccess"> | false;
  isDanger?: boolean;
  /** True if the user has typed something. */
  isDirty?: boolean;
}

/**
 * Confirms and submits an access change. The server rejects a change that would lock out the console until the user has
 * accepted the warning.
 */
export function ChangeDialog({
  title,
  verb,
  change,
  isDanger,
  isDirty = false,
  onClose,
  children,
}: Parent<Closable<ChangeProps>>): VNode {
  const [allowLockOut, setAllowLockOut] = useState(false);
  const { problem, isBusy, run } = useWrite("changeAccess", () => {
    onClose();
    toast("Access changed");
  });
  // The dialog describes the change by the users and roles on the page, which may be old.
  useEffect(refresh, []);
  const locksOut = problem?.kind === "lock-out";
  const confirm = (
    <Button
      kind={isDanger || locksOut ? "danger" : "primary"}
      disabled={!change || isBusy || (locksOut && !allowLockOut)}
      onClick={() => change && run({ ...change, allowLockOut })}
    >
      {verb}
    </Button>
  );
  return (
    <Dialog title={title} isDirty={isDirty} problem={locksOut ? undefined : problem} action={confirm} onClose={onClose}>
      {children}
      {locksOut && (
        <>
          <Notice tone="bad">
            <strong>This would lock you out.</strong> {terminalText(problem.message)} Nothing has changed yet.
          </Notice>
          <Checkbox label="I have another way to sign in" value={allowLockOut} onChange={setAllowLockOut} />
        </>
      )}
    </Dialog>
  );
}

export function AuthDialog(props: Closable<{ isEnabled: boolean }>): VNode {
  // Freeze the state at opening, so that a refresh cannot turn an "Enable" dialog into a "Disable" dialog or the
  // reverse.
  const [isEnabled] = useState(props.isEnabled);
  const verb = `${isEnabled ? "Disable" : "Enable"} authentication`;
  const change = { action: isEnabled ? "disable" : "enable" };
  return (
    <ChangeDialog title={`${verb}?`} verb={verb} change={change} isDanger onClose={props.onClose}>
      {isEnabled ? (
        <p>Every client that can connect will be able to read and change all keys, users and roles.</p>
      ) : (
        <>
          <p>
            Clients without a user will be refused. The user <code>root</code> must exist and have the role{" "}
            <code>root</code>.
          </p>
          <Notice tone="warn">
            etcd checks credentials only from then on. A wrong password locks out this console, and so does a
            certificate if the members lack <code>--client-cert-auth</code>.
          </Notice>
        </>
      )}
    </ChangeDialog>
  );
}

/** Returns a password, which is empty until its two input fields match, those fields, and whether either has text. */
function usePassword(): [password: string, fields: VNode, isDirty: boolean] {
  const [password, setPassword] = useState("");
  const [repeated, setRepeated] = useState("");
  const problem = !password.startsWith(repeated) && "The passwords differ.";
  const fields = (
    <>
      <Field label="Password" isPassword autofocus value={password} onChange={setPassword} />
      <Field label="Repeat password" isPassword value={repeated} problem={problem} onChange={setRepeated} />
    </>
  );
  return [password === repeated ? password : "", fields, password + repeated !== ""];
}

export function NewUserDialog({ onClose }: Closable): VNode {
  const [user, setUser] = useState("");
  const [hasNone, setHasNone] = useState(false);
  const [password, fields, isDirty] = usePassword();
  const isComplete = user !== "" && (hasNone || password !== "");
  const change = isComplete && { action: "addUser", user, password: hasNone ? undefined : password };
  return (
    <ChangeDialog title="New user" verb="Add user" isDirty={isDirty || user !== ""} change={change} onClose={onClose}>
      <Field label="Name" autofocus value={user} onChange={setUser} />
      <Checkbox label="No password: signs in with a client certificate" value={hasNone} onChange={setHasNone} />
      {!hasNone && fields}
    </ChangeDialog>
  );
}

export function PasswordDialog({ user, onClose }: Closable<{ user: string }>): VNode {
  const [password, fields, isDirty] = usePassword();
  const change = password !== "" && { action: "changePassword", user, password };
  return (
    <ChangeDialog
      title={`Password of ${nameText(user)}`}
      verb="Change password"
      isDirty={isDirty}
      change={change}
      onClose={onClose}
    >
      {fields}
    </ChangeDialog>
  );
}

export function GrantRoleDialog({ user, roles, onClose }: Closable<{ user: string; roles: readonly string[] }>): VNode {
  const [role, setRole] = useState("");
  const change = role !== "" && { action: "grantRole", user, role };
  return (
    <ChangeDialog title={`New role for ${nameText(user)}`} verb="Grant role" change={change} onClose={onClose}>
      <select aria-label="Role" autofocus value={role} onChange={(event) => setRole(event.currentTarget.value)}>
        <option value="">Choose a role</option>
        {roles.map((name) => (
          <option key={name} value={name}>
            {nameText(name)}
          </option>
        ))}
      </select>
      {role === "root" && <Notice tone="warn">This role may read and change all keys, users and roles.</Notice>}
    </ChangeDialog>
  );
}

export function NewRoleDialog({ onClose }: Closable): VNode {
  const [role, setRole] = useState("");
  return (
    <ChangeDialog
      title="New role"
      verb="Add role"
      isDirty={role !== ""}
      change={role !== "" && { action: "addRole", role }}
      onClose={onClose}
    >
      <Field label="Name" autofocus value={role} onChange={setRole} />
    </ChangeDialog>
  );
}

type Held = Access["roles"][number]["permissions"];

const ACCESS = { read: "Read", write: "Write", readwrite: "Read and write" };
const SCOPES = { prefix: "Prefix", key: "Key", range: "Range", all: "All keys" };

export function PermissionDialog({ role, held, onClose }: Closable<{ role: string; held: Held }>): VNode {
  const [access, setAccess] = useState<keyof typeof ACCESS>("read");
  const [scope, setScope] = useState<keyof typeof SCOPES>("prefix");
  const [start, setStart] = useState("");
  const [end, setEnd] = useState("");
  const from = scope === "all" ? "\0" : start;
  const to = { prefix: rawText(prefixRangeEnd(rawBytes(start))), key: "", range: end || "\0", all: "\0" }[scope];
  const change = from !== "" && { action: "grantPermission", role, access, from, to };
  return (
    <ChangeDialog
      title={`New permission for ${nameText(role)}`}
      verb="Grant permission"
      isDirty={start + end !== ""}
      change={change}
      onClose={onClose}
    >
      <Choice label="Access" options={ACCESS} value={access} onChange={setAccess} />
      <Choice label="Scope" options={SCOPES} value={scope} onChange={setScope} />
      {scope !== "all" && (
        <Field label={scope === "range" ? "From" : SCOPES[scope]} autofocus value={start} onChange={setStart} />
      )}
      {scope === "range" && <Field label="Up to, not including" placeholder="no end" value={end} onChange={setEnd} />}
      <p class="muted">It replaces any permission of this role for exactly the same keys.</p>
      {change && <Overlaps held={held} from={from} to={to} access={access} />}
    </ChangeDialog>
  );
}

/**
 * Warns of a role's other permissions that allow more than `access` on some keys of a range. Permissions add up, so
 * neither a grant nor a revocation takes that away.
 */
export function Overlaps({
  held,
  access,
  ...range
}: Record<"from" | "to", string> & { held: Held; access?: string }): VNode | null {
  const spanOf = ({ from, to }: typeof range): KeySpan => requestSpan({ key: rawBytes(from), rangeEnd: rawBytes(to) });
  const others = held.filter(
    (each) =>
      (each.from !== range.from || each.to !== range.to) &&
      access !== "readwrite" &&
      access !== each.access &&
      coveredParts(spanOf(range), [spanOf(each)]).length > 0,
  );
  if (others.length === 0) return null;
  return (
    <Notice tone="warn">
      The role keeps these permissions, which cover some of the same keys:{" "}
      <span class="mono whole">{others.map((each) => `${each.access} on ${each.keys}`).join("; ")}</span>
    </Notice>
  );
}
