/**
 * An archive in an S3 bucket, through the AWS SDK. Only requests that S3-compatible stores share are used: known
 * lengths and signed payloads, no checksum trailers, no conditional puts and no bulk deletes.
 */
import { readFileSync } from "node:fs";
import type { S3 } from "@aws-sdk/client-s3";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../tool-environment.ts";
import type { S3Location } from "./archive-url.ts";
import type { ObjectStore, StoredObject, Upload } from "./object-store.ts";

const CONNECT_TIMEOUT_MS = 5000;
const IDLE_TIMEOUT_MS = 20_000;
/** For one request with its retries. No request carries more than one part. */
const REQUEST_TIMEOUT_MS = 120_000;
const DOWNLOAD_ATTEMPTS = 3;

export class S3Store implements ObjectStore {
  readonly #client: S3;
  readonly #location: S3Location;

  private constructor(client: S3, location: S3Location) {
    this.#client = client;
    this.#location = location;
  }

  /** Loads the SDK. Sends no request. */
  static async open(location: S3Location): Promise<S3Store> {
    const { env } = process;
    // The SDK has no options for these two. A worker changes only its own copy of the environment.
    if (!location.instanceMetadata) env.AWS_EC2_METADATA_DISABLED = "true";
    env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = "true";
    const endpoint = location.endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL;
    const caFile = location.caFile || env.AWS_CA_BUNDLE;
    const sdk = await import("@aws-sdk/client-s3");
    const client = new sdk.S3({
      ...(endpoint ? { endpoint } : {}),
      region: location.region || env.AWS_REGION || env.AWS_DEFAULT_REGION || "us-east-1",
      followRegionRedirects: true,
      forcePathStyle: location.pathStyle ?? Boolean(endpoint),
      defaultsMode: "standard",
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      // For such requests the SDK makes a new agent, which lacks the private CA.
      expectContinueHeader: false,
      requestHandler: {
        connectionTimeout: CONNECT_TIMEOUT_MS,
        socketTimeout: IDLE_TIMEOUT_MS,
        ...(caFile ? { httpsAgent: { ca: readAuthorities(caFile) } } : {}),
      },
    });
    return new S3Store(client, location);
  }

  async folders(folder: string): Promise<string[]> {
    const names: string[] = [];
    const start = this.#location.prefix.length + folder.length;
    for await (const { CommonPrefixes = [] } of this.#pages(folder, { Delimiter: "/" }))
      for (const { Prefix = "" } of CommonPrefixes) names.push(Prefix.slice(start, -1));
    return names.sort();
  }

  async *list(folder: string, after?: string): AsyncGenerator<StoredObject> {
    const { prefix } = this.#location;
    let last = after ?? "";
    for await (const { Contents = [] } of this.#pages(folder, after ? { StartAfter: prefix + after } : {})) {
      const page = Contents.map(({ Key = "", Size = 0 }) => ({ key: Key.slice(prefix.length), bytes: Size }));
      for (const object of page.sort((a, b) => (a.key < b.key ? -1 : 1))) {
        if (object.key < last) throw new ToolError("this store does not list objects in key order");
        if (object.key !== last) yield object;
        last = object.key;
      }
    }
  }

  async *#pages(folder: string, query: { Delimiter?: string; StartAfter?: string }) {
    let ContinuationToken: string | undefined;
    do {
      const page = await this.#request("list", folder, ({ Bucket, Key }, options) =>
        this.#client.listObjectsV2({ Bucket, Prefix: Key, ContinuationToken, ...query }, options),
      );
      yield page;
      ContinuationToken = page.NextContinuationToken;
    } while (ContinuationToken);
  }

  async read(key: string, offset: number, length: number): Promise<Uint8Array> {
    if (length === 0) return EMPTY_BYTES;
    const Range = `bytes=${offset}-${offset + length - 1}`;
    return await this.#request("read", key, async (object, options) => {
      for (let attempt = 1; ; attempt++) {
        const { Body } = await this.#client.getObject({ ...object, Range }, options);
        try {
          return await Body!.transformToByteArray();
        } catch (error) {
          // The SDK retries a request only until the response begins.
          if (attempt === DOWNLOAD_ATTEMPTS) throw error;
        }
      }
    });
  }

  async put(key: string, Body: Uint8Array): Promise<void> {
    await this.#request("write", key, (object, options) => this.#client.putObject({ ...object, Body }, options));
  }

  async upload(key: string): Promise<Upload> {
    const client = this.#client;
    const { UploadId } = await this.#request("write", key, (object, options) =>
      client.createMultipartUpload(object, options),
    );
    const Parts: { PartNumber: number; ETag: string | undefined }[] = [];
    return {
      addPart: (Body) =>
        this.#request("write", key, async (object, options) => {
          const PartNumber = Parts.length + 1;
          const { ETag } = await client.uploadPart({ ...object, UploadId, PartNumber, Body }, options);
          Parts.push({ PartNumber, ETag });
        }),
      complete: () =>
        this.#request("write", key, async (object, options) => {
          await client.completeMultipartUpload({ ...object, UploadId, MultipartUpload: { Parts } }, options);
        }),
      abort: () =>
        this.#request("abort the upload of", key, async (object, options) => {
          await client.abortMultipartUpload({ ...object, UploadId }, options);
        }),
    };
  }

  async remove(key: string): Promise<void> {
    await this.#request("remove", key, (object, options) => this.#client.deleteObject(object, options));
  }

  close(): void {
    this.#client.destroy();
  }

  async #request<T>(
    verb: string,
    key: string,
    send: (object: { Bucket: string; Key: string }, options: { abortSignal: AbortSignal }) => Promise<T>,
  ): Promise<T> {
    const { bucket, prefix } = this.#location;
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), REQUEST_TIMEOUT_MS).unref();
    try {
      return await send({ Bucket: bucket, Key: prefix + key }, { abortSignal: abort.signal });
    } catch (error) {
      // No cause is attached: the SDK's errors carry the signed request.
      throw new ToolError(`cannot ${verb} s3://${bucket}/${prefix}${key}: ${describe(error as Error)}`);
    } finally {
      clearTimeout(timer);
    }
  }
}

/** A store's own message is left out, because some repeat the access key or the session token. */
function describe(error: NodeJS.ErrnoException & { $metadata?: { httpStatusCode?: number } }): string {
  const status = error.$metadata?.httpStatusCode;
  if (status !== undefined) return `${error.name} (HTTP ${status})`;
  if (error.name === "CredentialsProviderError")
    return "no usable credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add instance-metadata=true to the URL for an instance role";
  return error.name === "AbortError" ? "timed out" : error.message || (error.code ?? error.name);
}

function readAuthorities(path: string): string {
  try {
    const pem = readFileSync(path, "utf8").trim();
    if (!pem.includes("-----BEGIN CERTIFICATE-----")) throw new Error("it holds no PEM certificate");
    return pem;
  } catch (error) {
    throw new ToolError(`cannot use the CA file ${path}: ${reasonOf(error)}`);
  }
}
