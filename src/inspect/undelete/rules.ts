/**
 * Decides which deleted keys may be restored, and in which order. There is no I/O: the cluster's state is passed in. A
 * candidate is a key that is being considered for restoring.
 */
import { containersOf, encryptionId, type Owner, type StoredObject, skipReason } from "./stored-object.ts";

/** The parts of the live cluster that the decisions depend on. */
export interface LiveState {
  /** The live namespaces, CustomResourceDefinitions and possible owners of the candidates, by key. */
  readonly objects: ReadonlyMap<string, StoredObject>;
  readonly services: readonly StoredObject[];
  /** The encryption keys that live values use, as returned by `encryptionId()`. */
  readonly encryptions: ReadonlySet<string>;
  /** For a revert: the candidates that must not overwrite their live version, each with the reason. */
  readonly vetoes?: ReadonlyMap<StoredObject, string>;
  /** For a revert: the live version that each candidate would overwrite. */
  readonly replaced?: ReadonlyMap<StoredObject, StoredObject | undefined>;
}

export interface Verdict {
  /** `skip` means that the key does not need restoring. `refuse` means that restoring it is unsafe. */
  readonly action: "restore" | "skip" | "refuse";
  /** Why the key is skipped or refused. For `restore`, lists any checks that could not run. */
  readonly reason?: string;
}

export interface PlanItem extends Verdict {
  readonly object: StoredObject;
  /** True if a live Service holds this Service's cluster IP or one of its node ports. */
  readonly hasTakenAllocation: boolean;
}

/**
 * The order in which resources are written. An object's owners are always written before it. Unlisted resources, such
 * as workloads, come last.
 */
const WRITE_ORDER: readonly string[] = [
  "customresourcedefinitions.apiextensions.k8s.io",
  "namespaces",
  "resourcequotas",
  "limitranges",
  "networkpolicies",
  "serviceaccounts",
  "secrets",
  "configmaps",
  "clusterroles",
  "roles",
  "clusterrolebindings",
  "rolebindings",
  "storageclasses",
  "persistentvolumes",
  "persistentvolumeclaims",
  "services",
];
const OWNER_DEPTH_MAX = 100;
const UNKNOWN_CLUSTER: LiveState = { objects: new Map(), services: [], encryptions: new Set() };
export const ADMISSION_WARNING = "writing to etcd keeps the objects' UIDs but bypasses admission control";

export const ALLOCATION_WARNING: string =
  "the Services' node ports and cluster IPs are not reserved until the API server's next repair, within 3 minutes; " +
  "create no Service until then, or it may get the same ones";

const refuse = (reason: string): Verdict => ({ action: "refuse", reason });

/**
 * Returns one plan item for each absent key, in write order. Without `live`, only the checks on the value itself run.
 */
export function decide(
  absent: readonly StoredObject[],
  live: LiveState | undefined,
  sourceDamage?: string,
): PlanItem[] {
  const checker = new RestoreChecker(absent, live ?? UNKNOWN_CLUSTER);
  for (const object of absent.toSorted((a, b) => writeRank(a) - writeRank(b))) checker.verdict(object);
  return Array.from(checker.items.values(), (item) =>
    sourceDamage !== undefined && item.action === "restore" ? { ...item, ...refuse(sourceDamage) } : item,
  );
}

function writeRank({ path }: StoredObject): number {
  const rank = WRITE_ORDER.indexOf(path?.resource ?? "");
  return rank < 0 ? WRITE_ORDER.length : rank;
}

class RestoreChecker {
  /**
   * The decided items. An object is decided after all its dependencies, so the insertion order is also the write order.
   */
  readonly items = new Map<StoredObject, PlanItem>();
  readonly #live: LiveState;
  readonly #byKey: ReadonlyMap<string, StoredObject>;
  readonly #byUid: ReadonlyMap<string, StoredObject>;
  readonly #liveByUid: ReadonlyMap<string, StoredObject>;
  readonly #holders: ReadonlyMap<string, StoredObject>;
  /** The live and absent objects whose UID cannot be read, by object name. */
  readonly #unreadableByName = new Map<string, StoredObject[]>();
  readonly #undecided = new Set<StoredObject>();

