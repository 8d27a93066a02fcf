/** `etcdctl user *`. Source of behaviour: etcdctl/ctlv3/command/user_command.go. */

import { etcdError } from "../../../../base/errors/etcd-error.ts";
import { AuthService } from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeOut } from "../../../print/output.ts";
import { ClientError } from "../../connection/client-error.ts";
import { Connection } from "../../connection/connection.ts";
import { badArgs, givenDeadline, withSession } from "../../connection/session.ts";
import { askPassword, readPipedPassword } from "../../terminal/stdin.ts";

export async function runUserAdd(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const noPassword = flags.bool("no-password");
  // DIVERGES: etcdctl drops the password (ADR 0071).
  if (noPassword && flags.text("new-user-password") !== "")
    throw badArgs("`--no-password` and `--new-user-password` cannot be set at the same time, choose one");
  const { name, password } = noPassword ? { name: args[0]!, password: "" } : await newUser(invocation);
  await withSession(invocation, async ({ connection, printer }) => {
    const reply = await connection.call(
      AuthService.userAdd,
      { name, password, options: { noPassword } },
      givenDeadline(invocation),
    );
    printer.userAdd(name, reply);
  });
}

/**
 * Returns the name and password for `user add`. The password comes from --new-user-password, from `name:password`, from
 * stdin or from a prompt.
 */
async function newUser({ args, flags }: Invocation): Promise<{ name: string; password: string }> {
  const given = args[0]!;
  const fromFlag = flags.text("new-user-password");
  if (fromFlag !== "") return { name: given, password: fromFlag };
  const colon = given.indexOf(":");
  if (colon < 0) return { name: given, password: await readNewPassword(given, flags.bool("interactive")) };
  if (colon === 0) throw badArgs("empty user name is not allowed");
  return { name: given.slice(0, colon), password: nonEmpty(given.slice(colon + 1)) };
}

export async function runUserDelete(invocation: Invocation): Promise<void> {
  const [name] = invocation.args;
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userDelete(
      name!,
      await connection.call(AuthService.userDelete, { name: name! }, givenDeadline(invocation)),
    );
  });
}

export async function runUserGet(invocation: Invocation): Promise<void> {
  const name = invocation.args[0]!;
  await withSession(invocation, async ({ connection, printer }) => {
    const reply = await connection.call(AuthService.userGet, { name }, givenDeadline(invocation));
    if (!invocation.flags.bool("detail")) {
      printer.userGet(name, reply);
      return;
    }
    writeOut(`User: ${name}\n`);
    for (const role of reply.roles) {
      writeOut("\n");
      printer.roleGet(role, await connection.call(AuthService.roleGet, { role }, givenDeadline(invocation)));
    }
  });
}

export async function runUserList(invocation: Invocation): Promise<void> {
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userList(await connection.call(AuthService.userList, {}, givenDeadline(invocation)));
  });
}

export async function runUserPasswd(invocation: Invocation): Promise<void> {
  const name = invocation.args[0]!;
  const password = await readNewPassword(name, invocation.flags.bool("interactive"));
  await withSession(invocation, async ({ connection, printer }) => {
    const reply = await connection.call(AuthService.userChangePassword, { name, password }, givenDeadline(invocation));
    await requirePasswordStored(connection, { name, password });
    printer.userChangePassword(reply);
  });
}

/**
 * For a user that was added with --no-password, the server reports success but stores no password. Only a login shows
 * that, and only while authentication is enabled. DIVERGES: etcdctl prints "Password updated" (ADR 0071).
 */
async function requirePasswordStored(
  { config, clock }: Connection,
  { name, password }: Record<"name" | "password", string>,
): Promise<void> {
  try {
    const login = { username: name, password, token: "", onNoResponse: (): void => undefined };
    (await Connection.open({ ...config, ...login }, clock)).close();
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (!error.message.includes(etcdError("AuthNoPasswordUser").message)) return;
    const hint =
      name === "root"
        ? "root needs none: its client certificate is its login. For a login with a password, add another user, and " +
          "grant it the role root."
        : "to give it a password, delete the user, add it again and grant its roles.";
    throw new CommandExit(ExitCode.Error, "no password was stored: the user was added with --no-password", hint);
  }
}

export async function runUserGrantRole(invocation: Invocation): Promise<void> {
  const [user, role] = invocation.args;
  const granted = { user: user!, role: role! };
  await withSession(invocation, async ({ connection, printer }) => {
    printer.userGrantRole(
      granted,
      await connection.call(AuthService.userGrantRole, granted, givenDeadline(invocation)),
    );
  });
}

export async function runUserRevokeRole(invocation: Invocation): Promise<void> {
  const [user, role] = invocation.args;
  const revoked = { user: user!, role: role! };
  await withSession(invocation, async ({ connection, printer }) => {
    const request = { name: revoked.user, role: revoked.role };
    printer.userRevokeRole(
      revoked,
      await connection.call(AuthService.userRevokeRole, request, givenDeadline(invocation)),
    );
  });
}

async function readNewPassword(name: string, isInteractive: boolean): Promise<string> {
  if (!isInteractive) return nonEmpty(readPipedPassword());
  const password = nonEmpty(await askPassword(`Password of ${name}: `));
  if (password !== (await askPassword(`Type password of ${name} again for confirmation: `)))
    throw badArgs("given passwords are different");
  return password;
}

/** DIVERGES: etcd's etcdctl checks this only at the prompt, so an unset variable creates a login for anybody. */
function nonEmpty(password: string): string {
  if (password === "") throw badArgs("empty password");
  return password;
}
