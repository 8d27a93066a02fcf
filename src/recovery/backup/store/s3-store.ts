/**
 * An ObjectStore in an S3 bucket, accessed through the AWS SDK. It uses only requests that S3-compatible stores have in
 * common: known lengths and signed payloads, and no checksum trailers, conditional puts or bulk deletes.
 */
import { createHash, getFips } from "node:crypto";
import type { CompletedPart, ListObjectsV2Output, PutObjectRequest, S3 } from "@aws-sdk/client-s3";
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { S3Location } from "../../../etcd/member/config/archive-url.ts";
import { BackOff, type BackOffOptions, brokenDownload } from "./back-off.ts";
import type { ObjectStore, ObjectVersion, StoredObject, Upload } from "./object-store.ts";
import { IDLE_TIMEOUT_MS, s3Agents } from "./s3-agents.ts";
import { CredentialLog } from "./s3-credential-log.ts";
import { describeFailure, S3Error, type SdkError } from "./s3-error.ts";
import { type ObjectPage, OrderedListing } from "./s3-listing.ts";

const CONNECT_TIMEOUT_MS = 5000;

export interface S3StoreOptions extends BackOffOptions {
  /** The maximum number of keys in one page of a listing. */
  readonly pageKeysMax?: number;
  /** Called for each version and delete marker that this client creates in a bucket with versioning. */
  readonly onVersion?: (version: ObjectVersion) => void;
}

type Page = Pick<ListObjectsV2Output, "Contents" | "CommonPrefixes"> & { readonly isLast: boolean };

export class S3Store implements ObjectStore {
  readonly #client: S3;
  readonly #identity: S3;
  readonly #credentialLog: CredentialLog;
  readonly #location: S3Location;
  readonly #options: S3StoreOptions;
  readonly #listing: OrderedListing;
  readonly #backOff: BackOff;

  private constructor(
    { client, identity, logger }: { client: S3; identity: S3; logger: CredentialLog },
    location: S3Location,
    options: S3StoreOptions,
  ) {
    this.#client = client;
    this.#identity = identity;
    this.#credentialLog = logger;
    this.#location = location;
    this.#options = options;
    this.#listing = new OrderedListing((folder, after) => this.#objectPages(folder, after));
    this.#backOff = new BackOff(options);
  }

  /** Loads the SDK and creates the store. Sends no request. */
  static async open(location: S3Location, options: S3StoreOptions = {}): Promise<S3Store> {
    const { env } = process;
    // The SDK offers these two settings only as environment variables. A worker thread changes only its own copy of the
    // environment.
    if (!location.instanceMetadata) env.AWS_EC2_METADATA_DISABLED = "true";
    env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = "true";
    const endpoint = location.endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL;
    const caFile = location.caFile || env.AWS_CA_BUNDLE;
    const sdk = await import("@aws-sdk/client-s3");
    const agents = await s3Agents(caFile, env);
    const timeouts = { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout: IDLE_TIMEOUT_MS };
    const common = {
      region: location.region || env.AWS_REGION || env.AWS_DEFAULT_REGION || "us-east-1",
      defaultsMode: "standard",
    } as const;
    const logger = new CredentialLog();
    // Look up credentials with a separate client, because the SDK calls STS with that client's agents.
    const identity = new sdk.S3({ ...common, logger, requestHandler: { ...timeouts, ...agents.credentials } });
    const client = new sdk.S3({
      ...common,
      ...(endpoint ? { endpoint } : {}),
      credentials: identity.config.credentials,
      followRegionRedirects: true,
      maxAttempts: 1,
      forcePathStyle: location.pathStyle ?? Boolean(endpoint),
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      // For requests with `Expect: 100-continue`, the SDK creates a new agent, which would lack the private CA.
      expectContinueHeader: false,
      requestHandler: { ...timeouts, ...agents.store },
    });
    // The SDK adds the operation's name to the query as `x-id`. S3 does not need it, and some stores, such as Google's,
    // may reject it.
    if (endpoint)
      client.middlewareStack.add(
        (next) => (args) => {
          delete (args.request as { query: Record<string, unknown> }).query["x-id"];
          return next(args);
        },
        { step: "build" },
      );
    return new S3Store({ client, identity, logger }, location, options);
  }

