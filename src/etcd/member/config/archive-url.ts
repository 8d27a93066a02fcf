/**
 * Archive URLs: a directory, `file:///dir`, `s3://bucket/prefix?options` and `azblob://container/prefix?options`.
 * `dir`, `file:dir` and `file://./dir` are relative to the working directory. Errors never quote the URL, which may
 * hold a secret.
 */
import { existsSync } from "node:fs";
import { isAbsolute, resolve } from "node:path";

/** The folder of an archive that holds its backup histories. */
export const ROOT = "format-1/";

export interface S3Location {
  readonly kind: "s3";
  readonly bucket: string;
  /** The key prefix. It is empty or ends with a slash. */
  readonly prefix: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly pathStyle: boolean | undefined;
  readonly caFile: string | undefined;
  readonly instanceMetadata: boolean;
  /** The kind of server-side encryption to request. */
  readonly sse?: (typeof SSE_KINDS)[number] | undefined;
  readonly sseKmsKeyId?: string | undefined;
}

export interface AzureLocation {
  readonly kind: "azure";
  readonly container: string;
  /** The blob name prefix. It is empty or ends with a slash. */
  readonly prefix: string;
  readonly account: string | undefined;
  readonly endpoint: string | undefined;
  readonly caFile: string | undefined;
  readonly instanceMetadata: boolean;
}

export type ArchiveLocation = S3Location | AzureLocation | { readonly kind: "file"; readonly path: string };

export type ArchiveUrlResult =
  { readonly ok: true; readonly location: ArchiveLocation } | { readonly ok: false; readonly reason: string };

const S3_OPTIONS = ["endpoint", "region", "path-style", "ca-file", "instance-metadata", "sse", "sse-kms-key-id"];
const SSE_KINDS = ["AES256", "aws:kms"] as const;
const AZURE_OPTIONS = ["account", "endpoint", "ca-file", "instance-metadata"];
export const ARCHIVE_URL_OPTIONS: readonly string[] = [...S3_OPTIONS, ...AZURE_OPTIONS];
export const AZURE_ACCOUNT: RegExp = /^[a-z0-9]{3,24}$/;
const SCHEME = /^(?:(?:s3|azblob):\/\/|file:)/i;
/**
 * Matches an unknown scheme, `host:/path`, or a mistyped bucket URL. Treating these as directories would hide the
 * mistake.
 */
const MISTYPED_URL = /^[^/]*:\/|^(?:s3|azblob)(?::|\/\/)|\?[\w-]+=/i;
const RELATIVE_FILE_URL = /^file:(?:\/\/(?=\.\.?(?:\/|$)))?(?=[^/])/i;
const NO_CREDENTIALS = "credentials do not belong in the URL: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
const NO_AZURE_CREDENTIALS = "credentials do not belong in the URL: set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN";

/**
 * True if an argument names an archive rather than a snapshot file or a data directory. A plain path qualifies only if
 * it contains an archive.
 */
export function isArchiveUrl(text: string): boolean {
  return SCHEME.test(text) || (text !== "" && existsSync(`${text}/${ROOT}`) && !existsSync(`${text}/member`));
}

export function parseArchiveUrl(text: string): ArchiveUrlResult {
  const location = locationOrReason(text.trim());
  return typeof location === "string" ? { ok: false, reason: location } : { ok: true, location };
}

/** Makes the paths in an archive URL absolute, for a suggested command that may be run from another directory. */
export function absoluteArchiveUrl(text: string): string {
  const trimmed = text.trim();
  const location = locationOrReason(trimmed);
  if (typeof location === "string") return text;
  if (location.kind === "file") return trimmed.startsWith("/") || /^file:\/\/\//i.test(trimmed) ? text : location.path;
  if (location.caFile === undefined || isAbsolute(location.caFile)) return text;
  const caFile = encodeURIComponent(resolve(location.caFile)).replaceAll("%2F", "/");
  return trimmed.replace(/(?<=[?&]ca-file=)[^&]*/g, caFile);
}

function directoryOrReason(path: string): ArchiveLocation | string {
  if (/^~\w*(?:\/|$)/.test(path)) return "~ was not expanded: write the directory's full path";
  return resolve(path) === "/" ? "expected a directory below /" : { kind: "file", path: resolve(path) };
}

