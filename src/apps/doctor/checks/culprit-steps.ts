/**
 * Remedy steps for the "culprit": a resource (key prefix) that filled the database, and whose writes the members
 * therefore reject (quota-guard.ts). A key group is a set of its keys with the same folder and name prefix
 * (key-groups.ts). Doctor cannot know which objects are unwanted, so every suggested command is read-only.
 */
import type { Step } from "../../../base/remedy/problem.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { type PrintedCommand, reading } from "../../../base/text/printed-command.ts";
import { hasRawBytes } from "../../../base/text/raw-text.ts";
import type { KeyGroup, ResourceContents } from "../key-groups.ts";
import { prefixArgument, type ResourceSpace } from "../resource-metrics.ts";
import type { Probe } from "../survey.ts";

export interface Culprit extends ResourceSpace {
  /** True if a member has seen the resource grow. If false, the resource is blamed for its size alone. */
  readonly hasGrown: boolean;
  readonly contents: Probe<ResourceContents> | undefined;
}

const GROUPS_SHOWN = 5;
/** A key group gets a listing command only if its size is at least this fraction of the largest group's size. */
const LISTED_SHARE_MIN = 0.25;
const HELM_RELEASE = "helm.sh/release.v1";

/** Returns evidence lines that describe the resource's largest key groups. */
export function groupEvidence({ name, contents }: Culprit): string[] {
  if (contents === undefined) return [];
  if (!contents.ok) return [`the keys of ${name} could not be read: ${contents.reason}`];
  const { groups, listedKeys, isPartial, unreadable } = contents.value;
  const lines = groups.slice(0, GROUPS_SHOWN).map((group) => {
    const names = group.prefix.slice(group.prefix.lastIndexOf("/") + 1);
    const { resource, namespace, secretType } = group.object ?? {};
    const parts =
      resource === undefined
        ? [`${group.keys === 1 ? "key" : "keys"} under ${group.prefix}`]
        : [resource, namespace && `in namespace ${namespace}`, names && `named ${names}*`];
    const type = secretType === undefined ? "" : `, type ${secretType}`;
    return `about ${humanBytes(group.bytes)}: ${group.keys} ${parts.filter(Boolean).join(" ")}${type}`;
  });
  if (unreadable !== undefined)
    lines.push(
      `the check of kinds and Secret types could not run for ${unreadable.values} of ${unreadable.sampled} sampled ` +
        `values; the first is ${unreadable.reason}`,
    );
  return isPartial ? [...lines, `these groups cover only the first ${listedKeys} keys of ${name}`] : lines;
}

export function culpritSteps(culprit: Culprit, etcdctl: readonly string[]): Step[] {
  const { name, liveBytes, historyBytes, hasGrown, contents } = culprit;
  if (!hasGrown)
    return [
      {
        text:
          `${name} is blamed for its size alone: no member has seen it grow, so it may not be the cause. ` +
          "Find the data that does not belong, stop its writer, and delete only that:",
        command: reading`${etcdctl} du`,
      },
    ];
  if (historyBytes > liveBytes)
    return [{ text: `If a client keeps rewriting ${name}, stop it. It holds mostly history: delete nothing.` }];
  const groups = contents?.ok === true ? contents.value.groups.slice(0, GROUPS_SHOWN) : [];
  const large = groups.filter(({ bytes }) => bytes >= LISTED_SHARE_MIN * groups[0]!.bytes);
  const listings = new Map(large.flatMap((group) => listingStep(group, etcdctl)).map((s) => [String(s.command), s]));
  return [
    {
      text: `Stop the client that fills ${name}. See where its keys are:`,
      command: reading`${etcdctl} du ${prefixArgument(name)}`,
    },
    ...listings.values(),
    { text: deletionText(large) },
  ];
}

function listingStep({ prefix, object }: KeyGroup, etcdctl: readonly string[]): Step[] {
  if (object !== undefined)
    return [
      { text: "List the objects, with kubectl set to the cluster that stores them:", command: kubectlGet(object) },
    ];
  if (hasRawBytes(prefix) || /^-|\p{Cc}/u.test(prefix)) return [];
  return [{ text: "List the keys:", command: reading`${etcdctl} get ${prefix} --prefix --keys-only` }];
}

function kubectlGet({ resource, namespace, secretType = "" }: NonNullable<KeyGroup["object"]>): PrintedCommand {
  const scope = namespace === undefined ? [] : [`--namespace=${namespace}`];
  const type = /^[\w./-]+$/.test(secretType) ? [`--field-selector=type=${secretType}`] : [];
  return reading`kubectl get ${resource} ${scope} ${type}`;
}

function deletionText(groups: readonly KeyGroup[]): string {
  if (!groups.some(({ object }) => object !== undefined))
    return "Delete only what you know to be unwanted. If Kubernetes stores it, delete it through the API server.";
  const helm = groups.some(({ object }) => object?.secretType === HELM_RELEASE)
    ? " These Secrets are Helm's history: keep the deployed and the newest revision of each release, and give " +
      "its upgrades a --history-max."
    : "";
  return (
    "The list may include objects that are in use. Delete only those that you know to be unwanted, by name, and " +
    `repeat a deletion that is refused. An object with finalizers stays until its controller removes them.${helm}`
  );
}
