/** Decides whether a change of access would lock out the console's own user. */
import type { ParamsOf } from "../protocol.ts";

export interface OwnAccess {
  /** Undefined without credentials. */
  readonly name: string | undefined;
  /** False if a certificate names the user. */
  readonly usesPassword: boolean;
  /** Undefined if there is no such user. */
  readonly roles: readonly string[] | undefined;
}

/**
 * The warning, if one is due. Only the role root may change access, and it allows everything, so other roles and their
 * permissions do not matter. It also warns while authentication is off: the change takes effect when that is enabled.
 */
export function lockOutWarning({ action, user, role }: ParamsOf<"changeAccess">, own: OwnAccess): string | undefined {
  const who = `This console signs in as ${own.name}`;
  const isRoot = own.roles?.includes("root");
  if (action === "enable") {
    if (own.name === undefined) return "This console has no credentials. You will need etcdctl console --user.";
    if (own.roles === undefined) return `${who}, and there is no such user.`;
    return isRoot ? undefined : `${who}, who lacks the role root and could not undo this.`;
  }
  const isOwn = user !== undefined && user === own.name;
  if (isOwn && action === "deleteUser") return `${who}. You will have to restart it as another user.`;
  if (isOwn && action === "changePassword" && own.usesPassword)
    return `${who}. You will have to restart it with the new password.`;
  if (isRoot && role === "root" && (action === "deleteRole" || (isOwn && action === "revokeRole")))
    return `${who}, who could not undo this without the role root.`;
  return undefined;
}
