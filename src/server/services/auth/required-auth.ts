/**
 * --auth-root-password-file: a member enables authentication before it serves clients, with etcd's ordinary requests.
 *
 * The requests name no user, so once authentication is on, the state machine refuses those of slower members. Members
 * can therefore race or crash anywhere, and never change the password of a cluster that has authentication.
 */
import { utf8 } from "../../../base/bytes.ts";
import { EtcdError, type EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { RequestField } from "../../../core/apply/raft-request.ts";
import { sleep } from "../../../io/clock.ts";
import { readPasswordFile } from "../../../io/node/password-file.ts";
import * as rpc from "../../../proto/generated/rpc.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import type { Member } from "../../member/member.ts";
import { waitLog } from "../../member/wait-log.ts";
import { PASSWORD_BYTES_MAX, type PasswordHasher } from "./password-hasher.ts";

const ROOT = "root";
const RETRY_MS = 100;

/** Undefined without the flag. Throws BootstrapError. */
export function readRootPassword(path: string): string | undefined {
  if (path === "") return undefined;
  const refusal = (reason: string): Error => new BootstrapError(`--auth-root-password-file: ${reason}`);
  const [password] = readPasswordFile(path, refusal);
  if (utf8(password).length > PASSWORD_BYTES_MAX) throw refusal(`the password exceeds ${PASSWORD_BYTES_MAX} bytes`);
  return password;
}

/** Resolves once authentication is on. Rejects if the member stops first. */
export async function requireAuth(
  { member, passwords }: { readonly member: Member; readonly passwords: PasswordHasher },
  password: string,
): Promise<void> {
  // Its publication has gone through the log, so the state is current.
  await member.ready;
  if (member.state.auth.enabled) return;
  // Anybody may have created a root while the cluster was open, even one that cannot have a password.
  let hasOldRoot = member.state.auth.userRoles(ROOT) !== undefined;
  const hashedPassword = Buffer.from(await passwords.hash(password)).toString("base64");
  const logWait = waitLog(member, "waiting to enable authentication");
  while (!member.state.auth.enabled) {
    try {
      if (hasOldRoot)
        await propose(member, "AuthUserDelete", rpc.AuthUserDeleteRequest.encode({ name: ROOT }), "UserNotFound");
      hasOldRoot = false;
      await enable(member, hashedPassword);
      member.logger.info("created the user root and enabled authentication", { reason: "--auth-root-password-file" });
      if (password !== password.trim())
        member.logger.warn("root's password begins or ends with a space, as the first line of its file does");
      if (password.includes("\ufffd"))
        member.logger.warn(
          "root's password file is not UTF-8 or UTF-16, so only that file logs in, and no typed password",
        );
    } catch (error) {
      if (!(error instanceof EtcdError) || member.isStopping) throw error;
      logWait(error.message);
      await sleep(member.clock, RETRY_MS);
    }
  }
}

async function enable(member: Member, hashedPassword: string): Promise<void> {
  const user = { name: ROOT, hashedPassword };
  await propose(member, "AuthUserAdd", rpc.AuthUserAddRequest.encode(user), "UserAlreadyExist");
  await propose(member, "AuthUserChangePassword", rpc.AuthUserChangePasswordRequest.encode(user));
  await propose(member, "AuthRoleAdd", rpc.AuthRoleAddRequest.encode({ name: ROOT }), "RoleAlreadyExist");
  await propose(member, "AuthUserGrantRole", rpc.AuthUserGrantRoleRequest.encode({ user: ROOT, role: ROOT }));
  await propose(member, "AuthEnable", rpc.AuthEnableRequest.encode({}));
}

async function propose(
  { proposer }: Member,
  field: keyof typeof RequestField,
  request: Uint8Array,
  harmless?: EtcdErrorName,
): Promise<void> {
  try {
    await proposer.request(RequestField[field], request, {});
  } catch (error) {
    if (harmless === undefined || !(error instanceof EtcdError) || error.kind !== harmless) throw error;
  }
}
