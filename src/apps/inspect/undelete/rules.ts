/**
 * Decides which deleted keys may be restored, and in which order. There is no I/O: the cluster's state is passed in. A
 * candidate is a key that is being considered for restoring.
 */

import { textAt } from "../../kubernetes/document.ts";
import { LiveEncryption } from "../../kubernetes/live-encryption.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import type { Edit } from "./edit-object.ts";
import { hasFinished } from "./manifest.ts";
import { isGenerated } from "./remade.ts";
import { containersOf, type Owner, type StoredObject, skipReason } from "./stored-object.ts";
import { API_SERVICES, isIrreplaceable, mayHaveKind } from "./timeline.ts";

/** The parts of the live cluster that the decisions depend on. */
export interface LiveState {
  /** The live namespaces, definitions, APIServices and possible owners of the candidates, by key. */
  readonly objects: ReadonlyMap<string, StoredObject>;
  readonly services: readonly StoredObject[];
  /** The encryption keys that live values use. */
  readonly encryptions: LiveEncryption;
  /** For a revert: the candidates that must not overwrite their live version, each with the reason. */
  readonly vetoes?: ReadonlyMap<StoredObject, string>;
  /** For a revert: the live version that each candidate would overwrite. */
  readonly replaced?: ReadonlyMap<StoredObject, StoredObject | undefined>;
}

export interface DecideOptions {
  /** Returns why a candidate is left out. Default: `skipReason()`. */
  readonly omits?: (object: StoredObject) => string | undefined;
  /** The candidates that the caller refuses, each with the reason. Default: those of the live state. */
  readonly vetoes?: LiveState["vetoes"];
  /** If true, an object whose owner was created again gets the new owner's UID. Otherwise it is refused. */
  readonly followsOwners?: boolean;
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
  /** Maps the UID of each owner that was created again to its new UID. */
  readonly newOwners?: ReadonlyMap<string, string>;
  /** The value to edit and write, if it is not the object's own. */
  readonly value?: Uint8Array;
  /** What the object needs besides the plan's new UIDs. */
  readonly edits?: readonly Edit[];
  /** Tells the user how the written object differs from a plain copy. */
  readonly note?: string | undefined;
  /** Set for a claim whose volume is gone. */
  readonly isUnbound?: true;
  /** Set if the cluster has the key: it is terminating, refers to a restored object, or was created again. */
  readonly exists?: true;
  /** Set for a refused key that an export cannot bring back either, such as a volume whose storage was deleted. */
  readonly isLost?: true;
}

/**
 * The order in which resources are written. An object's owners are always written before it. Unlisted resources, such
 * as workloads, come last.
 */
