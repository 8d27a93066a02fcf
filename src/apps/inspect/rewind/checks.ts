/**
 * Decides which wanted keys may be written, and in which order. There is no I/O: the cluster's state is passed in.
 * items.ts turns the decisions into writes.
 */
import { textAt } from "../../kubernetes/document.ts";
import { LiveEncryption } from "../../kubernetes/live-encryption.ts";
import { rootsOfCluster } from "../../kubernetes/object-key.ts";
import { dropsVersion, objectsPrefixOf, versionOf, versionsOf } from "./definitions.ts";
import { effectOf, haveSameData, isSuccessor, type Step } from "./effects.ts";
import { isGenerated } from "./present.ts";
import {
  API_SERVICES,
  CLAIMS,
  DEFINITIONS,
  isCustom,
  isIrreplaceable,
  mayHaveKind,
  NAMESPACES,
  VOLUMES,
} from "./resources.ts";
import { marked } from "./revival.ts";
import { containersOf, documentOf, type Owner, type StoredObject } from "./stored-object.ts";
import {
  bindingOf,
  claimKeyOf,
  doomedVolumeReason,
  lostStorageReason,
  reclaimsStorage,
  volumeKeyOf,
} from "./volumes.ts";
import type { Wanted } from "./wanted.ts";

/** The parts of the live cluster that the decisions depend on. */
export interface LiveState {
  /** By key: the live versions of the wanted keys, and their containers, possible owners, claims and volumes. */
  readonly objects: ReadonlyMap<string, StoredObject>;
  /** The live objects that may hold what a wanted one needs exclusively, or a version that it drops. */
  readonly holders: readonly StoredObject[];
  /** The encryption keys that live values use. */
  readonly encryptions: LiveEncryption;
  /** True if the API servers keep IPAddress objects, which they create for a new Service at once. */
  readonly reservesAddresses?: boolean;
}

export interface CheckOptions {
  readonly deletesNew?: boolean | undefined;
  /** Nothing is written from a damaged source. */
  readonly sourceDamage?: string | undefined;
  readonly newUid: () => string;
}

export interface Objection {
  readonly action: "skip" | "refuse";
  readonly reason: string;
  readonly isLost?: boolean;
}

export interface Decision extends Step {
  readonly objection: Objection | undefined;
  /** The UID that the object has after the write. */
  readonly uid: string;
  /** True if the write brings back an object that was deleted or marked. */
  readonly revives: boolean;
  /** Maps the UID of each owner that exists, or will, to the UID that it has then. */
  readonly ownerUids: ReadonlyMap<string, string>;
  readonly hasTakenAllocation: boolean;
  readonly isUnbound: boolean;
}

/**
 * The order in which resources are written. An object's owners are always written before it. Unlisted resources, such
 * as workloads, come last.
 */
const WRITE_ORDER: readonly string[] = [
  ...[DEFINITIONS, API_SERVICES, NAMESPACES, "resourcequotas", "limitranges", "networkpolicies", "serviceaccounts"],
  ...["secrets", "configmaps", "clusterroles", "roles", "clusterrolebindings", "rolebindings", "storageclasses"],
  ...[VOLUMES, CLAIMS, "services"],
];
const OWNER_DEPTH_MAX = 100;
/** The API server never deletes these Namespaces. */
const SYSTEM_NAMESPACES: readonly string[] = ["default", "kube-system", "kube-public"];
const UNKNOWN_CLUSTER: LiveState = { objects: new Map(), holders: [], encryptions: new LiveEncryption() };

const refuse = (reason: string): Objection => ({ action: "refuse", reason });
const skip = (reason: string): Objection => ({ action: "skip", reason });
const lost = (reason: string | undefined): Objection | undefined =>
  reason === undefined ? undefined : { ...refuse(reason), isLost: true };

/**
 * Returns one decision for each key, in write order. Without `live`, all keys count as missing, and only the checks on
 * the values themselves run.
 */
export function decide(wanted: readonly Wanted[], live: LiveState | undefined, options: CheckOptions): Decision[] {
  const state = live ?? UNKNOWN_CLUSTER;
  const steps = wanted.map((each): Step => {
    const current = state.objects.get(each.object.key);
    const effect = each.skip === undefined ? effectOf(each, current, options.deletesNew === true) : "keep";
    return { wanted: each, live: current, effect };
  });
  const checker = new Checker(steps, state, options);
  const ordered = steps.sort((a, b) => writeRank(a) - writeRank(b));
  // An owner's Secrets and claims follow it at once, before an operator can create empty ones.
  const groups = Map.groupBy(ordered, (each) => (followsOwner(each) ? each.wanted.object.owners[0]!.uid : each));
  for (const step of [...groups.values()].flat()) checker.decision(step);
  return [...checker.decisions.values()];
}

