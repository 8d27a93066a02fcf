/** Options of a member that follows another cluster. */
import { parseUrls } from "../../../state/membership/member-urls.ts";

export const FOLLOW_OPTIONS = {
  follow: {
    name: "follow",
    kind: "strings",
    default: "",
    help: "Client URLs of another cluster, of which this member keeps a read-only copy. It logs in there with\n--join-cacert, --join-cert, --join-key, --join-user and --join-password-file.",
    check: (urls: readonly string[]): string | undefined => {
      // Reject credentials, because the URLs appear in the log, and in the error that every writer gets.
      if (urls.some((url) => url.includes("@")))
        return "takes no credentials in a URL: use --join-user and --join-password-file";
      const parsed = urls.length === 0 ? undefined : parseUrls(urls);
      return parsed?.ok === false ? `must be client URLs such as https://10.0.0.1:2379 (${parsed.reason})` : undefined;
    },
  },
  followCheckIntervalMs: {
    name: "follow-check-interval",
    kind: "duration",
    default: "1h",
    needs: "follow",
    help: "How often the copy's hash is compared with the source's. Each time, one member of the source reads its whole database.",
    check: (ms: number): string | undefined => (ms >= 1000 ? undefined : "must be at least 1s"),
  },
  followForgetProtection: {
    name: "follow-forget-protection",
    kind: "bool",
    default: "false",
    needs: "follow",
    help: "Serve the copy although the source was better protected than this standby is. For one start, if the source is gone.",
  },
} as const;
