/** Options of the audit log. */

export const AUDIT_OPTIONS = {
  auditLogPath: {
    name: "audit-log-path",
    kind: "string",
    default: "",
    help: "File that gets a JSON line for each write, administrative call and denied call (empty: no audit log).",
  },
  auditLogReads: {
    name: "audit-log-reads",
    kind: "bool",
    default: "false",
    needs: "audit-log-path",
    help: "Also record reads and watches.",
  },
  auditLogPrefixes: {
    name: "audit-log-prefixes",
    kind: "strings",
    default: "",
    needs: "audit-log-path",
    help: "Record calls on keys only under these comma-separated prefixes. Denied calls are always recorded.",
  },
  auditLogMaxBytes: {
    name: "audit-log-max-size",
    kind: "size",
    default: "100MiB",
    needs: "audit-log-path",
    help: "Size at which the audit log is rotated (0 never rotates).",
    check: (bytes: number): string | undefined =>
      bytes === 0 || bytes >= 4096 ? undefined : "must be 0 or at least 4KiB; give a unit, as in 100MiB",
  },
  auditLogMaxBackups: {
    name: "audit-log-max-backups",
    kind: "uint",
    default: "10",
    needs: "audit-log-path",
    help: "Rotated audit logs to keep (0 keeps all).",
  },
} as const;