function locationOrReason(text: string): ArchiveLocation | string {
  if (/^\.{0,2}\//.test(text) || (text !== "" && !SCHEME.test(text) && !MISTYPED_URL.test(text)))
    return directoryOrReason(text);
  const relative = RELATIVE_FILE_URL.test(text) ? text.replace(RELATIVE_FILE_URL, "") : undefined;
  // A relative path is parsed as a URL only for validation, because URL parsing would drop its `..` parts.
  const whole = relative === undefined ? text : `file:///${relative}`;
  if (!SCHEME.test(whole) || !URL.canParse(whole))
    return "expected s3://bucket/prefix, azblob://container/prefix, file:///directory or a directory";
  const url = new URL(whole);
  const isAzure = url.protocol === "azblob:";
  if (url.username !== "" || url.password !== "") return isAzure ? NO_AZURE_CREDENTIALS : NO_CREDENTIALS;
  if (url.hash !== "") return "write # as %23";
  let path: string;
  try {
    path = decodeURIComponent(relative ?? url.pathname)
      .split("/")
      .filter(Boolean)
      .join("/");
  } catch {
    return "write % as %25";
  }
  if (url.protocol === "s3:") return s3Location(url, path);
  if (isAzure) return azureLocation(url, path);
  // Usually the third slash is missing. Reading this as a relative path would put the backup on the wrong disk.
  if (url.host !== "") return "a file URL needs three slashes: file:///directory, or ./directory for a relative path";
  if (url.search !== "") return "a file URL takes no options";
  return directoryOrReason(relative === undefined ? `/${path}` : path);
}

function optionProblem(
  options: ReadonlyMap<string, string>,
  known: readonly string[],
  noCredentials: string,
): string | undefined {
  for (const [name, value] of options) {
    if (!known.includes(name)) return `unknown option ${JSON.stringify(name)}; known are ${known.join(", ")}`;
    if (value === "") return `option ${name} needs a value`;
    if ((name === "path-style" || name === "instance-metadata") && value !== "true" && value !== "false")
      return `option ${name} must be true or false`;
  }
  const endpoint = options.get("endpoint");
  if (endpoint?.includes("@")) return noCredentials;
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    return "option endpoint must be an http:// or https:// URL";
  return undefined;
}

function azureLocation({ host, searchParams }: URL, path: string): AzureLocation | string {
  if (!/^(?=.{3,63}$)[a-z0-9]+(-[a-z0-9]+)*$/.test(host))
    return "expected a container name after azblob://, of 3 to 63 lowercase letters, digits and hyphens; name the account with ?account=NAME";
  const options = new Map(searchParams);
  const [account, endpoint] = [options.get("account"), options.get("endpoint")];
  if (options.has("sig") || /[?#]/.test(endpoint ?? "")) return NO_AZURE_CREDENTIALS;
  const problem = optionProblem(options, AZURE_OPTIONS, NO_AZURE_CREDENTIALS);
  if (problem !== undefined) return problem;
  if (account !== undefined && !AZURE_ACCOUNT.test(account))
    return "option account must be 3 to 24 lowercase letters and digits";
  return {
    kind: "azure",
    container: host,
    prefix: path === "" ? "" : `${path}/`,
    account,
    endpoint,
    caFile: options.get("ca-file"),
    instanceMetadata: options.get("instance-metadata") === "true",
  };
}

function s3Location({ host, searchParams }: URL, path: string): S3Location | string {
  if (!/^[\w.-]+$/.test(host))
    return "expected a bucket name after s3://; name a server with ?endpoint=https://host:port";
  const options = new Map(searchParams);
  const problem = optionProblem(options, S3_OPTIONS, NO_CREDENTIALS);
  if (problem !== undefined) return problem;
  const endpoint = options.get("endpoint");
  const sseKmsKeyId = options.get("sse-kms-key-id");
  const sseText = options.get("sse") ?? (sseKmsKeyId && "aws:kms");
  const sse = SSE_KINDS.find((kind) => kind.toLowerCase() === sseText?.toLowerCase());
  if (sseText !== undefined && sse === undefined) return `option sse must be ${SSE_KINDS.join(" or ")}`;
  if (sseKmsKeyId !== undefined && sse !== "aws:kms") return "option sse-kms-key-id needs sse=aws:kms";
  if (/[^!-~]/.test(sseKmsKeyId ?? "")) return "option sse-kms-key-id must be the ID, alias or ARN of a key";
  return {
    kind: "s3",
    bucket: host,
    prefix: path === "" ? "" : `${path}/`,
    endpoint,
    region: options.get("region"),
    pathStyle: options.has("path-style") ? options.get("path-style") === "true" : undefined,
    caFile: options.get("ca-file"),
    instanceMetadata: options.get("instance-metadata") === "true",
    sse,
    sseKmsKeyId,
  };
}
