/**
 * The cause and the next step for errors whose text, which is etcd's, names neither. A hint only adds a line, so it
 * can go by the messages of the system, of TLS and of the server.
 */
import { terminalText } from "../../../base/text/terminal-text.ts";
import { connectionAdvice, peerPortNote } from "../../../net/transport/client/connection-advice.ts";

/** An endpoint that did not respond. */
export interface Silence {
  readonly endpoint: string;
  readonly reason: string;
  readonly usesTls: boolean;
}

type Rules = readonly (readonly [RegExp, string])[];

const CHECK_MEMBERS = "`etcdctl endpoint status -w table` with every member in --endpoints";
const NO_RESPONSE = `The cluster may have no quorum: run ${CHECK_MEMBERS}. For a slow request raise --command-timeout.`;

const ERROR_RULES: Rules = [
  [
    /database space exceeded: .* --prefix-quota of /,
    "delete keys under that prefix, which frees its quota at once, or raise --prefix-quota on every member.",
  ],
  [
    /database space exceeded: /,
    "the member refuses the resources that filled --quota-backend-bytes. `etcdctl doctor` names them and prints the fix.",
  ],
  [
    /database space exceeded/,
    "the database file has reached --quota-backend-bytes or filled its disk, and deleting keys does not shrink it. Run " +
      "`etcdctl compaction --physical REVISION` (`etcdctl endpoint status -w json` shows the revision), " +
      "`etcdctl defrag --cluster`, then `etcdctl alarm disarm`.",
  ],
  [/context deadline exceeded|etcdserver: request timed out/, `the member did not finish in time. ${NO_RESPONSE}`],
  [
    /etcdserver: (unhealthy cluster|re-configuration failed due to not enough started members)/,
    "the change could cost the quorum: a member is down, not started, or connected for less than 5 s. " +
      "Run `etcdctl endpoint health --cluster`, and remove a dead member first.",
  ],
  [
    /this member's disk is damaged|desc = there is no connection available$/,
    "the member refuses requests because its disk is damaged. Add other members to --endpoints, and run `etcdctl doctor`.",
  ],
  [
    /code = Unavailable desc = .*(EOF|connection|ECONNRESET)/,
    "the connection broke, so a write may or may not have been applied. Check the member's log and `etcdctl endpoint health`.",
  ],
];

/** `reason` is the text after `Error:`. Commands that list their failures by endpoint have none. */
export function failureHint(reason: string | undefined, silences: readonly Silence[]): string | undefined {
  const silence = silences.find((each) => each.reason.startsWith("connected")) ?? silences[0];
  const isForSilence = reason === undefined || /context deadline exceeded|^unhealthy cluster/.test(reason);
  return silence !== undefined && isForSilence ? connectionHint(silence) : match(ERROR_RULES, reason ?? "");
}

export function connectionHint({ endpoint, reason, usesTls }: Silence): string {
  const shown = terminalText(endpoint.replace(/\/\/[^/]*@/, "//")) || '""';
  if (!reason.startsWith("connected")) return `${shown} ${connectionAdvice({ endpoint, reason, usesTls })}`;
  return `${shown} accepted the connection but did not respond in time. ${NO_RESPONSE}${peerPortNote(endpoint)}`;
}

function match(rules: Rules, text: string): string | undefined {
  return rules.find(([pattern]) => pattern.test(text))?.[1];
}