function followsOwner({ wanted: { object, goal } }: Step): boolean {
  return goal !== "absent" && isIrreplaceable(object) && object.owners.length > 0;
}

/** Deletions come last, when nothing depends on them any more. Those that free an address come first. */
function writeRank(step: Step): number {
  const { object, goal } = step.wanted;
  if (goal === "absent") return object.path?.resource === "services" ? -1 : WRITE_ORDER.length + 2;
  if (followsOwner(step)) return WRITE_ORDER.length;
  const rank = WRITE_ORDER.indexOf(object.path?.resource ?? "");
  return rank < 0 ? WRITE_ORDER.length + 1 : rank;
}

/** Returns the API group in the name of a resource or an APIService. */
function afterDot(name: string): string {
  return name.slice(name.indexOf(".") + 1);
}

class Checker {
  /** An object is decided after all its dependencies, so the insertion order is also the write order. */
  readonly decisions = new Map<Step, Decision>();
  readonly #live: LiveState;
  readonly #options: CheckOptions;
  readonly #byKey: ReadonlyMap<string, Step>;
  readonly #byUid: ReadonlyMap<string, Step>;
  readonly #liveByUid: ReadonlyMap<string, StoredObject>;
  /** The live and wanted objects by namespace and name. An owner reference has no key. */
  readonly #byName: ReadonlyMap<string, readonly StoredObject[]>;
  /** By control plane and allocation: the live holder, or the wanted one that was given it. */
  readonly #holders = new Map<string, StoredObject>();
  /** The live and wanted APIServices of aggregated API servers, by API group. */
  readonly #aggregators: ReadonlyMap<string, readonly StoredObject[]>;
  readonly #versions = new Map<string, readonly string[]>();
  readonly #undecided = new Set<Step>();

