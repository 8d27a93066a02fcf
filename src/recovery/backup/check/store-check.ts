/**
 * Implements `backup check`: runs the test of `round-trip.ts` on a directory, bucket or container, explains the
 * failures, and removes the test data.
 */
import { existsSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { dirname } from "node:path";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { NodeRandom } from "../../../base/io/node/random.ts";
import { type AzureLocation, parseArchiveUrl, type S3Location } from "../../../etcd/member/config/archive-url.ts";
import { randomHex } from "../archive/object-names.ts";
import { AzureStore } from "../store/azure-store.ts";
import { DirectoryStore } from "../store/directory-store.ts";
import type { ObjectVersion } from "../store/object-store.ts";
import { S3Error } from "../store/s3-error.ts";
import { S3Store, type S3StoreOptions } from "../store/s3-store.ts";
import { AZURE_VERSIONING, azureAdviceOn, azurePreconditions, isAzureDenied, SOFT_DELETE } from "./azure-findings.ts";
import { RoundTrip, STEPS, type Step } from "./round-trip.ts";

export interface StepReport {
  readonly name: Step;
  readonly result: "ok" | "failed" | "not tried";
  readonly problem: string | undefined;
  readonly advice: string | undefined;
}

export interface CheckReport {
  readonly ok: boolean;
  readonly steps: readonly StepReport[];
  readonly warnings: readonly string[];
  /** Test data that could not be removed. */
  readonly leftovers: readonly string[];
}

/** Hints for the S3 error codes that are not caused by a missing permission. */
const ADVICE_BY_CODE: ReadonlyMap<string, string> = new Map([
  ["NoSuchBucket", "create the bucket, or correct its name"],
  ["InvalidAccessKeyId", "check AWS_ACCESS_KEY_ID and the URL's endpoint option"],
  ["SignatureDoesNotMatch", "check AWS_SECRET_ACCESS_KEY"],
  ["ExpiredToken", "renew the credentials"],
  // The generic code "Error" means that the AWS SDK could not parse the response.
  ["Error", "check the URL's endpoint option, and any proxy in between"],
  ["RequestTimeTooSkewed", "correct this machine's clock"],
  ["AuthorizationHeaderMalformed", "check the URL's region option"],
]);

/**
 * How long a request is retried. This outlasts brief throttling, but still finishes soon if a store always fails one
 * kind of request.
 */
const PATIENCE_MS = 10_000;

const VERSIONING =
  "the bucket has versioning, so retention frees no space unless a lifecycle rule has NoncurrentVersionExpiration " +
  "and ExpiredObjectDeleteMarker";

export async function checkStore(url: string, signal?: AbortSignal): Promise<CheckReport> {
  const parsed = parseArchiveUrl(url);
  if (!parsed.ok) throw new ToolError(`invalid backup URL: ${parsed.reason}`);
  const { location } = parsed;
  const folder = `check-${randomHex(new NodeRandom())}/`;
  if (location.kind === "azure") return await checkContainer(location, folder, signal);
  return await (location.kind === "s3"
    ? checkBucket(location, folder, signal)
    : checkDirectory(location, folder, signal));
}

async function checkDirectory(
  { path }: { readonly path: string },
  folder: string,
  signal?: AbortSignal,
): Promise<CheckReport> {
  const missing: string[] = [];
  for (let each = path; !existsSync(each); each = dirname(each)) missing.push(each);
  const trip = new RoundTrip(new DirectoryStore(path), folder, signal);
  await trip.run(() => true);
  // Remove the directories that the check created. If root owned them, the member's user could not write there.
  for (const each of missing.filter(existsSync)) await rmdir(each).catch(() => trip.leftovers.push(each));
  const isNew = missing.length > 0 && trip.results.get("list") === undefined;
  return reportOn(trip, isNew ? [`${missing.at(-1)} does not exist yet; if it should, check the mount`] : []);
}

async function checkBucket(location: S3Location, folder: string, signal?: AbortSignal): Promise<CheckReport> {
  const versions: ObjectVersion[] = [];
  const store = await S3Store.open(location, storeOptions(versions, signal));
  try {
    const trip = new RoundTrip(store, folder, signal);
    await trip.run((error) => !isDenied(error));
    await removeVersions(store, versions, { trip, folder });
    // Ignore a failure to read the versioning setting: members do not need that permission, and not every store
    // supports the call.
    const hasVersioning =
      versions.some(({ versionId }) => versionId !== "null") ||
      (trip.results.has("delete") && (await store.hasVersioning().catch(() => false)));
    return reportOn(trip, hasVersioning ? [VERSIONING] : [], (step, error) => adviceOn(step, error, location));
  } finally {
    store.close();
  }
}

async function checkContainer(location: AzureLocation, folder: string, signal?: AbortSignal): Promise<CheckReport> {
  const versions: ObjectVersion[] = [];
  let hasSoftDelete = false;
  const store = await AzureStore.open(location, {
    ...storeOptions(versions, signal),
    onSoftDelete: () => {
      hasSoftDelete = true;
    },
  });
  try {
    const trip = new RoundTrip(store, folder, signal);
    await trip.run((error) => !isAzureDenied(error), azurePreconditions(store));
    await removeVersions(store, versions, { trip, folder });
    const warnings = [...(versions.length > 0 ? [AZURE_VERSIONING] : []), ...(hasSoftDelete ? [SOFT_DELETE] : [])];
    return reportOn(trip, warnings, azureAdviceOn);
  } finally {
    store.close();
  }
}

function storeOptions(versions: ObjectVersion[], signal: AbortSignal | undefined): S3StoreOptions {
  // With small pages, a few objects are enough to test a paginated listing.
  return { pageKeysMax: 3, onVersion: (version) => versions.push(version), patienceMs: PATIENCE_MS, signal };
}

async function removeVersions(
  store: S3Store | AzureStore,
  versions: readonly ObjectVersion[],
  { trip, folder }: { readonly trip: RoundTrip; readonly folder: string },
): Promise<void> {
  const locked = new Set<string>();
  for (const version of versions) {
    // If a version cannot be removed, keep the key's delete marker too. Otherwise that version would become visible
    // again.
    if (locked.has(version.key)) continue;
    await store.removeVersion(version).catch((error: unknown) => {
      if (locked.add(version.key).size === 1) trip.leftovers.push(`old versions in ${folder}: ${reasonOf(error)}`);
    });
  }
}

function reportOn(
  { results, leftovers }: RoundTrip,
  warnings: readonly string[],
  advise?: (step: Step, error: Error) => string | undefined,
): CheckReport {
  const steps = (Object.keys(STEPS) as Step[]).map((name): StepReport => {
    const error = results.get(name);
    const result = error ? "failed" : results.has(name) ? "ok" : "not tried";
    return { name, result, problem: error?.message, advice: error && advise?.(name, error) };
  });
  return { ok: steps.every(({ result }) => result === "ok"), steps, warnings, leftovers };
}

function isDenied(error: Error): boolean {
  if (!(error instanceof S3Error) || ADVICE_BY_CODE.has(error.code)) return false;
  return error.httpStatus === 403 || error.code === "AccessDenied";
}

function adviceOn(step: Step, error: Error, { sse }: S3Location): string | undefined {
  if (!isDenied(error)) return error instanceof S3Error ? ADVICE_BY_CODE.get(error.code) : undefined;
  const permission = STEPS[step];
  const allow = `allow ${permission}`;
  if (step === "delete") return `${allow}; until then s3:PutObject is not tested, as its objects would stay`;
  if (permission !== "s3:PutObject" && permission !== "s3:GetObject") return allow;
  if (sse === "aws:kms") return `${allow}, and kms:GenerateDataKey and kms:Decrypt on the key`;
  return step === "write" && sse === undefined
    ? `${allow}; if the bucket's policy demands encryption, add sse=AES256 or sse=aws:kms to the URL`
    : allow;
}
