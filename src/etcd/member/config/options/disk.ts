/** Options of damage detection. */

export const DISK_OPTIONS = {
  scrubIntervalMs: {
    name: "scrub-interval",
    kind: "duration",
    default: "24h",
    help: "How often the database and the WAL are read from the disk and verified (0: never).",
    check: (ms: number): string | undefined => (ms === 0 || ms >= 1000 ? undefined : "must be 0 or at least 1s"),
  },
} as const;
