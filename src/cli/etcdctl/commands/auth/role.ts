/** `etcdctl role *`. Source of behaviour: etcdctl/ctlv3/command/role_command.go. */

import { prefixRangeEnd } from "../../../../base/bytes.ts";
import { type PermissionType, PermissionTypeInfo } from "../../../../base/proto/generated/auth.ts";
import { AuthService } from "../../../../base/proto/generated/rpc.ts";
import { rawBytes, rawText } from "../../../../base/text/raw-text.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { writeError } from "../../../print/output.ts";
import { starNote } from "../../arguments/operations.ts";
import { badArgs, givenDeadline, withSession } from "../../connection/session.ts";

export async function runRoleAdd(invocation: Invocation): Promise<void> {
  const name = invocation.args[0]!;
  await withSession(invocation, async ({ connection, printer }) => {
    printer.roleAdd(name, await connection.call(AuthService.roleAdd, { name }, givenDeadline(invocation)));
  });
}

export async function runRoleDelete(invocation: Invocation): Promise<void> {
  const role = invocation.args[0]!;
  await withSession(invocation, async ({ connection, printer }) => {
    printer.roleDelete(role, await connection.call(AuthService.roleDelete, { role }, givenDeadline(invocation)));
  });
}

export async function runRoleGet(invocation: Invocation): Promise<void> {
  const role = invocation.args[0]!;
  await withSession(invocation, async ({ connection, printer }) => {
    printer.roleGet(role, await connection.call(AuthService.roleGet, { role }, givenDeadline(invocation)));
  });
}

export async function runRoleList(invocation: Invocation): Promise<void> {
  await withSession(invocation, async ({ connection, printer }) => {
    printer.roleList(await connection.call(AuthService.roleList, {}, givenDeadline(invocation)));
  });
}

export async function runRoleGrantPermission(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const permType = PermissionTypeInfo.valueByName.get(args[1]!.toUpperCase());
  if (permType === undefined) throw badArgs(`invalid permission type: ${args[1]}`);
  const name = args[0]!;
  const { key, rangeEnd } = permissionRange(flags, args.slice(2));
  const perm = { permType: permType as PermissionType, key: rawBytes(key), rangeEnd };
  await withSession(invocation, async ({ connection, printer }) => {
    printer.roleGrantPermission(
      name,
      await connection.call(AuthService.roleGrantPermission, { name, perm }, givenDeadline(invocation)),
    );
  });
  // A warning, because keys such as the wildcard records of CoreDNS do contain a star.
  const note = starNote(key);
  if (note !== undefined) writeError(`Warning: ${note}\n`);
}

export async function runRoleRevokePermission(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const role = args[0]!;
  const { key, rangeEnd } = permissionRange(flags, args.slice(1));
  await withSession(invocation, async ({ connection, printer }) => {
    const request = { role, key: rawBytes(key), rangeEnd };
    const reply = await connection.call(AuthService.roleRevokePermission, request, givenDeadline(invocation));
    printer.roleRevokePermission({ role, key: args[1]!, rangeEnd: rawText(rangeEnd) }, reply);
  });
}

const EMPTY = new Uint8Array(0);
const OPEN_END = new Uint8Array(1);

/** Returns the key range of a permission. The empty key with --prefix or --from-key means all keys. */
function permissionRange(flags: FlagSet, args: readonly string[]): { key: string; rangeEnd: Uint8Array } {
  const key = args[0]!;
  const isPrefix = flags.bool("prefix");
  const isFromKey = flags.bool("from-key");
  const exclusive = "--from-key and --prefix flags are mutually exclusive";
  if (key === "") {
    // DIVERGES: etcdctl drops the end key, so with --prefix an unset variable grants every key (ADR 0071).
    if ((args[1] ?? "") !== "") throw badArgs("unexpected endkey argument with an empty key");
    if (isPrefix && isFromKey) throw badArgs(exclusive);
    return { key: "\0", rangeEnd: isPrefix || isFromKey ? OPEN_END : EMPTY };
  }
  if (args.length > 1) {
    if (isPrefix) throw badArgs("unexpected endkey argument with --prefix flag");
    if (isFromKey) throw badArgs("unexpected endkey argument with --from-key flag");
    return { key, rangeEnd: rawBytes(args[1]!) };
  }
  if (isPrefix && isFromKey) throw badArgs(exclusive);
  return { key, rangeEnd: isPrefix ? prefixRangeEnd(rawBytes(key)) : isFromKey ? OPEN_END : EMPTY };
}