  constructor(absent: readonly StoredObject[], live: LiveState) {
    const byUid = (objects: readonly StoredObject[]): Map<string, StoredObject> =>
      new Map(objects.filter(({ uid }) => uid !== "").map((object) => [object.uid, object]));
    this.#live = live;
    this.#byKey = new Map(absent.map((object) => [object.key, object]));
    this.#byUid = byUid(absent);
    this.#liveByUid = byUid([...live.objects.values()]);
    this.#holders = new Map(live.services.flatMap((service) => service.allocations.map((each) => [each, service])));
    for (const object of [...live.objects.values(), ...absent]) {
      if (object.path === undefined || object.unreadable === undefined) continue;
      const sameName = this.#unreadableByName.get(object.path.name) ?? [];
      sameName.push(object);
      this.#unreadableByName.set(object.path.name, sameName);
    }
  }

  verdict(object: StoredObject): Verdict {
    const known = this.items.get(object);
    if (known !== undefined) return known;
    if (this.#undecided.has(object) || this.#undecided.size > OWNER_DEPTH_MAX) return refuse("circular ownership");
    this.#undecided.add(object);
    const verdict = this.#check(object) ?? this.#restore(object);
    this.#undecided.delete(object);
    const hasTakenAllocation = object.allocations.some((each) => this.#holders.has(each));
    this.items.set(object, { ...verdict, object, hasTakenAllocation });
    return verdict;
  }

  #check(object: StoredObject): Verdict | undefined {
    const reason = skipReason(object);
    if (reason !== undefined) return { action: "skip", reason };
    const veto = this.#live.vetoes?.get(object);
    if (veto !== undefined) return refuse(veto);
    if (this.#live === UNKNOWN_CLUSTER) return this.#checkValue(object);
    return (
      this.#checkValue(object) ??
      this.#checkEncryption(object) ??
      this.#checkContainers(object) ??
      this.#checkOwners(object) ??
      this.#checkService(object)
    );
  }

  /**
   * Returns the verdict for an object that no check refused. Its reason lists the checks that could not run because a
   * value is unreadable, so that none passes silently.
   */
  #restore(object: StoredObject): Verdict {
    const questions: [string, StoredObject | undefined, string][] = [
      ["for owners or a deletionTimestamp", object, "the value"],
      ["whether it is being deleted", this.#live.replaced?.get(object), "the current value"],
    ];
    for (const [name, key] of containersOf(object))
      questions.push([`whether its ${name} is being deleted`, this.#live.objects.get(key), "that object"]);
    const unchecked = questions.flatMap(([question, needed, subject]) =>
      needed?.unreadable === undefined ? [] : `not checked ${question}, as ${subject} is ${needed.unreadable}`,
    );
    return unchecked.length === 0 ? { action: "restore" } : { action: "restore", reason: unchecked.join("; ") };
  }

  #checkValue({ path, damage, isFromApiServer, isTerminating }: StoredObject): Verdict | undefined {
    if (path === undefined) {
      return isFromApiServer
        ? refuse("it is a Kubernetes object under an unknown prefix; give --kubernetes-prefix")
        : undefined;
    }
    if (isTerminating)
      return refuse("it has a deletionTimestamp and would be deleted again; choose an earlier revision");
    return damage === undefined ? undefined : refuse(`its value could break listing ${path.resource} (${damage})`);
  }

  #checkEncryption({ path, encryption }: StoredObject): Verdict | undefined {
    if (path === undefined || encryption === undefined) return undefined;
    if (this.#live.encryptions.has(encryptionId(path.resourcePrefix, encryption))) return undefined;
    const { provider, keyName } = encryption;
    return refuse(
      `no live value of ${path.resource} uses its encryption key ${keyName} (${provider}); listing them could fail`,
    );
  }

  #checkContainers(object: StoredObject): Verdict | undefined {
    for (const [name, key] of containersOf(object)) {
      const verdict = this.#checkDependency(name, { live: this.#live.objects.get(key), planned: this.#byKey.get(key) });
      if (verdict !== undefined) return verdict;
    }
    return undefined;
  }

  /**
   * One existing owner is enough: Kubernetes' garbage collector keeps an object as long as any of its owners exists.
   */
  #checkOwners(object: StoredObject): Verdict | undefined {
    const verdicts = object.owners.map((owner) => {
      const name = `owner ${owner.kind} ${owner.name} (UID ${owner.uid})`;
      const found = { live: this.#liveByUid.get(owner.uid), planned: this.#byUid.get(owner.uid) };
      const hidden = (found.live ?? found.planned) ? undefined : this.#unreadableOwner(object, owner);
      if (hidden === undefined) return this.#checkDependency(name, found);
      return refuse(`its ${name} cannot be checked, as ${hidden.key} is ${hidden.unreadable}`);
    });
    return verdicts.includes(undefined) ? undefined : verdicts[0];
  }

  /**
   * Finds an unreadable object that may be this owner. Its resource is matched by the start of the kind's name, as in
   * NetworkPolicy and networkpolicies.
   */
  #unreadableOwner(object: StoredObject, { kind, name }: Owner): StoredObject | undefined {
    const stem = kind.toLowerCase().slice(0, -1);
    const namespaces = [undefined, object.path?.namespace];
    const sameName = this.#unreadableByName.get(name);
    return sameName?.find(({ path }) => path!.resource.startsWith(stem) && namespaces.includes(path!.namespace));
  }

  #checkDependency(
    name: string,
    { live, planned }: Record<"live" | "planned", StoredObject | undefined>,
  ): Verdict | undefined {
    if (live !== undefined) return live.isTerminating ? refuse(`its ${name} is being deleted`) : undefined;
    if (planned === undefined) return refuse(`its ${name} is missing`);
    const { action } = this.verdict(planned);
    return action === "restore" ? undefined : { action, reason: `its ${name} is not restored` };
  }

