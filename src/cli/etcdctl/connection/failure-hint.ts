/**
 * Adds a likely cause and a next step to errors whose etcd message gives neither. A hint only adds a line of output, so
 * it is safe to choose it by matching the text of system, TLS and server errors.
 */

import { inlineCommand, reading } from "../../../base/text/printed-command.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { bareEndpoint } from "../../../base/text/url-list.ts";
import { type ConnectionFailure, connectionAdvice, peerPortNote } from "../../../wire/client/connection-advice.ts";
import { type ClientLimits, limitHint } from "./limit-hints.ts";
import { refusalHint } from "./refusal-hints.ts";

/** An endpoint that did not respond. */
export type Silence = ConnectionFailure;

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
    "the database may have reached --quota-backend-bytes, or a member's disk may be full. `etcdctl doctor` looks for the cause and prints the fix.",
  ],
  [
    /context deadline exceeded|etcdserver: request timed out(?!, leader transfer)/,
    `the member did not finish in time. ${NO_RESPONSE}`,
  ],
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
    /too_many_pings/,
    "the member closed the connection for too frequent pings. Raise --keepalive-time above its --grpc-keepalive-min-time.",
  ],
  [
    /keepalive ping failed/,
    "the member did not respond to a ping within --keepalive-timeout, so a write may or may not have been applied. It may be frozen or cut off.",
  ],
  [
    /code = Unavailable desc = .*(EOF|connection|ECONNRESET)/,
    "the connection broke, so a write may or may not have been applied. Check the member's log and `etcdctl endpoint health`.",
  ],
];

/**
 * Returns the unresponsive endpoint to report, if the command failed for lack of a response. `reason` is as for
 * {@link errorHint}.
 */
export function blamedSilence(reason: string | undefined, silences: readonly Silence[]): Silence | undefined {
  if (reason !== undefined && !/context deadline exceeded|^unhealthy cluster/.test(reason)) return undefined;
  return silences.find((each) => each.reason.startsWith("connected")) ?? silences[0];
}

/**
 * Returns the hint for an error. `reason` is the text after `Error:`, which commands that list failures per endpoint do
 * not have. `etcdctl` is the program name with the user's connection flags, so that a suggested `doctor` command
 * examines the same cluster.
 */
export function errorHint(reason: string, limits: ClientLimits, etcdctl?: readonly string[]): string | undefined {
  if (/unexpected (HTTP status code|content-type)/.test(reason))
    return `the endpoint ${connectionAdvice({ endpoint: "", reason, usesTls: false })}`;
  const hint = limitHint(reason, limits) ?? match(ERROR_RULES, reason) ?? refusalHint(reason);
  if (etcdctl === undefined) return hint;
  return hint?.replace("`etcdctl doctor`", () => inlineCommand(reading`${etcdctl} doctor`));
}

export function connectionHint(silence: Silence): string {
  const { endpoint, reason } = silence;
  const shown = terminalText(bareEndpoint(endpoint)) || '""';
  if (!reason.startsWith("connected")) return `${shown} ${connectionAdvice(silence)}`;
  return `${shown} accepted the connection but did not respond in time. ${NO_RESPONSE}${peerPortNote(endpoint)}`;
}

function match(rules: Rules, text: string): string | undefined {
  return rules.find(([pattern]) => pattern.test(text))?.[1];
}
