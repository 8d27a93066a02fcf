/** Turns a selection (selection.ts) into the key ranges to read, and the tests for keys and values. It does no I/O. */
import { ExitCode } from "../../../base/errors/exit-code.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { isKubernetesObject, unreadableReason } from "../../kubernetes/decode.ts";
import { valueAt } from "../../kubernetes/document.ts";
import { type LabelSelector, parseLabelSelector } from "../../kubernetes/label-selector.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { qualifiedName, type ResourceType } from "../../kubernetes/resource-types.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { ALL_KEYS, coveredParts, gapsBetween, type KeySpan, keySpan, prefixSpan } from "../source/key-span.ts";
import type { Entry, SourceView } from "../source/source.ts";
import type { ObjectFilter } from "./selection.ts";

/** The result for an object whose labels cannot be read. The caller must report it. */
export interface Undecided {
  readonly reason: string;
}

export interface Scope {
  /** Sorted, disjoint ranges that contain all selected keys. They may contain others too. */
  readonly spans: readonly KeySpan[];
  /** One range around all spans. Replaying it is cheaper than replaying each span. */
  readonly bounds: KeySpan;
  /** The key prefixes of the Kubernetes API servers, if they were given or needed. */
  readonly roots: readonly string[] | undefined;
  /** True if the user has listed the kinds. */
  readonly namesKinds?: boolean;
  /** Tests the namespace, kind and name of a key from the spans or the bounds. */
  includes(key: Uint8Array | string): boolean;
  /**
   * Tests the labels of one object's versions. It is selected if any version matches the selector and none matches the
   * excluded selector, so that a change to a label neither hides an object nor exposes an excluded one.
   */
  matches(...versions: readonly (Entry | undefined)[]): boolean | Undecided;
}

/** Where the objects of one Kubernetes cluster are stored, and what the filter's kinds stand for. */
export interface Layout {
  readonly roots: readonly string[];
  /** The root with the cluster's Namespaces. */
  readonly root: string;
  /** All known types. Others may be stored too. */
  readonly types: readonly ResourceType[];
  /** Undefined if the filter names no kinds. */
  readonly kinds: readonly ResourceType[] | undefined;
  readonly excludedKinds: readonly ResourceType[];
}

/** The API server's own records, which are not objects. */
const INTERNAL_PATHS: readonly string[] = ["ranges", "masterleases", "peerserverleases"];

export function spanScope(span: KeySpan, roots?: readonly string[]): Scope {
  return { spans: [span], bounds: span, roots, includes: () => true, matches: () => true };
}

export function asScope(keys: KeySpan | Scope): Scope {
  return "spans" in keys ? keys : spanScope(keys);
}

/** Narrows a scope to what the user may read, given a view of its bounds. */
export function readablePart(scope: Scope, view: SourceView): Scope & { readonly isPartial: boolean } {
  const hidden = view.isPartial ? gapsBetween(view.spans) : [];
  return {
    ...scope,
    spans: scope.spans.flatMap((span) => coveredParts(span, view.spans)),
    isPartial: scope.spans.some((span) => coveredParts(span, hidden).length > 0),
  };
}

/** Throws ToolError for a filter that cannot match, whatever is stored. */
export function checkFilter(filter: ObjectFilter): void {
  for (const namespace of [...(filter.namespaces ?? []), ...(filter.excludedNamespaces ?? [])]) {
    if (!/^[a-z0-9*-]{1,63}$/.test(namespace))
      throw new ToolError(`${JSON.stringify(namespace)} is not the name of a namespace`, ExitCode.BadArgs);
  }
  for (const name of [...(filter.names ?? []), ...(filter.excludedNames ?? [])]) {
    if (!/^[^/]+$/.test(name))
      throw new ToolError(`${JSON.stringify(name)} is not the name of an object`, ExitCode.BadArgs);
  }
  labelTest(filter);
}

