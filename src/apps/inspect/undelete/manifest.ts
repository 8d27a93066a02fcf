/** Converts one stored object to a manifest that `kubectl apply` accepts, and that Kubernetes does not delete again. */
import { isJsonObject, stringifyBigJson } from "../../../base/text/big-json.ts";
import { type Document, textAt, valueAt, without } from "../../kubernetes/document.ts";
import { inServedVersion } from "../../kubernetes/served-version.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { ACCOUNT_UID, merged, unbound } from "../rewind/revival.ts";
import type { StoredObject } from "../rewind/stored-object.ts";
import { hasFinished } from "../rewind/warnings.ts";

export interface Manifest {
  readonly document: Document;
  /** How the applied object will differ from the stored one. Each text continues a sentence after its key. */
  readonly changes: readonly string[];
  /** Set if the manifest lacks some of the object's contents. */
  readonly loss: string | undefined;
}

export interface ManifestOptions {
  /** True if a live Service holds this Service's cluster IP or one of its node ports. */
  readonly hasTakenAllocation: boolean | undefined;
  /** Set for a claim whose volume is gone. */
  readonly isUnbound?: boolean | undefined;
  /** The old UIDs of the objects that will be created again. */
  readonly newUids: ReadonlySet<string>;
}

type Paths = readonly (readonly string[])[];
type Adjusted = readonly [document: Document, change?: string];

const below = (parent: string, names: readonly string[]): Paths => names.map((name) => [...parent.split("."), name]);

/** With an owner reference to a UID that no longer exists, the garbage collector would delete the applied object. */
const SERVER_FIELDS: Paths = [
  ["status"],
  ...below("metadata", ["uid", "resourceVersion", "selfLink", "generation", "managedFields", "ownerReferences"]),
  ...below("metadata", ["creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"]),
];
const ALLOCATIONS: Paths = [
  ...below("spec", ["clusterIP", "clusterIPs", "healthCheckNodePort"]),
  ["spec", "ports", "nodePort"],
];
const JOB_SELECTOR: Paths = ["metadata.labels", "spec.selector.matchLabels", "spec.template.metadata.labels"].flatMap(
  (at) => below(at, ["controller-uid", "batch.kubernetes.io/controller-uid"]),
);
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
/** The limit of an object's annotations, less what kubectl adds to the manifest. */
const APPLIED_BYTES_MAX = 256 * 1024 - 256;
const CLAIM_BINDING = below("metadata.annotations", [
  "pv.kubernetes.io/bind-completed",
  "pv.kubernetes.io/bound-by-controller",
]);

export function manifestOf({ entry }: StoredObject, options: ManifestOptions): Manifest {
  const { object, format, notes } = decodeStored(entry);
  const unknown: string[] = [];
  const known = format === "protobuf" && notes.length > 0 ? withoutUnknownFields(object!, unknown) : object!;
  const [document, change] = adjusted(inServedVersion(known), options);
  return {
    document: stripped(document, SERVER_FIELDS),
    changes: change === undefined ? [] : [change],
    loss: unknown.length > 0 ? `it has fields that this release does not know, such as ${unknown[0]}` : undefined,
  };
}

/**
 * Returns the manifest of a live volume that lets a new claim of the same name bind to it. Undefined if it names no
 * claim's UID. The whole volume is exported, because `kubectl apply` removes the fields that a manifest no longer has.
 */
export function reboundVolume(volume: StoredObject): Manifest | undefined {
  const claimRef = valueAt(decodeStored(volume.entry).object, "spec", "claimRef");
  if (textAt(claimRef, "uid") === "") return undefined;
  const manifest = manifestOf(volume, { hasTakenAllocation: false, newUids: new Set() });
  // `kubectl apply` keeps a live field that is absent from the manifest, so these must be present and empty.
  const spec = { claimRef: { uid: "", resourceVersion: "" } };
  // With this, the API server rejects a second apply. Clearing the UID of a bound volume would make its claim Lost.
  const metadata = { resourceVersion: String(volume.entry.modRevision) };
  const claim = `${textAt(claimRef, "namespace")}/${textAt(claimRef, "name")}`;
  const change = `exists, and is exported without the UID in its claimRef, so that claim ${claim} binds to it again. That needs kubectl apply, not create; once it has worked, another apply reports a harmless conflict`;
  return { ...manifest, document: merged(manifest.document, { metadata, spec }), changes: [change] };
}

/** True if a plain `kubectl apply` is rejected, because its copy of the manifest does not fit into the annotations. */
export function needsServerSideApply(manifest: Document): boolean {
  const rest = without(manifest, ["metadata", "annotations", LAST_APPLIED]);
  const bytesOf = (part: Document | undefined): number => Buffer.byteLength(stringifyBigJson(part ?? null));
  return bytesOf(rest) + bytesOf(valueAt(rest, "metadata", "annotations")) > APPLIED_BYTES_MAX;
}

function adjusted(object: Document, { hasTakenAllocation, isUnbound, newUids }: ManifestOptions): Adjusted {
  switch (`${textAt(object, "apiVersion")} ${textAt(object, "kind")}`) {
    case "v1 Service":
      if (!hasTakenAllocation) return [object];
      return [stripped(object, ALLOCATIONS), "gets a new cluster IP and new node ports, because one of them is taken"];
    case "v1 PersistentVolume":
      return [stripped(object, below("spec.claimRef", ["uid", "resourceVersion"]))];
    case "v1 PersistentVolumeClaim":
      return isUnbound
        ? [unbound(object), "gets a new, empty volume, as its own is gone"]
        : [stripped(object, CLAIM_BINDING)];
    case "v1 Pod":
      // The API server rejects a new Pod that has these.
      return [without(object, ["spec", "ephemeralContainers"])];
    case "v1 Secret":
      return adjustedSecret(object, newUids);
    case "batch/v1 Job":
      return adjustedJob(object);
    default:
      return [object];
  }
}

/** Kubernetes deletes a token Secret that names the UID of another ServiceAccount, and rejects the token in it. */
function adjustedSecret(secret: Document, newUids: ReadonlySet<string>): Adjusted {
  const uid = textAt(secret, ...ACCOUNT_UID);
  if (textAt(secret, "type") !== "kubernetes.io/service-account-token" || uid === "") return [secret];
  if (!newUids.has(uid)) return [without(secret, ACCOUNT_UID)];
  return [stripped(secret, [ACCOUNT_UID, ["data", "token"]]), "gets a new token, as its ServiceAccount gets a new UID"];
}

/** A manifest has no status, so a Job that had finished would run again. */
function adjustedJob(job: Document): Adjusted {
  const document = valueAt(job, "spec", "manualSelector") === true ? job : stripped(job, JOB_SELECTOR);
  if (!hasFinished(job)) return [document];
  return [
    merged(document, { spec: { suspend: true } }),
    "had finished, and is suspended so that it does not run again",
  ];
}

/**
 * Removes the protobuf fields that have no name, which the API server would reject. Adds those that are not empty to
 * `lost`.
 */
function withoutUnknownFields(document: Document, lost: string[]): Document {
  if (Array.isArray(document)) return document.map((item) => withoutUnknownFields(item, lost));
  if (!isJsonObject(document)) return document;
  const fields = Object.entries(document).flatMap(([name, value]) => {
    if (!/^#(?:[\d.]+|envelope)$/.test(name)) return [[name, withoutUnknownFields(value, lost)] as const];
    if (value !== 0 && value !== "") lost.push(name);
    return [];
  });
  return Object.fromEntries(fields);
}

function stripped(document: Document, paths: Paths): Document {
  return paths.reduce<Document>(without, document);
}
