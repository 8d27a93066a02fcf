/**
 * Label selectors, as `kubectl --selector` takes them. A selector is a comma-separated list of requirements, which must
 * all hold:
 *
 *   KEY    !KEY    KEY=VALUE    KEY==VALUE    KEY!=VALUE    KEY in (A,B)    KEY notin (A,B)    KEY>N    KEY<N
 *
 * Source of behaviour: k8s.io/apimachinery/pkg/labels.
 */
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { type Document, valueAt } from "./document.ts";

/** Tests an object's `metadata.labels`. */
export type LabelSelector = (labels: Document | undefined) => boolean;

const REQUIREMENT = /^(?:!\s*(\S+)|([^\s!=<>(]+)(?:\s*(==|!=|=|<|>)\s*(\S*)|\s+(in|notin)\s*\(([^()]*)\))?)$/;
const NAME = /^[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/;
const DNS_LABEL = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/;
const DOMAIN_LENGTH_MAX = 253;

/** Throws ToolError. Unlike kubectl it rejects an empty selector, which is usually an unset shell variable. */
export function parseLabelSelector(text: string): LabelSelector {
  const fail = (reason: string): never => {
    throw new ToolError(`invalid label selector ${JSON.stringify(text)}: ${reason}`, ExitCode.BadArgs);
  };
  // Split at the commas outside parentheses.
  const requirements = text.split(/,(?![^(]*\))/).map((part) => parseRequirement(part.trim(), fail));
  return (labels) => requirements.every((holds) => holds(labels));
}

function parseRequirement(text: string, fail: (reason: string) => never): LabelSelector {
  const [, absentKey, key = absentKey, comparison, operand, membership, list] = REQUIREMENT.exec(text) ?? [];
  if (key === undefined) return fail("expected KEY, !KEY, KEY=VALUE, KEY!=VALUE, KEY in (A,B) or KEY notin (A,B)");
  if (!isLabelKey(key)) fail(`${JSON.stringify(key)} is not a label's key`);
  const values = (operand ?? list)?.split(",").map((value) => value.trim());
  for (const value of values ?? [])
    if (value !== "" && !NAME.test(value)) fail(`${JSON.stringify(value)} is not a label's value`);
  if (comparison === "<" || comparison === ">") {
    const bound = integerOf(operand) ?? fail(`${comparison} needs an integer`);
    return (labels) => {
      const value = integerOf(valueAt(labels, key));
      return value !== undefined && (comparison === "<" ? value < bound : value > bound);
    };
  }
  const isNegated = absentKey !== undefined || comparison === "!=" || membership === "notin";
  return (labels) => {
    const value = valueAt(labels, key);
    return (typeof value === "string" && (values?.includes(value) ?? true)) !== isNegated;
  };
}

function isLabelKey(key: string): boolean {
  const slash = key.indexOf("/");
  if (slash < 0) return NAME.test(key);
  const domain = key.slice(0, slash).split(".");
  return slash <= DOMAIN_LENGTH_MAX && domain.every((part) => DNS_LABEL.test(part)) && NAME.test(key.slice(slash + 1));
}

function integerOf(value: Document | undefined): bigint | undefined {
  return typeof value === "string" && /^\d+$/.test(value) ? BigInt(value) : undefined;
}
