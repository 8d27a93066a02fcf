/**
 * The options that only etcd-ts has. Each feature declares its options in one file, which must be added to both lists
 * below.
 */

import { AUDIT_OPTIONS } from "./audit.ts";
import { AUTH_OPTIONS } from "./auth.ts";
import { BACKUP_OPTIONS } from "./backup.ts";
import { CERTIFICATE_OPTIONS } from "./certificates.ts";
import { DISK_OPTIONS } from "./disk.ts";
import { FOLLOW_OPTIONS } from "./follow.ts";
import type { Options, SettingsOf } from "./option.ts";
import { QUOTA_OPTIONS } from "./quota.ts";
import { REPAIR_OPTIONS } from "./repair.ts";

/** The options by the title of their group in `--help`. */
export const OWN_GROUPS: Readonly<Record<string, Options>> = {
  "Audit log": AUDIT_OPTIONS,
  "Required authentication": AUTH_OPTIONS,
  "Continuous backup": BACKUP_OPTIONS,
  "Following another cluster": FOLLOW_OPTIONS,
  "Certificate verification": CERTIFICATE_OPTIONS,
  "Damage detection": DISK_OPTIONS,
  "Self-repair": REPAIR_OPTIONS,
  Quotas: QUOTA_OPTIONS,
};

/** The settings that etcd-ts adds to etcd's. */
export type OwnSettings = SettingsOf<
  typeof AUDIT_OPTIONS &
    typeof AUTH_OPTIONS &
    typeof BACKUP_OPTIONS &
    typeof CERTIFICATE_OPTIONS &
    typeof DISK_OPTIONS &
    typeof FOLLOW_OPTIONS &
    typeof REPAIR_OPTIONS &
    typeof QUOTA_OPTIONS
>;
