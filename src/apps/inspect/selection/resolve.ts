/**
 * Resolves a selection (selection.ts) against what is stored: finds the Kubernetes cluster's key prefix, and the types
 * that the selected kinds stand for.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { closestNames } from "../../../base/text/closest-names.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import {
  BUILT_IN_TYPES,
  customType,
  qualifiedName,
  type ResourceType,
  typesNamed,
} from "../../kubernetes/resource-types.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { rootsInUse, rootsOfStates, type State, severalClusters } from "../kubernetes-roots.ts";
import { type KeySpan, keySpan, prefixSpan } from "../source/key-span.ts";
import { type ScanOptions, scan, undefinedOnError } from "../source/scan.ts";
import type { EntriesOptions, Entry, Source } from "../source/source.ts";
import { checkFilter, objectScope, type Scope, spanScope } from "./scope.ts";
import type { ObjectFilter, Selection } from "./selection.ts";

export type { State };

export interface ResolveOptions extends Omit<ScanOptions, "revision"> {
  /** The key prefixes of the Kubernetes API servers, each with a trailing slash. Default: detected from the keys. */
  readonly roots?: readonly string[] | undefined;
}

/** `states` are those that the caller will read, starting with the source of the earlier values. Throws ToolError. */
export async function resolveSelection(
  selection: Selection,
  states: readonly State[],
  options: ResolveOptions = {},
): Promise<Scope> {
  if ("key" in selection) return spanScope(keySpan(selection.key), options.roots);
  if ("prefix" in selection) return spanScope(prefixSpan(selection.prefix), options.roots);
  const filter = selection.objects;
  checkFilter(filter);
  const read = { signal: options.signal, onProgress: options.onProgress };
  const roots = options.roots ?? (await rootsOfStates(states, read));
  const root = await rootWithNamespaces(states, roots, read);
  const types = await storedTypes(filter, { ...read, states, roots, root });
  const named = (kinds: readonly string[] = []): ResourceType[] => kinds.flatMap((kind) => typesOfKind(kind, types));
  const kinds = filter.kinds?.length && !filter.kinds.includes("*") ? named(filter.kinds) : undefined;
  return objectScope(filter, { roots, root, types, kinds, excludedKinds: named(filter.excludedKinds) });
}

/** Yields the entries whose keys the scope includes, in key order. It does not test labels. */
export async function* scanScope(
  source: Source,
  scope: Pick<Scope, "spans" | "includes">,
  options: ScanOptions & EntriesOptions,
): AsyncGenerator<Entry, undefined> {
  for await (const entry of scan(source, scope.spans, options)) if (scope.includes(entry.key)) yield entry;
  return undefined;
}

async function rootWithNamespaces(
  states: readonly State[],
  roots: readonly string[],
  { signal }: ScanOptions,
): Promise<string> {
  const used = new Set<string>();
  for (const { source, revision } of roots.length > 1 ? states : []) {
    const read = (at: number | undefined): Promise<string[]> => rootsInUse(source, roots, { signal, revision: at });
    for (const root of (await undefinedOnError("Compacted", read(revision))) ?? (await read(undefined))) used.add(root);
  }
  if (used.size > 1) throw severalClusters([...used]);
  return [...used][0] ?? roots[0]!;
}

interface Search extends Omit<ScanOptions, "revision"> {
  readonly states: readonly State[];
  readonly roots: readonly string[];
  readonly root: string;
}

