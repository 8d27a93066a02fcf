/** An ObjectStore in an Azure Blob Storage container, accessed through the Azure SDK. Every object is a block blob. */
import { createHash, getFips, randomBytes } from "node:crypto";
import type { Readable } from "node:stream";
import type { BlobClient, BlockBlobClient } from "@azure/storage-blob";
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { AzureLocation } from "../../../etcd/member/config/archive-url.ts";
import { type AzureAccess, azureAccess, secretsOf } from "./azure-access.ts";
import { type AzureClient, azureClient } from "./azure-client.ts";
import { AzureError, NOT_AZURE } from "./azure-error.ts";
import { type PageRequest, type ReadPage, ResumingListing } from "./azure-listing.ts";
import { BackOff, type BackOffOptions, brokenDownload } from "./back-off.ts";
import type { ObjectStore, ObjectVersion, StoredObject, Upload } from "./object-store.ts";

export interface AzureStoreOptions extends BackOffOptions {
  /** The maximum number of keys in one page of a listing. */
  readonly pageKeysMax?: number;
  /** Called for each blob version that this client creates in an account with versioning. */
  readonly onVersion?: (version: ObjectVersion) => void;
  /** Called for each deletion that is only a soft delete, after which the account still keeps the blob. */
  readonly onSoftDelete?: () => void;
}

export class AzureStore implements ObjectStore {
  readonly #client: AzureClient;
  readonly #location: AzureLocation;
  readonly #access: AzureAccess;
  readonly #pageKeysMax: number;
  readonly #options: AzureStoreOptions;
  readonly #listing: ResumingListing;
  readonly #backOff: BackOff;

  private constructor(client: AzureClient, location: AzureLocation, access: AzureAccess, options: AzureStoreOptions) {
    this.#client = client;
    this.#location = location;
    this.#access = access;
    this.#pageKeysMax = options.pageKeysMax ?? 1000;
    this.#options = options;
    this.#listing = new ResumingListing((request) => this.#objectPage(request));
    this.#backOff = new BackOff(options);
  }

  /** Loads the SDK and creates the store. Sends no request. */
  static async open(location: AzureLocation, options: AzureStoreOptions = {}): Promise<AzureStore> {
    const access = azureAccess(location, process.env);
    return new AzureStore(await azureClient(location, access), location, access, options);
  }

  async folders(folder: string): Promise<string[]> {
    const prefix = this.#location.prefix + folder;
    const names = new Set<string>();
    let marker: string | undefined;
    do {
      const page = await this.#request("list", folder, (abortSignal) => {
        const listing = this.#client.container.listBlobsByHierarchy("/", { abortSignal, ...(prefix && { prefix }) });
        return firstPage(listing, { marker, keysMax: this.#pageKeysMax });
      });
      for (const { name } of page.segment.blobPrefixes ?? []) names.add(name.slice(prefix.length, -1));
      marker = page.continuationToken || undefined;
    } while (marker !== undefined);
    names.delete("");
    return [...names].sort();
  }

  list(folder: string, after = ""): AsyncGenerator<StoredObject> {
    return this.#listing.list(folder, after);
  }

  async #objectPage({ folder, keysMax, startFrom, marker }: PageRequest): ReturnType<ReadPage> {
    const root = this.#location.prefix;
    const prefix = root + folder;
    const page = await this.#request("list", folder, (abortSignal) => {
      const options = { abortSignal, ...(prefix && { prefix }), ...(startFrom && { startFrom: root + startFrom }) };
      const listing = this.#client.container.listBlobsFlat(options);
      return firstPage(listing, { marker, keysMax: Math.min(keysMax, this.#pageKeysMax) });
    });
    const objects = page.segment.blobItems
      // Skip the empty blobs that some tools create to represent folders.
      .filter(({ name }) => !name.endsWith("/"))
      .map(({ name, properties }) => ({ key: name.slice(root.length), bytes: properties.contentLength ?? 0 }));
    return { objects, marker: page.continuationToken || undefined };
  }