/** Throws ToolError. */
export function objectScope(filter: ObjectFilter, layout: Layout): Scope {
  const { roots, kinds } = layout;
  const namespaces = filter.namespaces?.includes("*") ? [] : (filter.namespaces ?? []);
  const outside = kinds?.find(({ isNamespaced, path }) => isNamespaced === false && path !== "namespaces");
  // kubectl ignores the namespace here, which would select far more than the user named.
  if (outside !== undefined && namespaces.length > 0)
    throw new ToolError(`${qualifiedName(outside)} are not in a namespace; select them without one`, ExitCode.BadArgs);
  const hasNamespace = nameTest(namespaces, filter.excludedNamespaces);
  const hasName = nameTest(filter.names, filter.excludedNames);
  const paths = kinds && new Set(kinds.map(({ path }) => path));
  const excludedPaths = new Set([...INTERNAL_PATHS, ...layout.excludedKinds.map(({ path }) => path)]);
  const ownRoots = rootsOfCluster(layout.root);
  const spans = spansOf({ ...filter, namespaces }, layout);
  return {
    spans,
    bounds: spans.length === 0 ? prefixSpan(layout.root) : { from: spans[0]!.from, to: spans.at(-1)!.to },
    roots,
    namesKinds: kinds !== undefined,
    includes(key) {
      const parsed = parseObjectKey(typeof key === "string" ? key : rawText(key), roots);
      if (parsed === undefined || !ownRoots.includes(parsed.root) || !hasName(parsed.name)) return false;
      const path = parsed.resourcePrefix.slice(parsed.root.length, -1);
      if (excludedPaths.has(path) || paths?.has(path) === false) return false;
      const namespace = path === "namespaces" ? (parsed.namespace ?? parsed.name) : parsed.namespace;
      return namespace === undefined ? namespaces.length === 0 : hasNamespace(namespace);
    },
    matches: labelTest(filter),
  };
}

function spansOf(filter: ObjectFilter, { root, types, kinds, excludedKinds }: Layout): KeySpan[] {
  const wanted = (kinds ?? types).filter(({ path }) => !excludedKinds.some((type) => type.path === path));
  const spans = wanted.flatMap((type) =>
    // OpenShift keeps some types that have no definition under its second root.
    (type.isNamespaced === undefined && kinds !== undefined ? rootsOfCluster(root) : [root]).flatMap((each) =>
      spansOfType(`${each}${type.path}/`, type, filter),
    ),
  );
  // Without kinds, types that nothing defines are selected too, such as those of a newer Kubernetes.
  if (kinds === undefined) {
    const gaps = gapsBetween(types.map(({ path }) => prefixSpan(`${root}${path}/`)));
    spans.push(...rootsOfCluster(root).flatMap((each) => coveredParts(prefixSpan(each), gaps)));
  }
  const merged: KeySpan[] = [];
  for (const span of coveredParts(ALL_KEYS, spans)) {
    const last = merged.at(-1);
    if (last !== undefined && rawText(last.to!) === rawText(span.from))
      merged[merged.length - 1] = { ...last, to: span.to };
    else merged.push(span);
  }
  return merged;
}

function spansOfType(prefix: string, type: ResourceType, { namespaces = [], names = [] }: ObjectFilter): KeySpan[] {
  const anyName = names.length > 0 ? names : ["*"];
  let patterns: readonly string[];
  if (namespaces.length === 0) patterns = type.isNamespaced === false ? anyName : ["*"];
  else if (type.path === "namespaces") patterns = namespaces;
  else if (type.isNamespaced === false) patterns = [];
  else patterns = namespaces.flatMap((namespace) => anyName.map((name) => `${namespace}/${name}`));
  return patterns.map((pattern) =>
    pattern.includes("*") ? prefixSpan(prefix + pattern.split("*", 1)[0]) : keySpan(rawBytes(prefix + pattern)),
  );
}

function nameTest(included: readonly string[] = [], excluded: readonly string[] = []): (name: string) => boolean {
  const [wanted, unwanted] = [included, excluded].map((patterns) => patterns.map((pattern) => pattern.split("*")));
  return (name) =>
    (included.length === 0 || wanted!.some((parts) => fits(name, parts))) &&
    !unwanted!.some((parts) => fits(name, parts));
}

/** True if the name consists of these parts with any text between them. */
function fits(name: string, parts: readonly string[]): boolean {
  if (parts.length === 1) return name === parts[0];
  let end = 0;
  for (const [i, part] of parts.entries()) {
    const start = i === 0 ? 0 : i === parts.length - 1 ? name.length - part.length : name.indexOf(part, end);
    if (start < end || !name.startsWith(part, start)) return false;
    end = start + part.length;
  }
  return true;
}

function labelTest({ labels, excludedLabels }: ObjectFilter): Scope["matches"] {
  const [wanted, unwanted] = [labels, excludedLabels].map((text) =>
    text === undefined ? undefined : parseLabelSelector(text),
  );
  if (wanted === undefined && unwanted === undefined) return () => true;
  return (...versions) => {
    const values = versions.flatMap((entry) => (entry?.version ? decodeStored(entry) : []));
    if (values.length === 0) return false;
    const some = (selector: LabelSelector): boolean =>
      values.some(({ object }) => isKubernetesObject(object) && selector(valueAt(object, "metadata", "labels")));
    if (unwanted !== undefined && some(unwanted)) return false;
    const isWanted = wanted === undefined || some(wanted);
    const unreadable = values.map(unreadableReason).find((reason) => reason !== undefined);
    if (unreadable === undefined || (isWanted && unwanted === undefined)) return isWanted;
    return { reason: `its labels cannot be read, as the value is ${unreadable}` };
  };
}
