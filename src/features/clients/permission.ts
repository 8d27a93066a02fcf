/** Who may see a member's clients. */
import { throwRefusal } from "../../base/errors/etcd-error.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type AuthInfo, NO_AUTH_INFO } from "../../etcd/state/auth/auth-info.ts";

/** As the start and the end of a range, this selects all keys. */
const ALL_KEYS = new Uint8Array(1);

/** Throws the error of a range over all keys, unless the caller may read them. */
export function requireReaderOfAllKeys(member: Pick<Member, "state">, identity: AuthInfo | undefined): void {
  const { auth } = member.state;
  if (auth.enabled) throwRefusal(auth.access.refuseRange(identity ?? NO_AUTH_INFO, ALL_KEYS, ALL_KEYS));
}