  #checkService(object: StoredObject): Verdict | undefined {
    const { key, path, allocations } = object;
    if (path?.resource !== "services") return undefined;
    const taken = allocations.find((each) => (this.#holders.get(each)?.key ?? key) !== key);
    if (taken !== undefined) {
      const holder = this.#holders.get(taken)!.path!;
      return refuse(`its ${taken} is taken by Service ${holder.namespace}/${holder.name}`);
    }
    const unknown = object.isReadable ? this.#live.services.find((service) => !service.isReadable) : object;
    if (unknown === undefined) return undefined;
    const cause = `${unknown.key} is ${unknown.unreadable ?? "not a Service"}`;
    return refuse(`its cluster IP and node ports cannot be checked, as ${cause}`);
  }
}

/** Returns warnings about what restoring these keys does not bring back, and about checks that could not run. */
export function warningsFor(items: readonly PlanItem[]): string[] {
  const restored = items.filter(({ action, object }) => action === "restore" && object.path);
  const objects = restored.map(({ object }) => object);
  const has = (resource: RegExp): boolean => objects.some(({ path }) => resource.test(path!.resource));
  const warnings: [boolean, string][] = [
    [objects.length > 0, ADMISSION_WARNING],
    [
      restored.some(({ object, hasTakenAllocation }) => object.allocations.length > 0 && !hasTakenAllocation),
      ALLOCATION_WARNING,
    ],
    [has(/^persistentvolume(claim)?s$/), "volumes that were deleted do not return, nor does their data"],
    [
      has(/^ingresses$/) || objects.some((each) => each.isLoadBalancer),
      "load balancers do not return; new ones may get other addresses",
    ],
    [has(/^(cron)?jobs$/), "Jobs may run again"],
  ];
  return [...warnings.filter(([applies]) => applies).map(([, text]) => text), ...uncheckedWarning(items)];
}

function uncheckedWarning(items: readonly PlanItem[]): string[] {
  const unchecked = items.filter(({ action, reason }) => action === "restore" && reason !== undefined);
  if (unchecked.length === 0) return [];
  const { object, reason } = unchecked[0]!;
  return [`some checks could not run for ${unchecked.length} key(s), such as ${object.key}: ${reason}`];
}