  constructor(steps: readonly Step[], live: LiveState, options: CheckOptions) {
    const planned = steps.flatMap(({ wanted }) => (wanted.skip === undefined ? wanted.object : []));
    const objects = [...live.objects.values(), ...planned].filter(({ path }) => path);
    this.#live = live;
    this.#options = options;
    this.#byKey = new Map(steps.map((step) => [step.wanted.object.key, step]));
    this.#byUid = new Map(steps.map((step) => [step.wanted.object.uid, step]));
    this.#liveByUid = new Map(live.objects.values().map((object) => [object.uid, object]));
    this.#byName = Map.groupBy(objects, ({ path }) => `${path!.namespace ?? ""}/${path!.name}`);
    this.#aggregators = Map.groupBy(
      objects.filter((each) => each.path!.resource === API_SERVICES && !isGenerated(each)),
      ({ path }) => afterDot(path!.name),
    );
    for (const holder of live.holders) this.#hold(holder);
  }

  /** Returns undefined for an object that depends on itself. */
  decision(step: Step): Decision | undefined {
    const known = this.decisions.get(step);
    if (known !== undefined || this.#undecided.has(step) || this.#undecided.size > OWNER_DEPTH_MAX) return known;
    const { wanted, live, effect } = step;
    const { object } = wanted;
    const isNew = effect === "create" || (effect === "replace" && live!.isReadable && live!.uid !== object.uid);
    const revives =
      object.path !== undefined && !wanted.isCopy && (isNew || (wanted.cancels === true && wanted.goal !== "absent"));
    this.#undecided.add(step);
    const objection = this.#check(step, revives);
    const ownerUids = this.#ownerUids(step);
    const hasTakenAllocation = this.#rival(object) !== undefined;
    const volumeKey =
      effect === "create" && revives && this.#live !== UNKNOWN_CLUSTER ? volumeKeyOf(object) : undefined;
    const isUnbound = volumeKey !== undefined && this.#volume(volumeKey) === undefined;
    this.#undecided.delete(step);
    if (objection === undefined && effect !== "keep" && effect !== "remove") this.#hold(object);
    const isRestarted =
      object.path?.resource === "pods" && revives && (isNew || live!.isTerminating) && object.isReadable;
    const keptUid = effect === "create" || effect === "replace" ? object.uid : (live?.uid ?? "");
    const uid = isRestarted ? this.#options.newUid() : keptUid;
    const decision = { ...step, objection, uid, revives, ownerUids, hasTakenAllocation, isUnbound };
    this.decisions.set(step, decision);
    return decision;
  }

  #check(step: Step, revives: boolean): Objection | undefined {
    const { wanted, live, effect } = step;
    const { sourceDamage } = this.#options;
    if (wanted.skip !== undefined) return skip(wanted.skip);
    if (wanted.goal === "absent" && effect === "keep") return live && skip("it is being deleted");
    const objection = wanted.veto === undefined ? this.#checkSuccessor(step) : lost(wanted.veto);
    if (objection !== undefined || (effect === "keep" && !revives)) return objection;
    if (sourceDamage !== undefined) return refuse(sourceDamage);
    if (effect === "remove") return this.#checkRemoval(live!);
    if (wanted.isCopy) return this.#checkEncryption(step);
    const own = checkValue(wanted.object) ?? this.#checkVolume(step);
    if (own !== undefined || this.#live === UNKNOWN_CLUSTER) return own;
    return (
      this.#checkEncryption(step) ??
      this.#checkContainers(wanted.object) ??
      this.#checkOwners(wanted.object) ??
      this.#checkClaim(step) ??
      (effect === "keep" ? undefined : (this.#checkVersions(step) ?? this.#checkAllocations(wanted.object)))
    );
  }

  /** Objects if the key holds another object, and that keeps the wanted one from coming back. */
  #checkSuccessor(step: Step): Objection | undefined {
    const { wanted, live, effect } = step;
    const { object, goal, isCopy } = wanted;
    if (live?.path === undefined || goal === "absent" || isCopy) return undefined;
    const unreadable = live.unreadable ?? (object.path && object.unreadable);
    const { createRevision } = object.entry;
    if (effect === "replace" && unreadable !== undefined && ![0, live.entry.createRevision].includes(createRevision))
      return refuse(`it was created again, and its UID cannot be compared, as a value is ${unreadable}`);
    if (live.isTerminating && live.uid !== object.uid)
      return refuse("it was created again, and the new one is being deleted; wait until that is gone");
    if (effect === "replace" || !isSuccessor(live, object)) return undefined;
    const { resource } = live.path;
    // The API server rejects a Job whose selector names another UID, and a kubelet cannot change a Pod.
    if (effect === "update" && (resource === "jobs" || resource === "pods"))
      return refuse("it was created again with another UID; delete the new one to get the old one back");
    if (effect === "keep" && resource === "secrets" && !haveSameData(live, object))
      return lost("it was created again with other data; delete the new Secret to get the old one back");
    return this.#checkClaim(step);
  }

  #checkRemoval(live: StoredObject): Objection | undefined {
    const { path, unreadable } = live;
    if (path === undefined) return checkValue(live);
    if (path.resource === NAMESPACES && SYSTEM_NAMESPACES.includes(path.name))
      return refuse("a control plane cannot lose this namespace; choose a state that has it");
    const claim = this.#live.objects.get(claimKeyOf(live) ?? "");
    if (claim !== undefined && (reclaimsStorage(live) || this.#remains(claim))) return skip("it belongs to its claim");
    if (unreadable === undefined) return undefined;
    const containers = [...containersOf(live).values()];
    return containers.some((key) => this.#byKey.get(key)?.wanted.goal === "absent")
      ? skip("it goes with its namespace or definition")
      : refuse(
          `it may have finalizers, and is ${unreadable}; give --encryption-provider-config, or use kubectl delete`,
        );
  }

  #checkEncryption({ wanted: { object }, live, effect }: Step): Objection | undefined {
    if (object.path === undefined || effect === "keep") return undefined;
    const value = this.#live.encryptions.storable(object.entry, { path: object.path, current: live?.entry });
    return typeof value === "string" ? refuse(value) : undefined;
  }

  #checkVolume({ wanted: { object }, live, effect }: Step): Objection | undefined {
    if (object.path?.resource !== VOLUMES) return undefined;
    const claim = this.#byKey.get(claimKeyOf(live ?? object) ?? "")?.wanted;
    if (effect === "create")
      return claim?.skip === undefined ? lost(lostStorageReason(object)) : skip("its claim is not restored");
    if (!live!.isTerminating) return undefined;
    const liveClaim = this.#live.objects.get(claimKeyOf(live!) ?? "");
    const isSaved = claim?.cancels === true && claim.skip === undefined;
    return lost(doomedVolumeReason(live!, liveClaim && isSaved ? { ...liveClaim, isTerminating: false } : liveClaim));
  }

  #checkClaim({ wanted: { object }, live, effect }: Step): Objection | undefined {
    const key = volumeKeyOf(object);
    const current = live !== undefined && effect !== "replace" ? live : undefined;
    if (key === undefined || current?.uid === object.uid) return undefined;
    const binding = bindingOf({ deleted: object, current, volume: this.#volume(key) });
    return typeof binding === "string" ? lost(binding) : undefined;
  }

  /** Returns a volume as it will be after the plan. */
  #volume(key: string): StoredObject | undefined {
    const [step, live] = [this.#byKey.get(key), this.#live.objects.get(key)];
    if (step === undefined || !this.#isGranted(step)) return live;
    return { ...(live ?? step.wanted.object), isTerminating: false };
  }

  #checkContainers(object: StoredObject): Objection | undefined {
    for (const [name, key] of containersOf(object)) {
      // The kinds of an aggregated API server have an APIService in place of a definition.
      const isDefinition = key.endsWith(`/customresourcedefinitions/${object.path!.resource}`);
      const [service] = (isDefinition && this.#aggregators.get(afterDot(object.path!.resource))) || [];
      const at = service?.key ?? key;
      const found = this.#find(
        service ? `APIService ${service.path!.name}` : name,
        this.#byKey.get(at),
        this.#live.objects.get(at),
      );
      if (typeof found !== "string") return found;
    }
    return undefined;
  }

  #checkVersions({ wanted: { object }, live }: Step): Objection | undefined {
    if (dropsVersion(object, live)) {
      const [prefix, versions] = [objectsPrefixOf(object), versionsOf(object)];
      const stays = ({ key }: StoredObject): boolean => (this.#byKey.get(key)?.effect ?? "keep") === "keep";
      const left = this.#live.holders.find(
        (each) => each.key.startsWith(prefix) && stays(each) && !versions.includes(versionOf(each)),
      );
      return left && refuse(`${left.key} is stored in a version that it lacks; listing them would fail`);
    }
    const key = isCustom(object) && object.isReadable ? [...containersOf(object).values()].at(-1) : undefined;
    if (key === undefined) return undefined;
    const versions = this.#versions.getOrInsertComputed(key, () => {
      const step = this.#byKey.get(key);
      const isWritten = step !== undefined && step.effect !== "keep" && this.#isGranted(step);
      const definition = isWritten ? step.wanted.object : this.#live.objects.get(key);
      return definition === undefined ? [] : versionsOf(definition);
    });
    if (versions.length === 0 || versions.includes(versionOf(object))) return undefined;
    return refuse(
      `its definition no longer has the version ${versionOf(object)}; listing ${object.path!.resource} would fail`,
    );
  }

  /** One existing owner is enough: the garbage collector keeps an object as long as any of its owners exists. */
  #checkOwners(object: StoredObject): Objection | undefined {
    const found = object.owners.map((owner) => this.#findOwner(object, owner));
    const objections = found.filter((each) => typeof each !== "string");
    const [first] = objections.length < found.length ? [] : objections;
    return first && isIrreplaceable(object) ? { ...first, action: "refuse" } : first;
  }

  #ownerUids({ wanted: { object, references = [], skip: skipped, goal } }: Step): Map<string, string> {
    const uids = new Map<string, string>();
    if (skipped !== undefined || goal === "absent") return uids;
    const former = references.map((each) => ({ uid: textAt(each, "uid"), name: "", kind: "", isController: false }));
    for (const owner of [...former, ...object.owners]) {
      const found = this.#findOwner(object, owner);
      if (typeof found === "string") uids.set(owner.uid, found);
    }
    return uids;
  }

  #findOwner(object: StoredObject, owner: Owner): string | Objection {
    const name = `owner ${owner.kind} ${owner.name} (UID ${owner.uid})`;
    const namesakes = ["", object.path?.namespace]
      .flatMap((namespace) => this.#byName.get(`${namespace}/${owner.name}`) ?? [])
      .filter((each) => mayOwn(each, object, owner));
    const isLiveOwner = (each: StoredObject): boolean =>
      this.#live.objects.get(each.key) === each && textAt(documentOf(each), "kind") === owner.kind;
    const [step, live] = [this.#byUid.get(owner.uid), this.#liveByUid.get(owner.uid) ?? namesakes.find(isLiveOwner)];
    const hidden = (step ?? live) ? undefined : namesakes.find(({ unreadable }) => unreadable !== undefined);
    if (hidden === undefined) return this.#find(name, step, live);
    return refuse(`its ${name} cannot be checked, as ${hidden.key} is ${hidden.unreadable}`);
  }

  /** Returns the UID that a dependency will have, or why it will be missing. */
  #find(name: string, step: Step | undefined, live: StoredObject | undefined): string | Objection {
    if (step !== undefined && this.#isGranted(step)) return this.decisions.get(step)!.uid;
    if (live !== undefined && this.#remains(live)) return live.uid;
    if (step === undefined || step.wanted.goal === "absent")
      return refuse(`its ${name} is ${live === undefined ? "missing" : "being deleted"}`);
    return { action: this.decisions.get(step)?.objection?.action ?? "refuse", reason: `its ${name} is not restored` };
  }

  #isGranted(step: Step): boolean {
    const decision = step.wanted.goal === "absent" ? undefined : this.decision(step);
    return decision !== undefined && decision.objection === undefined;
  }

  #remains({ key, isTerminating }: StoredObject): boolean {
    return !isTerminating && this.#byKey.get(key)?.effect !== "remove";
  }

  #checkAllocations(object: StoredObject): Objection | undefined {
    const rival = this.#rival(object);
    if (rival !== undefined) {
      const { namespace, name } = rival.holder.path!;
      const kind = textAt(documentOf(rival.holder), "kind");
      return refuse(
        `its ${rival.allocation} is taken by ${kind} ${namespace === undefined ? "" : `${namespace}/`}${name}`,
      );
    }
    const { path } = object;
    if (path?.resource !== "services") return undefined;
    const isHidden = (each: StoredObject): boolean => !each.isReadable && each.key.startsWith(path.resourcePrefix);
    const unknown = object.isReadable ? this.#live.holders.find(isHidden) : object;
    if (unknown === undefined) return undefined;
    return refuse(
      `its cluster IP and node ports cannot be checked, as ${unknown.key} is ${unknown.unreadable ?? "not a Service"}`,
    );
  }

  /** Returns another object that will hold one of this object's allocations. */
  #rival({ key, path, allocations }: StoredObject): { allocation: string; holder: StoredObject } | undefined {
    for (const allocation of allocations) {
      const holder = this.#holders.get(path!.root + allocation);
      if (holder !== undefined && holder.key !== key && !this.#frees(holder, allocation)) return { allocation, holder };
    }
    return undefined;
  }

  #frees(holder: StoredObject, allocation: string): boolean {
    const step = this.#byKey.get(holder.key);
    if (step === undefined || step.effect === "keep") return false;
    if (step.effect !== "remove") return !step.wanted.object.allocations.includes(allocation) && this.#isGranted(step);
    return this.decision(step)?.objection === undefined && marked(documentOf(holder)!, 0) === undefined;
  }

  #hold(object: StoredObject): void {
    for (const allocation of object.allocations) this.#holders.set(object.path!.root + allocation, object);
  }
}

function checkValue(object: StoredObject): Objection | undefined {
  const { path, damage, isFromApiServer, isTerminating, unreadable, namespace } = object;
  if (path === undefined) {
    return isFromApiServer
      ? refuse("it is a Kubernetes object under an unknown prefix; give --kubernetes-prefix")
      : undefined;
  }
  if (isTerminating) return refuse("it has a deletionTimestamp and would be deleted again; choose an earlier revision");
  if (namespace !== "" && namespace !== path.namespace)
    return refuse(`it is an object of the namespace ${namespace}; use kubectl`);
  if (damage !== undefined) return refuse(`its value could break listing ${path.resource} (${damage})`);
  return path.resource === "resourceclaims" && unreadable !== undefined
    ? refuse(`its devices may belong to another claim by now, and it is ${unreadable}`)
    : undefined;
}

/** True if the key of an object with the owner's name fits the owner's kind and the dependent's control plane. */
function mayOwn({ path }: StoredObject, { path: place }: StoredObject, { kind }: Owner): boolean {
  return mayHaveKind(path!, kind) && rootsOfCluster(path!.root).includes(place?.root ?? "");
}
