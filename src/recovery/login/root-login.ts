/**
 * Works out from the cluster's users how a member can authenticate with the root role, so that a logged hint never asks
 * for a password that does not exist.
 */

import { changing, inlineCommand } from "../../base/text/printed-command.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Member } from "../../etcd/member/member.ts";
import { commonName } from "../../wire/format/subject-name.ts";
import { readCertificates } from "../../wire/tls/shared-authority.ts";
import { readTlsFile } from "../../wire/tls/watched-files.ts";
import { etcdctlWords, joinTlsFiles } from "./printed-commands.ts";

/** How a joining member can authenticate with the root role. */
export interface RootLogin {
  /**
   * - `password`: root has a password.
   * - `certificate`: root has no password, and client certificates identify users.
   * - `certificate-alone`: like `certificate`, but --join-user is set and would be used instead of the certificate.
   * - `other-user`: root can log in with neither a password nor a certificate.
   */
  readonly method: "password" | "certificate" | "certificate-alone" | "other-user";
  /**
   * The common name in the member's certificate, if creating a user of that name with the root role would let the
   * member join. Otherwise empty.
   */
  readonly newUser: string;
}

type AuthenticatingMember = Pick<Member, "config" | "state">;

const ROOT = "root";
const ROOT_FILES = { joinCert: "ROOT_CERT_FILE", joinKey: "ROOT_KEY_FILE" };

/** Returns the way to authenticate as root. Undefined if authentication is disabled. */
export function rootLogin(member: AuthenticatingMember): RootLogin | undefined {
  const { config, state } = member;
  if (!state.auth.enabled) return undefined;
  if (state.auth.credential(ROOT).ok) return { method: "password", newUser: "" };
  // A certificate identifies a user only with --client-cert-auth.
  if (!config.clientTls.clientCertAuth) return { method: "other-user", newUser: "" };
  // A login with --join-user takes precedence over the certificate, so that flag must be removed.
  if (config.joinUser !== "") return { method: "certificate-alone", newUser: "" };
  // Suggest creating a user only if none has this name. An existing user may belong to an application.
  const name = certificateName(config);
  return { method: "certificate", newUser: state.auth.userRoles(name) === undefined ? name : "" };
}

/** Returns the TLS settings and the login option that give a suggested etcdctl command the root role. */
export function asAdministrator(member: AuthenticatingMember): { config: MemberConfig; needsLogin: boolean } {
  const { config, state } = member;
  const method = rootLogin(member)?.method;
  if (method?.startsWith("certificate") !== true || state.auth.credential(config.joinUser).ok)
    return { config, needsLogin: method !== undefined };
  const isRoot = state.auth.hasRole(certificateName(config), ROOT);
  return { config: isRoot ? config : { ...config, ...ROOT_FILES }, needsLogin: false };
}

/** Returns the hint to log when `endpoint` rejects this member's join credentials. */
export function credentialsHint(member: AuthenticatingMember, endpoint: string): string {
  const { method = "password", newUser = "" } = rootLogin(member) ?? {};
  if (method === "password")
    return "correct the join credentials, such as with --join-user=root --join-password-file=PASSWORD_FILE";
  if (method === "other-user")
    return "root has no password: give a user with the root role by --join-user=USER --join-password-file=PASSWORD_FILE";
  const removal = method === "certificate" ? "" : "remove --join-user and --join-password-file, and ";
  const restart = `root has no password: ${removal}restart with --join-cert=ROOT_CERT_FILE --join-key=ROOT_KEY_FILE`;
  if (newUser === "") return restart;
  const etcdctl = etcdctlWords({ ...member.config, ...ROOT_FILES }, { endpoint, needsLogin: false });
  const add = inlineCommand(changing`${etcdctl} user add ${newUser} --no-password`);
  const grant = inlineCommand(changing`${etcdctl} user grant-role ${newUser} root`);
  return `${restart}. Or, if only members have certificates for ${JSON.stringify(newUser)}, run ${add} and ${grant}`;
}

/** Returns the common name of the member's join certificate, or "" if it has no certificate. */
function certificateName(config: MemberConfig): string {
  const [leaf] = readCertificates(joinTlsFiles(config).cert, readTlsFile);
  return leaf === undefined ? "" : commonName(leaf.raw);
}
