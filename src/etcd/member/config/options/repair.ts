/** Options of automatic maintenance, and of members that join by themselves. */
import { parseUrls } from "../../../state/membership/member-urls.ts";

interface ClusterSettings {
  readonly initialClusterState: string;
  readonly autoBootstrap?: boolean;
  readonly backupUrl: string;
}

/** True if the initial cluster state is "auto", set either by the flag or by `autoBootstrap` in `startEtcd()`. */
function isAuto(settings: ClusterSettings): boolean {
  return settings.initialClusterState === "auto" || settings.autoBootstrap === true;
}

export const REPAIR_OPTIONS = {
  autoMaintenance: {
    name: "auto-maintenance",
    kind: "bool",
    default: "true",
    embeddedDefault: "false",
    help: "Defragment online, clear this member's quota alarm once there is room, compare compaction hashes,\nand repair damaged files.",
  },
  rescueCompaction: {
    name: "rescue-compaction",
    kind: "enum",
    values: ["kubernetes", "always", "never"],
    default: "kubernetes",
    help: "Whether --auto-maintenance drops history to end a quota alarm: 'always', 'never', or 'kubernetes'\n(only if kube-apiserver's compact_rev_key exists).",
  },
  rescueCompactionRetentionMs: {
    name: "rescue-compaction-retention",
    kind: "duration",
    default: "5m",
    help: "History that a rescue compaction keeps.",
    check: (ms: number): string | undefined => (ms >= 1000 ? undefined : "must be at least 1s"),
  },
  join: {
    name: "join",
    kind: "strings",
    default: "",
    help: "Client URLs of a running cluster. A member without data adds itself as a learner, catches up and becomes a voter.",
    check: (urls: readonly string[]): string | undefined => {
      if (urls.length === 0) return undefined;
      const parsed = parseUrls(urls);
      return parsed.ok ? undefined : `must be client URLs such as http://10.0.0.1:2379 (${parsed.reason})`;
    },
  },
  joinReplace: {
    name: "join-replace",
    kind: "bool",
    default: "false",
    needs: "join",
    help: "A member without data first removes the stopped member that has its name and peer URLs.",
  },
  joinCacert: {
    name: "join-cacert",
    kind: "string",
    default: "",
    help: "CA bundle that verifies the cluster's client URLs when joining (empty: --trusted-ca-file).",
  },
  joinCert: {
    name: "join-cert",
    kind: "string",
    default: "",
    help: "Client certificate for joining (empty: --client-cert-file, or else --cert-file).\nA standby uses those two only if it demands certificates of its own clients.",
  },
  joinKey: { name: "join-key", kind: "string", default: "", needs: "join-cert", help: "Private key of --join-cert." },
  joinInsecureSkipTlsVerify: {
    name: "join-insecure-skip-tls-verify",
    kind: "bool",
    default: "false",
    help: "Do not verify the cluster's certificates when joining, as a cluster with --auto-tls requires.",
  },
  joinUser: {
    name: "join-user",
    kind: "string",
    default: "",
    help: "User with the root role, for joining a cluster that has authentication enabled.",
    check: (user: string, settings: { readonly joinPasswordFile: string }): string | undefined =>
      user !== "" && settings.joinPasswordFile === "" ? "requires --join-password-file" : undefined,
  },
  joinPasswordFile: {
    name: "join-password-file",
    kind: "string",
    default: "",
    needs: "join-user",
    help: "File whose first line is the password of --join-user.",
  },
  joinIncarnation: {
    name: "join-incarnation",
    kind: "string",
    default: "",
    help: "Such as a pod's UID. Once it changes, a removed member with --join or\n--initial-cluster-state=auto sets its data aside and joins again.",
  },
  initialClusterSearchUrls: {
    name: "initial-cluster-search-urls",
    kind: "strings",
    default: "",
    help: "Further peer URLs at which --initial-cluster-state=auto looks for its cluster. They need not respond.",
    check: (urls: readonly string[]): string | undefined => {
      if (urls.length === 0) return undefined;
      const parsed = parseUrls(urls);
      return parsed.ok ? undefined : `must be peer URLs such as http://10.0.0.1:2380 (${parsed.reason})`;
    },
  },
  initialClusterFromSnapshot: {
    name: "initial-cluster-from-snapshot",
    kind: "string",
    default: "",
    help: "If all initial members are empty and there is no backup, restore this snapshot file, once.",
    check: (path: string, settings: ClusterSettings): string | undefined =>
      path !== "" && !isAuto(settings) ? "requires --initial-cluster-state=auto" : undefined,
  },
  initialClusterFromBackup: {
    name: "initial-cluster-from-backup",
    kind: "bool",
    default: "false",
    help: "With --initial-cluster-state=auto: if all initial members are empty, or the only member's WAL is damaged,\nrestore the newest state of --backup-url.",
    check: (isOn: boolean, settings: ClusterSettings): string | undefined =>
      isOn && (!isAuto(settings) || !settings.backupUrl)
        ? "requires --initial-cluster-state=auto and --backup-url"
        : undefined,
  },
} as const;
