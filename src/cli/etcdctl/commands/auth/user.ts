/** `etcdctl user *`. Source of behaviour: etcdctl/ctlv3/command/user_command.go. These calls have no deadline. */

import { firstWord, trimmedLine, withoutByteOrderMark } from "../../../../base/text/saved-password.ts";
import { AuthService } from "../../../../proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { badArgs, withSession } from "../../connection/session.ts";
import { askPassword, readPipedLine } from "../../terminal/stdin.ts";

export async function runUserAdd(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length !== 1) throw badArgs("user add command requires user name as its argument");
  const noPassword = flags.bool("no-password");
  const { name, password, warnings } = noPassword
    ? { name: args[0]!, password: "", warnings: [] }
    : await newUser(invocation);
  await withSession(invocation, async ({ connection, printer }) => {
    const reply = await connection.call(AuthService.userAdd, { name, password, options: { noPassword } }, undefined);
    printer.userAdd(name, reply);
    warn(warnings);
  });
}

/**
 * Returns the name and password for `user add`. The password comes from --new-user-password, from `name:password`, from
 * stdin or from a prompt.
 */
async function newUser({ args, flags }: Invocation): Promise<NewPassword & { name: string }> {
  const given = args[0]!;
  const fromFlag = flags.text("new-user-password");
  if (fromFlag !== "") return { name: given, password: fromFlag, warnings: [] };
  const colon = given.indexOf(":");
  if (colon < 0) return { name: given, ...(await readNewPassword(given, flags.bool("interactive"))) };
  if (colon === 0) throw badArgs("empty user name is not allowed");
  return { name: given.slice(0, colon), password: given.slice(colon + 1), warnings: [] };
}

function warn(warnings: readonly string[]): void {
  for (const warning of warnings) writeError(`Warning: ${warning}\n`);
}

export async function runUserDelete(invocation: Invocation): Promise<void> {
  const [name] = invocation.args;
  if (invocation.args.length !== 1) throw badArgs("user delete command requires user name as its argument");
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userDelete(name!, await connection.call(AuthService.userDelete, { name: name! }, undefined));
  });
}

export async function runUserGet(invocation: Invocation): Promise<void> {
  if (invocation.args.length !== 1) throw badArgs("user get command requires user name as its argument");
  const name = invocation.args[0]!;
  await withSession(invocation, async ({ connection, printer }) => {
    const reply = await connection.call(AuthService.userGet, { name }, undefined);
    if (!invocation.flags.bool("detail")) {
      printer.userGet(name, reply);
      return;
    }
    writeOut(`User: ${name}\n`);
    for (const role of reply.roles) {
      writeOut("\n");
      printer.roleGet(role, await connection.call(AuthService.roleGet, { role }, undefined));
    }
  });
}

export async function runUserList(invocation: Invocation): Promise<void> {
  if (invocation.args.length !== 0) throw badArgs("user list command requires no arguments");
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userList(await connection.call(AuthService.userList, {}, undefined));
  });
}

export async function runUserPasswd(invocation: Invocation): Promise<void> {
  if (invocation.args.length !== 1) throw badArgs("user passwd command requires user name as its argument");
  const name = invocation.args[0]!;
  const { password, warnings } = await readNewPassword(name, invocation.flags.bool("interactive"));
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userChangePassword(await connection.call(AuthService.userChangePassword, { name, password }, undefined));
    warn(warnings);
  });
}

export async function runUserGrantRole(invocation: Invocation): Promise<void> {
  const [user, role] = invocation.args;
  if (invocation.args.length !== 2)
    throw badArgs("user grant command requires user name and role name as its argument");
  const granted = { user: user!, role: role! };
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userGrantRole(granted, await connection.call(AuthService.userGrantRole, granted, undefined));
  });
}

export async function runUserRevokeRole(invocation: Invocation): Promise<void> {
  const [user, role] = invocation.args;
  if (invocation.args.length !== 2) throw badArgs("user revoke-role requires user name and role name as its argument");
  const revoked = { user: user!, role: role! };
  await withSession(invocation, async ({ connection, printer }) => {
    const request = { name: revoked.user, role: revoked.role };
    printer.userRevokeRole(revoked, await connection.call(AuthService.userRevokeRole, request, undefined));
  });
}

/**
 * A password that `user add` or `user passwd` read from stdin. It is exactly what etcd's etcdctl would store, with
 * warnings if that differs from what the user probably meant.
 */
interface NewPassword {
  readonly password: string;
  /** Warnings to print after the password is stored. They never contain the password. */
  readonly warnings: readonly string[];
}

const FIRST_WORD_WARNING =
  "only the first word of the line was stored as the password: --interactive=false stops at a space, as in etcd. " +
  "To store the whole line, type or pipe it twice to `etcdctl user passwd`, without that flag.";
const BOM_WARNING =
  "the input begins with a byte order mark, which was stored as part of the password, as in etcd. The same file " +
  "logs in, but the typed password does not. Save the file without the mark, and set it with `etcdctl user passwd`.";
const ENCODING_WARNING =
  "the input is not UTF-8, so U+FFFD was stored in place of some characters, as in etcd. The same file logs in, but " +
  "the typed password does not. Save the file as UTF-8, and set it with `etcdctl user passwd`.";
const EMPTY_WARNING = "the first line of the input is empty, so an empty password was stored.";

async function readNewPassword(name: string, isInteractive: boolean): Promise<NewPassword> {
  const line = isInteractive ? await askTwice(name) : readPipedLine()[0];
  const password = isInteractive ? line : firstWord(line);
  const warnings = [
    ...(password === "" ? [EMPTY_WARNING] : []),
    ...(password === trimmedLine(line) ? [] : [FIRST_WORD_WARNING]),
    ...(password === withoutByteOrderMark(password) ? [] : [BOM_WARNING]),
    ...(password.includes("\ufffd") ? [ENCODING_WARNING] : []),
  ];
  return { password, warnings };
}

async function askTwice(name: string): Promise<string> {
  const [first] = await askPassword(`Password of ${name}: `);
  if (first === "") throw badArgs("empty password");
  const [second] = await askPassword(`Type password of ${name} again for confirmation: `);
  // If both lines are piped from a file, only the first has the file's byte order mark.
  if (second !== first && second !== trimmedLine(withoutByteOrderMark(first)))
    throw badArgs("given passwords are different");
  if (second === "") throw badArgs("empty password");
  return second;
}
