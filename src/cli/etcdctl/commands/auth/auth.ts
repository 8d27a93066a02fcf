/** `etcdctl auth enable|disable|status`. */
import { AuthService } from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { writeOut } from "../../../print/output.ts";
import { isKind } from "../../connection/client-error.ts";
import { withSession } from "../../connection/session.ts";

/** If the user `root` lacks the role `root`, creates and grants that role first. */
export async function runAuthEnable(invocation: Invocation): Promise<void> {
  await withSession(invocation, async ({ connection, deadline }) => {
    try {
      await connection.call(AuthService.authEnable, {}, deadline);
    } catch (error) {
      if (!isKind(error, "RootRoleNotExist")) throw error;
      await connection.call(AuthService.roleAdd, { name: "root" }, deadline);
      await connection.call(AuthService.userGrantRole, { user: "root", role: "root" }, deadline);
      await connection.call(AuthService.authEnable, {}, deadline);
    }
    writeOut("Authentication Enabled\n");
  });
}

export async function runAuthDisable(invocation: Invocation): Promise<void> {
  await withSession(invocation, async ({ connection, deadline }) => {
    await connection.call(AuthService.authDisable, {}, deadline);
    writeOut("Authentication Disabled\n");
  });
}

export async function runAuthStatus(invocation: Invocation): Promise<void> {
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    printer.authStatus(await connection.call(AuthService.authStatus, {}, deadline));
  });
}
