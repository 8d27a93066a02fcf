/**
 * Implements --auth-root-password-file: before it serves clients, a member enables authentication by proposing etcd's
 * ordinary auth requests.
 *
 * The requests carry no user, so once authentication is on, the state machine rejects those from slower members.
 * Members can therefore race, or crash at any point, and still never change the password of a cluster that already has
 * authentication on.
 */
import { utf8 } from "../../../../base/bytes.ts";
import { EtcdError, type EtcdErrorName } from "../../../../base/errors/etcd-error.ts";
import { sleep } from "../../../../base/io/clock.ts";
import { readPasswordFile } from "../../../../base/io/node/password-file.ts";
import * as rpc from "../../../../base/proto/generated/rpc.ts";
import { BootstrapError } from "../../../disk/bootstrap-error.ts";
import type { Member } from "../../../member/member.ts";
import { waitLog } from "../../../member/wait-log.ts";
import { RequestField } from "../../../state/apply/raft-request.ts";
import { PASSWORD_BYTES_MAX, type PasswordHasher } from "./password-hasher.ts";

const ROOT = "root";
const RETRY_MS = 100;

/** Reads root's password from the file. Returns undefined if the flag is not set. Throws BootstrapError. */
export function readRootPassword(path: string): string | undefined {
  if (path === "") return undefined;
  const refusal = (reason: string): Error => new BootstrapError(`--auth-root-password-file: ${reason}`);
  const password = readPasswordFile(path, refusal);
  if (utf8(password).length > PASSWORD_BYTES_MAX) throw refusal(`the password exceeds ${PASSWORD_BYTES_MAX} bytes`);
  return password;
}

type AuthSetupHost = Pick<Member, "clock" | "isStopping" | "logger" | "proposer" | "ready" | "state">;

/** Resolves once authentication is on. Rejects if the member stops first. */
export async function requireAuth(
  { member, passwords }: { readonly member: AuthSetupHost; readonly passwords: PasswordHasher },
  password: string,
): Promise<void> {
  // A ready member has published its attributes through the Raft log, so its state is up to date.
  await member.ready;
  if (member.state.auth.enabled) return;
  // Any client could have created a root user while authentication was off, even a no-password user. Replace it.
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
    } catch (error) {
      if (!(error instanceof EtcdError) || member.isStopping) throw error;
      logWait(error.message);
      await sleep(member.clock, RETRY_MS);
    }
  }
}

async function enable(member: Pick<Member, "proposer">, hashedPassword: string): Promise<void> {
  const user = { name: ROOT, hashedPassword };
  await propose(member, "AuthUserAdd", rpc.AuthUserAddRequest.encode(user), "UserAlreadyExist");
  await propose(member, "AuthUserChangePassword", rpc.AuthUserChangePasswordRequest.encode(user));
  await propose(member, "AuthRoleAdd", rpc.AuthRoleAddRequest.encode({ name: ROOT }), "RoleAlreadyExist");
  await propose(member, "AuthUserGrantRole", rpc.AuthUserGrantRoleRequest.encode({ user: ROOT, role: ROOT }));
  await propose(member, "AuthEnable", rpc.AuthEnableRequest.encode({}));
}

async function propose(
  { proposer }: Pick<Member, "proposer">,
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