/** Returns the built-in types, followed by as many others as the filter needs. The cheapest places are read first. */
async function storedTypes(filter: ObjectFilter, search: Search): Promise<ResourceType[]> {
  const { states, roots, root, signal } = search;
  const kinds = [...(filter.kinds ?? []), ...(filter.excludedKinds ?? [])].filter((kind) => kind !== "*");
  const custom = new Map<string, ResourceType>();
  const types = (): ResourceType[] => [...BUILT_IN_TYPES, ...custom.values()];
  const isComplete = (): boolean => kinds.every((kind) => candidatesOf(kind, types()).length > 0);
  const addKnown = (type: ResourceType): void => {
    if (type.isNamespaced !== undefined || !custom.has(type.path)) custom.set(type.path, type);
  };
  const prefix = `${root}apiextensions.k8s.io/customresourcedefinitions/`;
  const addDefinition = ({ key, value }: Entry): void =>
    addKnown(customType(rawText(key).slice(prefix.length), decodeStored({ key, value }).object));
  if (kinds.every((kind) => typesNamed(kind, BUILT_IN_TYPES).length > 0)) {
    // The names of the definitions are enough to skip the custom resources of other namespaces.
    if (!filter.kinds?.length) {
      const read = visitState(states[0]!, prefixSpan(prefix), { signal, keysOnly: true }, addDefinition);
      await undefinedOnError("PermissionDenied", read);
    }
    return types();
  }
  const older = await visitAll(states, prefixSpan(prefix), search, addDefinition);
  for (let next = older; next.length > 0 && !isComplete();)
    next = await visitAll(next, prefixSpan(prefix), search, addDefinition);
  if (isComplete()) return types();
  // An aggregated API server's types, and those of a newer Kubernetes, have no definition.
  const builtIn = new Set(BUILT_IN_TYPES.map(({ path }) => path));
  for (const each of roots) {
    await visitAll(states, prefixSpan(each), { ...search, keysOnly: true }, ({ key }) => {
      const parsed = parseObjectKey(rawText(key), roots);
      if (parsed !== undefined && !builtIn.has(parsed.resourcePrefix.slice(parsed.root.length, -1)))
        addKnown(customType(parsed.resource));
    });
  }
  return types();
}

/**
 * Visits the entries of the states and their sources' retained history, as far as the user may read them. Returns the
 * states from which a backup archive's history continues.
 */
async function visitAll(
  states: readonly State[],
  span: KeySpan,
  { signal, keysOnly }: EntriesOptions,
  visit: (entry: Entry) => void,
): Promise<State[]> {
  const older: State[] = [];
  for (const { source, revision } of states) {
    const view = await undefinedOnError("PermissionDenied", source.view(span, { signal }));
    for (const part of view?.spans ?? []) {
      // A cluster's later history counts too. An archive would have to replay for it.
      const end = source.kind === "archive" ? revision : undefined;
      const { compactRevision, earlierRevision } = await source.changes(part, { signal, revision: end }, visit);
      // What was written before the compaction has no change. If another compaction intervenes, read the newest state.
      const readAt = (at: number | undefined): Promise<true> =>
        visitState({ source, revision: at }, part, { signal, keysOnly }, visit);
      if (compactRevision > 0 && !(await undefinedOnError("Compacted", readAt(compactRevision)))) await readAt(end);
      if (earlierRevision !== undefined) older.push({ source, revision: earlierRevision });
    }
  }
  return older;
}

async function visitState(
  { source, revision }: State,
  span: KeySpan,
  options: EntriesOptions,
  visit: (entry: Entry) => void,
): Promise<true> {
  for await (const entry of source.entries(span, { ...options, revision })) visit(entry);
  return true;
}

/** A built-in type hides a custom one of the same name, as in kubectl. */
function namedTypes(kind: string, types: readonly ResourceType[]): ResourceType[] {
  const builtIn = typesNamed(kind, BUILT_IN_TYPES);
  return builtIn.length > 0 ? builtIn : typesNamed(kind, types);
}

function candidatesOf(kind: string, types: readonly ResourceType[]): ResourceType[] {
  const named = namedTypes(kind, types);
  return named.length > 0 ? named : types.filter(({ categories }) => categories.includes(kind.toLowerCase()));
}

function typesOfKind(kind: string, types: readonly ResourceType[]): ResourceType[] {
  const named = namedTypes(kind, types).map(qualifiedName);
  if (named.length > 1)
    throw new ToolError(`kind ${JSON.stringify(kind)} is ambiguous; write one of: ${named.join(", ")}`);
  const found = candidatesOf(kind, types);
  if (found.length > 0) return found;
  const [closest] = closestNames(
    kind.toLowerCase(),
    types.flatMap((type) => [...type.names, type.plural, qualifiedName(type)]),
  );
  throw new ToolError(
    `unknown kind ${JSON.stringify(kind)}: it is not built in, and no definition or object of it is stored`,
  ).withHint(
    closest === undefined ? "if it was deleted and compacted, give a backup with --from." : `did you mean ${closest}?`,
  );
}
