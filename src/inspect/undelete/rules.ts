/** Decides which deleted keys may be written back, and in which order. No I/O: the cluster's state is an argument. */
import { containersOf, encryptionId, type StoredObject, skipReason } from "./stored-object.ts";

/** The parts of the live cluster that the decisions depend on. */
export interface LiveState {
  /** By key: the candidates' namespaces, definitions and possible owners. */
  readonly objects: ReadonlyMap<string, StoredObject>;
  readonly services: readonly StoredObject[];
  /** The values of `encryptionId()` that are in use. */
  readonly encryptions: ReadonlySet<string>;
  /** For a revert: the candidates that must not replace their live version, with the reason. */
  readonly vetoes?: ReadonlyMap<StoredObject, string>;
}

export interface Verdict {
  /** `skip`: there is no need to restore it. `refuse`: restoring it is unsafe. */
  readonly action: "restore" | "skip" | "refuse";
  readonly reason?: string;
}

export interface PlanItem extends Verdict {
  readonly object: StoredObject;
  /** Another Service holds its cluster IP or node port. */
  readonly hasTakenAllocation: boolean;
}

/** Resources in the order of writing, after their owners. All others, such as workloads, come last. */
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

/** One item for each absent key, in the order of writing. Without `live`, only values are checked. */
export function decide(
  absent: readonly StoredObject[],
  live: LiveState | undefined,
  sourceDamage?: string,
): PlanItem[] {
  const judge = new Judge(absent, live ?? UNKNOWN_CLUSTER);
  for (const object of absent.toSorted((a, b) => writeRank(a) - writeRank(b))) judge.verdict(object);
  return Array.from(judge.items.values(), (item) =>
    sourceDamage !== undefined && item.action === "restore" ? { ...item, ...refuse(sourceDamage) } : item,
  );
}

function writeRank({ path }: StoredObject): number {
  const rank = WRITE_ORDER.indexOf(path?.resource ?? "");
  return rank < 0 ? WRITE_ORDER.length : rank;
}

class Judge {
  /** An object is decided after everything that it depends on, so this is also the order of writing. */
  readonly items = new Map<StoredObject, PlanItem>();
  readonly #live: LiveState;
  readonly #byKey: ReadonlyMap<string, StoredObject>;
  readonly #byUid: ReadonlyMap<string, StoredObject>;
  readonly #liveByUid: ReadonlyMap<string, StoredObject>;
  readonly #holders: ReadonlyMap<string, StoredObject>;
  readonly #undecided = new Set<StoredObject>();

  constructor(absent: readonly StoredObject[], live: LiveState) {
    const byUid = (objects: readonly StoredObject[]): Map<string, StoredObject> =>
      new Map(objects.filter(({ uid }) => uid !== "").map((object) => [object.uid, object]));
    this.#live = live;
    this.#byKey = new Map(absent.map((object) => [object.key, object]));
    this.#byUid = byUid(absent);
    this.#liveByUid = byUid([...live.objects.values()]);
    this.#holders = new Map(live.services.flatMap((service) => service.allocations.map((each) => [each, service])));
  }

  verdict(object: StoredObject): Verdict {
    const known = this.items.get(object);
    if (known !== undefined) return known;
    if (this.#undecided.has(object) || this.#undecided.size > OWNER_DEPTH_MAX) return refuse("circular ownership");
    this.#undecided.add(object);
    const verdict = this.#check(object) ?? { action: "restore" };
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

  #checkValue({ path, encryption, damage, uid, isTerminating }: StoredObject): Verdict | undefined {
    if (path === undefined) {
      // A manifest that another program stored has no UID.
      const isObject = uid !== "" || encryption !== undefined;
      return isObject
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

  /** The garbage collector keeps an object as long as one of its owners exists. */
  #checkOwners({ owners }: StoredObject): Verdict | undefined {
    const verdicts = owners.map(({ kind, name, uid }) =>
      this.#checkDependency(`owner ${kind} ${name} (UID ${uid})`, {
        live: this.#liveByUid.get(uid),
        planned: this.#byUid.get(uid),
      }),
    );
    return verdicts.includes(undefined) ? undefined : verdicts[0];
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

  #checkService({ key, path, allocations, isReadable }: StoredObject): Verdict | undefined {
    if (path?.resource !== "services") return undefined;
    const taken = allocations.find((each) => (this.#holders.get(each)?.key ?? key) !== key);
    if (taken !== undefined) {
      const holder = this.#holders.get(taken)!.path!;
      return refuse(`its ${taken} is taken by Service ${holder.namespace}/${holder.name}`);
    }
    const canCheck = isReadable && this.#live.services.every((service) => service.isReadable);
    return canCheck
      ? undefined
      : refuse("Services are encrypted or damaged, so its cluster IP and node ports cannot be checked");
  }
}

/** What writing these keys does not bring back, and what could not be checked. */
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
    [
      objects.some((each) => !each.isReadable),
      "encrypted objects and unknown kinds were not checked for owners or a deletionTimestamp",
    ],
  ];
  return warnings.filter(([applies]) => applies).map(([, text]) => text);
}
