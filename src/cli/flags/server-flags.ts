/**
 * The flags of `etcd`: those from the table of server options (option-table.ts), plus flags that are not settings, such
 * as --version and obsolete flags that are ignored.
 */
import type { Option } from "../../etcd/member/config/options/option.ts";
import { OPTIONS } from "../../etcd/member/config/options/option-table.ts";

function unlisted(name: string, kind: Option["kind"]): Option {
  return { name, kind, default: "", help: "" };
}

export const SERVER_FLAGS: readonly Option[] = [
  ...OPTIONS,
  unlisted("config-file", "string"),
  unlisted("check-config", "bool"),
  unlisted("version", "bool"),
  ...[
    "cluster-active-size",
    "cluster-remove-delay",
    "cluster-sync-interval",
    "config",
    "force",
    "max-result-buffer",
    "max-retry-attempts",
    "peer-heartbeat-interval",
    "peer-election-timeout",
    "retry-interval",
    "snapshot",
    "v",
    "vv",
    "test.coverprofile",
    "test.outputdir",
  ].map((name) => unlisted(name, "ignored")),
];