  async folders(folder: string): Promise<string[]> {
    const names = new Set<string>();
    const start = this.#location.prefix + folder;
    for await (const { CommonPrefixes = [], Contents = [] } of this.#pages(folder, { Delimiter: "/" })) {
      // Also derive folders from object keys, because a store that ignores the delimiter returns objects instead of
      // prefixes.
      for (const path of [
        ...CommonPrefixes.map(({ Prefix }) => `${Prefix}/`),
        ...Contents.map(({ Key = "" }) => Key),
      ]) {
        const end = path.indexOf("/", start.length);
        if (path.startsWith(start) && end > start.length) names.add(path.slice(start.length, end));
      }
    }
    return [...names].sort();
  }

  list(folder: string, after = ""): AsyncGenerator<StoredObject> {
    return this.#listing.list(folder, after);
  }

  async *#objectPages(folder: string, after: string): AsyncGenerator<ObjectPage> {
    const { prefix } = this.#location;
    try {
      for await (const { Contents = [], isLast } of this.#pages(folder, after ? { StartAfter: prefix + after } : {})) {
        const objects = Contents.flatMap(({ Key = "", Size = 0 }) =>
          // Some stores list folders as empty objects.
          Key.startsWith(prefix + folder) && !Key.endsWith("/") ? { key: Key.slice(prefix.length), bytes: Size } : [],
        );
        yield { objects, isLast };
      }
    } catch (error) {
      const isRefused = error instanceof S3Error && (error.httpStatus === 400 || error.httpStatus === 501);
      if (after === "" || !isRefused) throw error;
      yield* this.#objectPages(folder, "");
    }
  }

  async *#pages(folder: string, query: { Delimiter?: string; StartAfter?: string }): AsyncGenerator<Page> {
    const common = { Delimiter: query.Delimiter, MaxKeys: this.#options.pageKeysMax };
    let next: { StartAfter?: string; ContinuationToken?: string; Marker?: string } = query;
    for (;;) {
      const page: ListObjectsV2Output = await this.#request("list", folder, ({ Bucket, Key }, options) => {
        const request = { Bucket, Prefix: Key, ...common, ...next };
        return next.Marker ? this.#client.listObjects(request, options) : this.#client.listObjectsV2(request, options);
      });
      const { NextContinuationToken: token, IsTruncated = Boolean(token), Contents, CommonPrefixes } = page;
      // A store that supports only version 1 of ListObjects returns no token. Continue from the last key or prefix
      // instead.
      const position = token || [Contents?.at(-1)?.Key ?? "", CommonPrefixes?.at(-1)?.Prefix ?? ""].sort()[1]!;
      if (IsTruncated && (!position || position === (next.ContinuationToken ?? next.Marker)))
        throw new ToolError(`cannot list ${this.#url(folder)}: the store does not continue a truncated listing`);
      yield { ...page, isLast: !IsTruncated };
      if (!IsTruncated) return;
      next = token ? { ContinuationToken: token } : { Marker: position };
    }
  }

  async read(key: string, offset: number, length: number): Promise<Uint8Array> {
    if (length === 0) return EMPTY_BYTES;
    const Range = `bytes=${offset}-${offset + length - 1}`;
    return await this.#request("read", key, async (object, options) => {
      const { Body, ContentRange, $metadata } = await this.#client.getObject({ ...object, Range }, options);
      try {
        if ($metadata.httpStatusCode === 206 || ContentRange) return await Body!.transformToByteArray();
        return await rangeOf(Body as AsyncIterable<Uint8Array>, { offset, length });
      } catch {
        throw brokenDownload();
      }
    });
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const result = await this.#request("write", key, (object, options) =>
      this.#client.putObject({ ...object, ...this.#encryption(), ...payload(bytes) }, options),
    );
    this.#reportVersion(key, result);
  }

  async upload(key: string): Promise<Upload> {
    const client = this.#client;
    // S3 accepts a part's SHA-256 only if the upload announces it, and then wants it again in the list of parts.
    const ChecksumAlgorithm = getFips() ? "SHA256" : undefined;
    const { UploadId } = await this.#request("write", key, (object, options) =>
      client.createMultipartUpload({ ...object, ...this.#encryption(), ChecksumAlgorithm }, options),
    );
    const Parts: CompletedPart[] = [];
    return {
      addPart: (bytes) =>
        this.#request("write", key, async (object, options) => {
          const PartNumber = Parts.length + 1;
          const part = payload(bytes);
          const { ETag } = await client.uploadPart({ ...object, UploadId, PartNumber, ...part }, options);
          Parts.push({ PartNumber, ETag, ChecksumSHA256: part.ChecksumSHA256 });
        }),
      complete: () =>
        this.#request("write", key, async (object, options) => {
          const request = { ...object, UploadId, MultipartUpload: { Parts } };
          this.#reportVersion(key, await client.completeMultipartUpload(request, options));
        }),
      abort: () =>
        this.#request("abort the upload of", key, async (object, options) => {
          await client.abortMultipartUpload({ ...object, UploadId }, options);
        }),
    };
  }

  async remove(key: string): Promise<void> {
    try {
      const result = await this.#request("remove", key, (object, options) =>
        this.#client.deleteObject(object, options),
      );
      this.#reportVersion(key, result);
    } catch (error) {
      // Unlike S3, some stores return an error for deleting a missing object.
      if (!(error instanceof S3Error && ["NoSuchKey", "NotFound"].includes(error.code))) throw error;
    }
  }

  async removeEmptyFolder(folder: string): Promise<void> {
    const [, parent = "", name = ""] = /^(.*\/)?([^/]+)\/$/.exec(folder) ?? [];
    if (!(await this.folders(parent)).includes(name)) return;
    for await (const _object of this.list(folder)) return;
    const removeTree = async (path: string): Promise<void> => {
      for (const child of await this.folders(path)) await removeTree(`${path}${child}/`);
      await this.remove(path);
    };
    await removeTree(folder);
  }

  async removeVersion({ key, versionId }: ObjectVersion): Promise<void> {
    await this.#request("remove a version of", key, (object, options) =>
      this.#client.deleteObject({ ...object, VersionId: versionId }, options),
    );
  }

  async hasVersioning(): Promise<boolean> {
    const { Status } = await this.#request("read the versioning of", "", ({ Bucket }, options) =>
      this.#client.getBucketVersioning({ Bucket }, options),
    );
    return Status === "Enabled";
  }

  close(): void {
    this.#backOff.close();
    this.#client.destroy();
    this.#identity.destroy();
  }

  #encryption(): Pick<PutObjectRequest, "ServerSideEncryption" | "SSEKMSKeyId"> {
    return { ServerSideEncryption: this.#location.sse, SSEKMSKeyId: this.#location.sseKmsKeyId };
  }

  #reportVersion(key: string, { VersionId }: { readonly VersionId?: string | undefined }): void {
    if (VersionId) this.#options.onVersion?.({ key, versionId: VersionId });
  }

  #url(key: string): string {
    return `s3://${this.#location.bucket}/${this.#location.prefix}${key}`;
  }

  /**
   * Returns the secrets to redact from an error. The SDK has cached the credentials that it signed the request with.
   */
  async #secrets(): Promise<string[]> {
    const found = await this.#client.config.credentials().catch(() => undefined);
    return [found?.accessKeyId, found?.secretAccessKey, found?.sessionToken].flatMap((secret) => secret || []);
  }

  async #request<T>(
    verb: string,
    key: string,
    send: (object: { Bucket: string; Key: string }, options: { abortSignal: AbortSignal }) => Promise<T>,
  ): Promise<T> {
    const { bucket, prefix } = this.#location;
    return await this.#backOff.run(
      (abortSignal) => send({ Bucket: bucket, Key: prefix + key }, { abortSignal }),
      async (error) => {
        const failure = error as SdkError;
        const secrets = failure.$metadata?.httpStatusCode === undefined ? [] : await this.#secrets();
        const reason = describeFailure(failure, secrets, this.#credentialLog);
        return new S3Error(`cannot ${verb} ${this.#url(key)}: ${reason}`, failure);
      },
    );
  }
}

/**
 * Returns a request body with its checksum, which a bucket with Object Lock requires. All stores support MD5, but FIPS
 * mode forbids it, so SHA-256 is used there.
 */
function payload(Body: Uint8Array): { Body: Uint8Array; ContentMD5?: string; ChecksumSHA256?: string } {
  const digest = (algorithm: string): string => createHash(algorithm).update(Body).digest("base64");
  return getFips() ? { Body, ChecksumSHA256: digest("sha256") } : { Body, ContentMD5: digest("md5") };
}

/** Extracts a byte range from the response of a store that ignores `Range` and sends the whole object. */
async function rangeOf(
  body: AsyncIterable<Uint8Array>,
  { offset, length }: { readonly offset: number; readonly length: number },
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let at = 0;
  for await (const chunk of body) {
    if (at + chunk.length > offset) chunks.push(chunk.subarray(Math.max(0, offset - at), offset + length - at));
    at += chunk.length;
    if (at > offset + length) break;
  }
  return concatBytes(chunks);
}
