/** Options of continuous backup. */
import { parseArchiveUrl } from "../archive-url.ts";

export const BACKUP_OPTIONS = {
  backupUrl: {
    name: "backup-url",
    kind: "string",
    default: "",
    help: "Back up continuously to s3://bucket/prefix, azblob://container/prefix or a directory.\nGive all members the same URL.",
    check: (url: string): string | undefined => {
      const parsed = url === "" ? undefined : parseArchiveUrl(url);
      return parsed?.ok === false ? `is invalid: ${parsed.reason}` : undefined;
    },
  },
  backupRetentionMs: {
    name: "backup-retention",
    kind: "duration",
    default: "7d",
    needs: "backup-url",
    help: "How far back the backup can be restored (0 keeps everything).",
    check: (ms: number): string | undefined => (ms === 0 || ms >= 1000 ? undefined : "must be 0 or at least 1s"),
  },
  backupIntervalMs: {
    name: "backup-interval",
    kind: "duration",
    default: "1s",
    needs: "backup-url",
    help: "How often new writes are uploaded (100ms to 1m). A longer interval costs less, and a disaster loses more.",
    check: (ms: number): string | undefined => (ms >= 100 && ms <= 60_000 ? undefined : "must be between 100ms and 1m"),
  },
  backupMerge: {
    name: "backup-merge",
    kind: "bool",
    default: "true",
    needs: "backup-url",
    help: "Merge old log segments of the backup into larger objects.",
  },
  backupRecipients: {
    name: "backup-recipient",
    kind: "strings",
    default: "",
    needs: "backup-url",
    // Treated as secret, because a private key may be pasted here by mistake.
    secret: true,
    help: "Encrypt the backup to these comma-separated age public keys (age1...).",
    check: (keys: readonly string[]): string | undefined =>
      keys.every((key) => key.trim().startsWith("age1")) ? undefined : "must be age public keys (age1...)",
  },
  backupRefuseEmptyStart: {
    name: "backup-refuse-empty-start",
    kind: "bool",
    default: "true",
    needs: "backup-url",
    help: "A member without data starts no new, empty cluster if --backup-url holds a backup or cannot be read. Turn it off to start one on purpose.",
  },
  backupEnded: {
    name: "backup-ended",
    kind: "bool",
    default: "false",
    help: "Confirm that --backup-url was removed on purpose, which stops the alerts. One start with it is enough.",
    check: (isEnded: boolean, { backupUrl }: { readonly backupUrl: string }): string | undefined =>
      isEnded && backupUrl !== "" ? "cannot be combined with --backup-url" : undefined,
  },
  backupIdentityFile: {
    name: "backup-identity-file",
    kind: "string",
    default: "",
    needs: "backup-url",
    help: "File with the age private key. Needed for a first start or a repair from an encrypted backup.",
  },
} as const;