  async read(key: string, offset: number, length: number): Promise<Uint8Array> {
    if (length === 0) return EMPTY_BYTES;
    return await this.#request("read", key, async (abortSignal) => {
      // The SDK's own retries would append whatever the store sends next, without checking its range.
      const options = { abortSignal, maxRetryRequests: 0 };
      const { contentRange, readableStreamBody } = await this.#blob(key).download(offset, length, options);
      const body = readableStreamBody as Readable;
      if (!contentRange?.startsWith(`bytes ${offset}-`)) {
        body.destroy();
        throw new ToolError("the store ignores the requested range");
      }
      try {
        return concatBytes((await body.toArray()) as Uint8Array[]);
      } catch {
        throw brokenDownload();
      }
    });
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const md5 = md5Of(bytes);
    const result = await this.#request("write", key, (abortSignal) =>
      this.#blob(key).upload(bodyOf(bytes), bytes.length, {
        abortSignal,
        ...(md5 && { blobHTTPHeaders: { blobContentMD5: md5 } }),
      }),
    );
    this.#reportVersion(key, result);
  }

  /**
   * Starts a multipart upload. Each part is a staged block, and committing the block list creates the blob. Azure has
   * no abort call: it discards uncommitted blocks after a week.
   */
  async upload(key: string): Promise<Upload> {
    const blob = this.#blob(key);
    // A random prefix distinguishes these blocks from those of an earlier upload to the same key. All block IDs of a
    // blob must have the same length.
    const uploadId = randomBytes(8).toString("hex");
    const blockIds: string[] = [];
    let isAborted = false;
    return {
      addPart: async (bytes) => {
        const id = btoa(uploadId + String(blockIds.length).padStart(8, "0"));
        const md5 = md5Of(bytes);
        await this.#request("write", key, (abortSignal) =>
          blob.stageBlock(id, bodyOf(bytes), bytes.length, {
            abortSignal,
            ...(md5 && { transactionalContentMD5: md5 }),
          }),
        );
        blockIds.push(id);
      },
      complete: async () => {
        const result = await this.#request("write", key, (abortSignal) => {
          if (isAborted) throw new ToolError("the upload was aborted");
          return blob.commitBlockList(blockIds, { abortSignal });
        });
        this.#reportVersion(key, result);
      },
      abort: async () => {
        isAborted = true;
      },
    };
  }

  async remove(key: string): Promise<void> {
    await this.#delete("remove", key, this.#blob(key));
  }

  async removeVersion({ key, versionId }: ObjectVersion): Promise<void> {
    await this.#delete("remove a version of", key, this.#blob(key).withVersion(versionId));
  }

  async #delete(verb: string, key: string, blob: BlobClient): Promise<void> {
    try {
      const { _response } = await this.#request(verb, key, (abortSignal) => blob.delete({ abortSignal }));
      if (_response.headers.get("x-ms-delete-type-permanent") === "false") this.#options.onSoftDelete?.();
    } catch (error) {
      if (!(error instanceof AzureError && error.code === "BlobNotFound")) throw error;
    }
  }

  async hasHierarchicalNamespace(): Promise<boolean> {
    const { _response } = await this.#request("read the account of", "", (abortSignal) =>
      this.#client.container.getAccountInfo({ abortSignal }),
    );
    return _response.headers.get("x-ms-is-hns-enabled") === "true";
  }

  /**
   * True if an immutability policy or a legal hold forbids deleting blobs. A version-level policy does not: it allows
   * the deletion and keeps the version.
   */
  async isImmutable(): Promise<boolean> {
    const container = await this.#request("read the properties of", "", (abortSignal) =>
      this.#client.container.getProperties({ abortSignal }),
    );
    if (container.isImmutableStorageWithVersioningEnabled) return false;
    return Boolean(container.hasImmutabilityPolicy || container.hasLegalHold);
  }

  close(): void {
    this.#backOff.close();
    this.#client.close();
  }

  #reportVersion(key: string, { versionId }: { readonly versionId?: string | undefined }): void {
    if (versionId) this.#options.onVersion?.({ key, versionId });
  }

  #blob(key: string): BlockBlobClient {
    return this.#client.container.getBlockBlobClient(this.#location.prefix + key);
  }

  async #request<T>(verb: string, key: string, send: (abortSignal: AbortSignal) => Promise<T>): Promise<T> {
    return await this.#backOff.run(send, (error) => {
      const { container, prefix } = this.#location;
      const context = { host: new URL(this.#access.endpoint).host, secrets: secretsOf(this.#access.credentials) };
      return new AzureError(`${verb} azblob://${container}/${prefix}${key}`, error, context);
    });
  }
}

interface ListedPage {
  readonly continuationToken?: string | undefined;
  readonly _response: { readonly bodyAsText?: string | undefined };
}

async function firstPage<Page extends ListedPage>(
  listing: { byPage(settings: { continuationToken?: string; maxPageSize: number }): AsyncIterator<Page> },
  { marker, keysMax }: { readonly marker: string | undefined; readonly keysMax: number },
): Promise<Page> {
  const pages = listing.byPage({ maxPageSize: keysMax, ...(marker && { continuationToken: marker }) });
  // If the response body is not a listing, the SDK fails with a plain TypeError, or takes it for an empty one.
  const { value } = await pages.next().catch((error: unknown) => {
    throw error instanceof TypeError && !("code" in error) ? new Error(NOT_AZURE) : error;
  });
  const page = value as Page;
  if (!page._response.bodyAsText?.includes("<EnumerationResults")) throw new Error(NOT_AZURE);
  if (marker !== undefined && page.continuationToken === marker)
    throw new ToolError("the store does not continue a truncated listing");
  return page;
}

/** Wraps the bytes in a Buffer. For any other kind of view, the SDK would send the whole underlying ArrayBuffer. */
function bodyOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Returns the MD5 with which the service verifies an upload. Undefined in FIPS mode, which forbids MD5. */
function md5Of(bytes: Uint8Array): Uint8Array | undefined {
  return getFips() ? undefined : createHash("md5").update(bytes).digest();
}
