/** The flags of `etcdutl backup verify`. Those for the cluster are etcdctl's. */
import type { FlagSpec } from "../cobra/flag-set.ts";
import { GLOBAL_FLAGS } from "../etcdctl/global-flags.ts";
import { MOMENT_FORMS } from "./archive-flags.ts";

const SHOWN = ["cacert", "cert", "key", "user"];

/** Any of these flags asks for a comparison. Their variables do not: a backup is also verified after a disaster. */
export const COMPARING_FLAGS: readonly string[] = [
  "endpoints",
  "discovery-srv",
  "password",
  "auth-jwt-token",
  ...SHOWN,
];

export const CLUSTER_FLAGS: readonly FlagSpec[] = [
  {
    name: "endpoints",
    kind: "stringSlice",
    default: "[]",
    usage: "Restore, compare the result with this cluster, and fail if the backup lacks its writes",
  },
  ...GLOBAL_FLAGS.filter(({ name }) => name !== "endpoints" && name !== "write-out").map((flag) => ({
    ...flag,
    hidden: !SHOWN.includes(flag.name),
  })),
];

export const VERIFY_FLAGS: readonly FlagSpec[] = [
  {
    name: "replay",
    kind: "bool",
    default: "false",
    usage: "Also replay the whole log in $TMPDIR, compare the results, and report the restored state",
  },
  {
    name: "at",
    aliases: ["to-time"],
    refusesSecondValue: true,
    kind: "string",
    default: "",
    usage: `Restore and report this time in place of the newest state: ${MOMENT_FORMS}`,
  },
  {
    name: "to-revision",
    aliases: ["rev"],
    refusesSecondValue: true,
    kind: "uint64",
    default: "0",
    usage: "Restore and report this revision in place of the newest state",
  },
  {
    name: "max-age",
    kind: "longDuration",
    default: "0s",
    usage: "Fail if the newest restorable state is older than this",
  },
  {
    name: "upload-wait",
    kind: "duration",
    default: "30s",
    usage: "With --endpoints, how long a write may take to reach the backup; keep it above --backup-interval",
  },
  ...CLUSTER_FLAGS,
];
