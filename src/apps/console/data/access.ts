/** Leases, users and roles as the page shows them. */
import { equalBytes, idHex, prefixRangeEnd } from "../../../base/bytes.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import type { Permission } from "../../../client/admin/auth-client.ts";
import { requestSpan } from "../../inspect/source/key-span.ts";
import { undefinedOnError } from "../../inspect/source/scan.ts";
import type { Cancellable, Source } from "../../inspect/source/source.ts";
import { keyMatcher, nameText } from "../key-names.ts";
import type { Access, Capped, Lease, ParamsOf } from "../protocol.ts";
import { capped } from "./listings.ts";

/** The maximum number of leases listed. Each one costs a request. */
const LEASES_MAX = 100;
const LEASE_KEYS_MAX = 200;

export async function listLeases(
  source: Source,
  { query }: ParamsOf<"leases">,
  { signal }: Cancellable,
): Promise<Capped<Lease>> {
  // Ignore leading zeros in the query, because etcdctl pads lease IDs with them.
  const matches = keyMatcher(query.trim().replace(/^0+/, ""));
  const ids = (await source.leaseIds({ signal })).filter((id) => matches(idHex(id))).sort((a, b) => (a < b ? -1 : 1));
  const read = async (id: bigint): Promise<Lease> => {
    const lease = await undefinedOnError("PermissionDenied", source.lease(id, { signal }));
    if (lease === undefined) return { id: idHex(id), detail: undefined };
    const { grantedTtlSeconds, ttlSeconds } = lease;
    return {
      id: idHex(id),
      detail: { grantedTtlSeconds, ttlSeconds, keys: capped(lease.keys.map(rawText).sort(), LEASE_KEYS_MAX) },
    };
  };
  return { items: await Promise.all(ids.slice(0, LEASES_MAX).map(read)), total: ids.length };
}

export async function readAccess(source: Source, { signal }: Cancellable): Promise<Access> {
  const access = await source.access({ signal });
  const roles = access.roles.map(({ name, permissions }) => ({
    name,
    permissions: permissions.map((each) => ({
      access: each.access,
      keys: rangeText(each),
      from: rawText(each.keyBytes),
      to: rawText(each.rangeEndBytes),
    })),
  }));
  return { ...access, roles };
}

function rangeText({ keyBytes: key, rangeEndBytes: rangeEnd }: Permission): string {
  const from = nameText(rawText(key));
  if (rangeEnd.length === 0) return `key ${from}`;
  if (requestSpan({ key, rangeEnd }).to === undefined) return key.length <= 1 && !key[0] ? "all keys" : `from ${from}`;
  return equalBytes(rangeEnd, prefixRangeEnd(key)) ? `prefix ${from}` : `[${from}, ${nameText(rawText(rangeEnd))})`;
}