const WRITE_ORDER: readonly string[] = [
  "customresourcedefinitions.apiextensions.k8s.io",
  API_SERVICES,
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
const UNKNOWN_CLUSTER: LiveState = { objects: new Map(), services: [], encryptions: new LiveEncryption() };
export const ADMISSION_WARNING = "writing to etcd bypasses admission control";

export const ALLOCATION_WARNING: string =
  "the Services' node ports and cluster IPs are not reserved until the API server's next repair, within 3 minutes; " +
  "create no Service until then, or it may get the same ones";

export const BEGUN_REASON: string =
  "its deletion had begun at this revision, so some of its objects may be gone already; choose an earlier revision";

const refuse = (reason: string): Verdict => ({ action: "refuse", reason });

/**
 * Returns one plan item for each absent key, in write order. Without `live`, only the checks on the value itself run.
 */
export function decide(
  absent: readonly StoredObject[],
  live: LiveState | undefined,
  sourceDamage?: string,
  options: DecideOptions = {},
): PlanItem[] {
  const checker = new RestoreChecker(absent, live ?? UNKNOWN_CLUSTER, options);
  const ordered = absent.toSorted((a, b) => writeRank(a) - writeRank(b));
  // An owner's Secrets and claims follow it at once, before its controller can create empty ones.
  for (const group of Map.groupBy(ordered, (each) => (followsOwner(each) ? each.owners[0]!.uid : each)).values())
    for (const object of group) checker.verdict(object);
  return Array.from(checker.items.values(), (item) =>
    sourceDamage !== undefined && item.action === "restore" ? { ...item, ...refuse(sourceDamage) } : item,
  );
}

function followsOwner(object: StoredObject): boolean {
  return isIrreplaceable(object) && object.owners.length > 0;
}

function writeRank(object: StoredObject): number {
  if (followsOwner(object)) return WRITE_ORDER.length;
  const rank = WRITE_ORDER.indexOf(object.path?.resource ?? "");
  return rank < 0 ? WRITE_ORDER.length + 1 : rank;
}

type Dependency = Readonly<Record<"live" | "planned", StoredObject | undefined>>;

/** Returns the API group in the name of a resource or an APIService. */
function afterDot(name: string): string {
  return name.slice(name.indexOf(".") + 1);
}

class RestoreChecker {
  /**
   * The decided items. An object is decided after all its dependencies, so the insertion order is also the write order.
   */
  readonly items = new Map<StoredObject, PlanItem>();
  readonly #live: LiveState;
  readonly #omits: (object: StoredObject) => string | undefined;
  readonly #vetoes: LiveState["vetoes"];
  /** The live objects that may take the place of a deleted owner, by object name. */
  readonly #successors: ReadonlyMap<string, readonly StoredObject[]>;
  readonly #byKey: ReadonlyMap<string, StoredObject>;
  readonly #byUid: ReadonlyMap<string, StoredObject>;
  readonly #liveByUid: ReadonlyMap<string, StoredObject>;
  readonly #holders: ReadonlyMap<string, StoredObject>;
  /** The live and absent objects whose UID cannot be read, by object name. */
  readonly #unreadableByName = new Map<string, StoredObject[]>();
  /** The live and absent APIServices of aggregated API servers, by API group. */
  readonly #aggregators: ReadonlyMap<string, readonly StoredObject[]>;
  readonly #undecided = new Set<StoredObject>();

  constructor(
    absent: readonly StoredObject[],
    live: LiveState,
    { omits = skipReason, vetoes = live.vetoes, followsOwners }: DecideOptions,
  ) {
    const byUid = (objects: readonly StoredObject[]): Map<string, StoredObject> =>
      new Map(objects.filter(({ uid }) => uid !== "").map((object) => [object.uid, object]));
    this.#live = live;
    this.#omits = omits;
    this.#vetoes = vetoes;
    const successors = followsOwners ? [...live.objects.values()].filter(({ path, uid }) => path && uid !== "") : [];
    this.#successors = Map.groupBy(successors, ({ path }) => path!.name);
    this.#byKey = new Map(absent.map((object) => [object.key, object]));
    this.#byUid = byUid(absent);
    this.#liveByUid = byUid([...live.objects.values()]);
    this.#aggregators = Map.groupBy(
      [...live.objects.values(), ...absent].filter(
        (each) => each.path?.resource === API_SERVICES && !isGenerated(each),
      ),
      ({ path }) => afterDot(path!.name),
    );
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
    const verdict = this.#check(object) ?? this.#withNewOwners(object, this.#restore(object));
    this.#undecided.delete(object);
    const hasTakenAllocation = object.allocations.some((each) => this.#holders.has(each));
    this.items.set(object, this.#withLiveKey({ ...verdict, object, hasTakenAllocation }));
    return verdict;
  }

  #check(object: StoredObject): Verdict | undefined {
    const reason = this.#omits(object);
    if (reason !== undefined) return { action: "skip", reason };
    const veto = this.#vetoes?.get(object);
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

  /** Notes the owners that were created again. With their old UIDs, the garbage collector would delete the object. */
  #withNewOwners(object: StoredObject, verdict: Verdict): Verdict & Pick<PlanItem, "newOwners"> {
    const newOwners = new Map<string, string>();
    for (const owner of object.owners) {
      const to = this.#successor(object, owner)?.uid;
      if (to !== undefined) newOwners.set(owner.uid, to);
    }
    return newOwners.size === 0 ? verdict : { ...verdict, newOwners };
  }

  #successor(object: StoredObject, owner: Owner): StoredObject | undefined {
    if (this.#liveByUid.has(owner.uid) || this.#byUid.has(owner.uid)) return undefined;
    return this.#successors.get(owner.name)?.find((each) => mayOwn(each, object, owner) && kindOf(each) === owner.kind);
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

  #checkEncryption(object: StoredObject): Verdict | undefined {
    const value = this.#storable(object, object.entry.value);
    return typeof value === "string" ? refuse(value) : undefined;
  }

  /** Gives the value to write an encryption key that the API server has. */
  #withLiveKey(item: PlanItem): PlanItem {
    if (item.action !== "restore" || this.#live === UNKNOWN_CLUSTER) return item;
    const planned = item.value ?? item.object.entry.value;
    const value = this.#storable(item.object, planned);
    return typeof value === "string" || value === planned ? item : { ...item, value };
  }

  #storable(object: StoredObject, value: Uint8Array): Uint8Array | string {
    const { entry, path } = object;
    const current = this.#live.replaced?.get(object)?.entry;
    return path === undefined ? value : this.#live.encryptions.storable({ key: entry.key, value }, { path, current });
  }

  #checkContainers(object: StoredObject): Verdict | undefined {
    for (const [name, key] of containersOf(object)) {
      const found = (at: string): Dependency => ({ live: this.#live.objects.get(at), planned: this.#byKey.get(at) });
      // The kinds of an aggregated API server have an APIService in place of a definition.
      const isDefinition = key.endsWith(`/customresourcedefinitions/${object.path!.resource}`);
      const [service] = (isDefinition && this.#aggregators.get(afterDot(object.path!.resource))) || [];
      const verdict = service
        ? this.#checkDependency(`APIService ${service.path!.name}`, found(service.key))
        : this.#checkDependency(name, found(key));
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
      const found = {
        live: this.#liveByUid.get(owner.uid) ?? this.#successor(object, owner),
        planned: this.#byUid.get(owner.uid),
      };
      const hidden = (found.live ?? found.planned) ? undefined : this.#unreadableOwner(object, owner);
      if (hidden === undefined) return this.#checkDependency(name, found);
      return refuse(`its ${name} cannot be checked, as ${hidden.key} is ${hidden.unreadable}`);
    });
    const [verdict] = verdicts.includes(undefined) ? [] : verdicts;
    return verdict && isIrreplaceable(object) ? { ...verdict, action: "refuse" } : verdict;
  }

  #unreadableOwner(object: StoredObject, owner: Owner): StoredObject | undefined {
    return this.#unreadableByName.get(owner.name)?.find((each) => mayOwn(each, object, owner));
  }

  #checkDependency(name: string, { live, planned }: Dependency): Verdict | undefined {
    if (live !== undefined && !live.isTerminating) return undefined;
    // Only an undelete plans a terminating object, to cancel its deletion.
    if (planned === undefined || (live !== undefined && this.#live.replaced !== undefined))
      return refuse(`its ${name} is ${live === undefined ? "missing" : "being deleted"}`);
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

/** True if the key of an object with the owner's name fits the owner's kind and the dependent's namespace. */
function mayOwn({ path }: StoredObject, dependent: StoredObject, { kind }: Owner): boolean {
  return mayHaveKind(path!, kind) && [undefined, dependent.path?.namespace].includes(path!.namespace);
}

function kindOf({ entry }: StoredObject): string {
  return textAt(decodeStored(entry).object, "kind");
}

/** Returns warnings about what restoring these keys does not bring back, and about checks that could not run. */
export function warningsFor(items: readonly PlanItem[]): string[] {
  const restored = items.filter(({ action, object, exists }) => action === "restore" && object.path && !exists);
  const objects = restored.map(({ object }) => object);
  const has = (resource: RegExp): boolean => objects.some(({ path }) => resource.test(path!.resource));
  const warnings: [boolean, string][] = [
    [objects.length > 0, ADMISSION_WARNING],
    [
      restored.some(({ object, hasTakenAllocation }) => object.allocations.length > 0 && !hasTakenAllocation),
      ALLOCATION_WARNING,
    ],
    [
      restored.some(({ isUnbound }) => isUnbound) || has(/^persistentvolumes$/),
      "the data of a deleted volume returns only if its storage was retained",
    ],
    [
      has(/^ingresses$/) || objects.some((each) => each.isLoadBalancer),
      "load balancers do not return; new ones may get other addresses",
    ],
    [objects.some(mayRun), "Jobs may run again"],
  ];
  return [...warnings.filter(([applies]) => applies).map(([, text]) => text), ...uncheckedWarning(items)];
}

/** A restored Job keeps its status, so one that had finished does not start again. */
function mayRun({ path, entry }: StoredObject): boolean {
  return path!.resource === "cronjobs" || (path!.resource === "jobs" && !hasFinished(decodeStored(entry).object));
}

function uncheckedWarning(items: readonly PlanItem[]): string[] {
  const unchecked = items.filter(({ action, reason }) => action === "restore" && reason !== undefined);
  if (unchecked.length === 0) return [];
  const { object, reason } = unchecked[0]!;
  return [`some checks could not run for ${unchecked.length} key(s), such as ${object.key}: ${reason}`];
}
