/**
 * The keys under which the API server stores objects:
 *
 *   ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME
 *
 * Only custom resources and API extensions have a group, and a group always contains a dot.
 */

/** The parts of an object's key. */
export interface ObjectKey {
  /** The API server's `--etcd-prefix`, with a trailing slash. */
  readonly root: string;
  /** The prefix of all keys of this resource. */
  readonly resourcePrefix: string;
  /** The resource name as kubectl accepts it: `nodes`, `certificates.cert-manager.io`. */
  readonly resource: string;
  /** The object's namespace. Undefined for a cluster-scoped object. */
  readonly namespace: string | undefined;
  readonly name: string;
}

const OPENSHIFT_ROOTS: readonly string[] = ["/kubernetes.io/", "/openshift.io/"];
/** The default key prefixes (`--etcd-prefix`) of Kubernetes and OpenShift. */
export const DEFAULT_ROOTS: readonly string[] = ["/registry/", ...OPENSHIFT_ROOTS];

const IRREGULAR_PATHS: ReadonlyMap<string, string> = new Map([
  ["minions", "nodes"],
  ["controllers", "replicationcontrollers"],
  ["services/specs", "services"],
  ["services/endpoints", "endpoints"],
  ["ingress", "ingresses"],
]);

/** Returns the path under which a built-in resource is stored, which is usually its name. */
export function storagePathOf(resource: string): string {
  return [...IRREGULAR_PATHS].find(([, name]) => name === resource)?.[0] ?? resource;
}

/**
 * Parses the key of a Kubernetes object, or returns undefined for any other key. `roots` are the API servers' key
 * prefixes, each with a trailing slash.
 */
export function parseObjectKey(key: string, roots: readonly string[] = DEFAULT_ROOTS): ObjectKey | undefined {
  const root = roots.find((each) => key.startsWith(each));
  if (root === undefined) return undefined;
  const parts = key.slice(root.length).split("/");
  const isLong = parts[0]!.includes(".") || IRREGULAR_PATHS.has(`${parts[0]}/${parts[1]}`);
  const resourceParts = parts.splice(0, isLong ? 2 : 1);
  if (parts.length === 0 || parts.length > 2) return undefined;
  const path = resourceParts.join("/");
  return {
    root,
    resourcePrefix: `${root}${path}/`,
    resource: IRREGULAR_PATHS.get(path) ?? resourceParts.reverse().join("."),
    namespace: parts.at(-2),
    name: parts.at(-1)!,
  };
}

/**
 * Returns all key prefixes of the Kubernetes cluster that uses `root`; OpenShift has two. The first one contains the
 * namespaces.
 */
export function rootsOfCluster(root: string): readonly string[] {
  return OPENSHIFT_ROOTS.includes(root) ? OPENSHIFT_ROOTS : [root];
}
