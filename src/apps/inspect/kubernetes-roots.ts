/** Finds the prefixes under which Kubernetes API servers keep their objects. */
import { prefixRangeEnd } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { rawBytes, rawText } from "../../base/text/raw-text.ts";
import { DEFAULT_ROOTS, parseObjectKey } from "../kubernetes/object-key.ts";
import { BUILT_IN_TYPES } from "../kubernetes/resource-types.ts";
import { ALL_KEYS, coveredParts, gapsBetween, type KeySpan, prefixSpan } from "./source/key-span.ts";
import { type ScanOptions, scan, undefinedOnError } from "./source/scan.ts";
import type { ReadOptions, Source } from "./source/source.ts";

/**
 * A prefix is recognized by these two namespace keys. Every Kubernetes cluster has both, and they cannot be deleted.
 */
const KUBE_SYSTEM_KEY = "namespaces/kube-system";
const DEFAULT_NAMESPACE_KEY = "namespaces/default";
const DEFAULT_NAMESPACES = DEFAULT_ROOTS.map((root) => `${root}namespaces/`);
const SKIPPABLE_PATHS: ReadonlySet<string> = new Set(
  BUILT_IN_TYPES.map(({ path }) => `${path}/`).filter((path) => path !== "namespaces/"),
);
/** A new request costs more than reading a few keys, so the scan looks for a chance to skip only this often. */
const KEYS_BEFORE_SKIP = 1000;

/**
 * Returns the roots: the `--etcd-prefix` values of all API servers. All keys are scanned, except those of large
 * built-in resources, because several Kubernetes clusters may share one etcd. A nested root comes before the roots that
 * contain it. The default roots are included if one of them is in use, or if no other root is found.
 */
export async function kubernetesRoots(source: Source, options: ScanOptions = {}): Promise<readonly string[]> {
  const { spans, revision: newest } = await source.view(ALL_KEYS, options);
  const { revision = newest } = options;
  const found = new Set<string>();
  const confirmed = new Set<string>();
  for await (const key of possibleMarkers(source, spans, { ...options, revision }, found)) {
    if (key.endsWith(`/${KUBE_SYSTEM_KEY}`)) found.add(key.slice(0, -KUBE_SYSTEM_KEY.length));
    if (key.endsWith(`/${DEFAULT_NAMESPACE_KEY}`)) confirmed.add(key.slice(0, -DEFAULT_NAMESPACE_KEY.length));
    if (DEFAULT_NAMESPACES.some((prefix) => key.startsWith(prefix))) for (const root of DEFAULT_ROOTS) found.add(root);
  }
  const isNested = (root: string): boolean => [...found].some((outer) => outer !== root && root.startsWith(outer));
  // A nested root needs both namespace keys. One alone could be a ConfigMap `kube-system` in a namespace called
  // `namespaces`.
  const nested = [...found].filter((root) => isNested(root) && confirmed.has(root));
  const roots = [...nested.sort((a, b) => b.length - a.length), ...[...found].filter((root) => !isNested(root))];
  return roots.length > 0 ? roots : DEFAULT_ROOTS;
}

/** A source at one revision, by default its newest. */
export interface State {
  readonly source: Source;
  readonly revision?: number | undefined;
}

/** Returns the roots of several states. One whose revision was compacted counts as its source's newest. */
export async function rootsOfStates(states: readonly State[], options: ScanOptions): Promise<readonly string[]> {
  const found: (readonly string[])[] = [];
  for (const { source, revision } of states) {
    const read = (at: number | undefined): Promise<readonly string[]> =>
      kubernetesRoots(source, { ...options, revision: at });
    found.push((await undefinedOnError("Compacted", read(revision))) ?? (await read(undefined)));
  }
  return unitedRoots(found.flat());
}

/** A nested root comes before the roots that contain it. */
export function unitedRoots(roots: readonly string[]): string[] {
  const all = [...new Set(roots)];
  const depthOf = (root: string): number => all.filter((outer) => root.startsWith(outer)).length;
  return all.toSorted((a, b) => depthOf(b) - depthOf(a));
}

/** Returns those of the roots that have Namespaces. `hidesAny` is the result for one that the user may not read. */
export async function rootsInUse(
  source: Source,
  roots: readonly string[],
  { hidesAny = false, ...options }: ReadOptions & { readonly hidesAny?: boolean },
): Promise<string[]> {
  const used: string[] = [];
  for (const root of roots) {
    const count = await undefinedOnError("PermissionDenied", source.count(prefixSpan(`${root}namespaces/`), options));
    if (count === undefined ? hidesAny : count > 0) used.push(root);
  }
  return used;
}

/**
 * Returns the roots of the control planes, other than the known ones, that the source had in the period of its history
 * that ends at a revision.
 */
export async function formerRoots(source: Source, known: readonly string[], options: ScanOptions): Promise<string[]> {
  const found = new Set<string>();
  const { spans } = await source.view(ALL_KEYS, options);
  let oldest = 0;
  for (const gap of gapsBetween(known.map(prefixSpan)).flatMap((each) => coveredParts(each, spans))) {
    const { compactRevision } = await source.changes(gap, options, (change) => {
      const key = rawText(change.key);
      if (key.endsWith(`/${KUBE_SYSTEM_KEY}`)) found.add(key.slice(0, -KUBE_SYSTEM_KEY.length));
    });
    oldest = Math.max(oldest, compactRevision);
  }
  if (oldest > 1) {
    const earlier = await rootsOfStates([{ source, revision: oldest }], options);
    for (const root of await rootsInUse(source, earlier, { ...options, revision: oldest })) found.add(root);
  }
  return [...found].filter((root) => !known.includes(root));
}

/** Returns the roots, other than the known ones, of which these keys have both permanent Namespaces. */
export function rootsAmong(keys: readonly string[], known: readonly string[]): string[] {
  const rootsOf = (marker: string): Set<string> =>
    new Set(keys.filter((key) => key.endsWith(`/${marker}`)).map((key) => key.slice(0, -marker.length)));
  return [...rootsOf(KUBE_SYSTEM_KEY).intersection(rootsOf(DEFAULT_NAMESPACE_KEY)).difference(new Set(known))];
}

export function severalClusters(roots: readonly string[]): ToolError {
  return new ToolError(
    `several Kubernetes clusters are or were stored here; choose one with --kubernetes-prefix: ${roots.join(", ")}`,
  );
}

/** Yields the keys, but only the first ones of a built-in resource under a known root. `found` may grow meanwhile. */
async function* possibleMarkers(
  source: Source,
  spans: readonly KeySpan[],
  options: ScanOptions,
  found: ReadonlySet<string>,
): AsyncIterable<string> {
  let count = 0;
  for (let rest = spans; rest.length > 0;) {
    const unread = rest;
    rest = [];
    for await (const entry of scan(source, unread, { ...options, keysOnly: true })) {
      const key = rawText(entry.key);
      yield key;
      if (++count % KEYS_BEFORE_SKIP !== 0) continue;
      const parsed = parseObjectKey(key, [...DEFAULT_ROOTS, ...found]);
      if (parsed === undefined || !SKIPPABLE_PATHS.has(parsed.resourcePrefix.slice(parsed.root.length))) continue;
      rest = coveredParts({ from: prefixRangeEnd(rawBytes(parsed.resourcePrefix)) }, unread);
      break;
    }
  }
}
