/** Decides whether a change to users, roles or authentication would lock out the console's own user. */
import { nameText } from "../key-names.ts";
import type { ParamsOf } from "../protocol.ts";

export interface OwnAccess {
  /** The console's user name. Undefined if the console has no credentials. */
  readonly name: string | undefined;
  /** True if the console logs in with a password, false if a client certificate identifies the user. */
  readonly usesPassword: boolean;
  /** The user's roles. Undefined if the user does not exist. */
  readonly roles: readonly string[] | undefined;
}

/**
 * Returns a warning if the change would lock out the console. Only the root role may change access, and it permits
 * everything, so other roles and their permissions do not matter. It also warns while authentication is off, because
 * the change takes effect once authentication is enabled.
 */
export function lockOutWarning({ action, user, role }: ParamsOf<"changeAccess">, own: OwnAccess): string | undefined {
  const who = `This console signs in as ${nameText(own.name ?? "")}`;
  const isRoot = own.roles?.includes("root");
  if (action === "enable") {
    if (own.name === undefined) return "This console has no credentials. You will need etcdctl console --user.";
    if (own.roles === undefined) return `${who}, and there is no such user.`;
    return isRoot ? undefined : `${who}, who lacks the role root and could not undo this.`;
  }
  const isOwn = user !== undefined && user === own.name;
  if (isOwn && action === "deleteUser") return `${who}. You will have to run etcdctl console as another user.`;
  if (isOwn && action === "changePassword" && own.usesPassword)
    return `${who}. You will have to run etcdctl console with the new password.`;
  if (isRoot && role === "root" && (action === "deleteRole" || (isOwn && action === "revokeRole")))
    return `${who}, who could not undo this without the role root.`;
  return undefined;
}
