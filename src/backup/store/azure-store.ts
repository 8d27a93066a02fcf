/** An archive in a container of Azure Blob Storage, through the Azure SDK. Every object is a block blob. */
import { createHash, getFips, randomBytes } from "node:crypto";
import type { Readable } from "node:stream";
import type { BlockBlobClient } from "@azure/storage-blob";
import { concatBytes, EMPTY_BYTES } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import type { AzureLocation } from "./archive-url.ts";
import { type AzureAccess, azureAccess, secretsOf } from "./azure-access.ts";
import { type AzureClient, azureClient } from "./azure-client.ts";
import { AzureError, NOT_AZURE } from "./azure-error.ts";
import { type PageRequest, type ReadPage, ResumingListing } from "./azure-listing.ts";
import type { ObjectStore, StoredObject, Upload } from "./object-store.ts";

/** For one request with its retries. No request carries more than one block. */
const REQUEST_TIMEOUT_MS = 120_000;
const DOWNLOAD_ATTEMPTS = 3;

export interface AzureStoreOptions {
  /** Keys in one page of a listing. */
  readonly pageKeysMax?: number;
}

export class AzureStore implements ObjectStore {
  readonly #client: AzureClient;
  readonly #location: AzureLocation;
  readonly #access: AzureAccess;
  readonly #pageKeysMax: number;
  readonly #listing: ResumingListing;

  private constructor(client: AzureClient, location: AzureLocation, access: AzureAccess, options: AzureStoreOptions) {
    this.#client = client;
    this.#location = location;
    this.#access = access;
    this.#pageKeysMax = options.pageKeysMax ?? 1000;
    this.#listing = new ResumingListing((request) => this.#objectPage(request));
  }

  /** Loads the SDK. Sends no request. */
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
      // Some tools mark folders with empty blobs.
      .filter(({ name }) => !name.endsWith("/"))
      .map(({ name, properties }) => ({ key: name.slice(root.length), bytes: properties.contentLength ?? 0 }));
    return { objects, marker: page.continuationToken || undefined };
  }

  async read(key: string, offset: number, length: number): Promise<Uint8Array> {
    if (length === 0) return EMPTY_BYTES;
    return await this.#request("read", key, async (abortSignal) => {
      for (let attempt = 1; ; attempt++) {
        const { contentRange, readableStreamBody } = await this.#blob(key).download(offset, length, { abortSignal });
        const body = readableStreamBody as Readable;
        if (!contentRange?.startsWith(`bytes ${offset}-`)) {
          body.destroy();
          throw new ToolError("the store ignores the requested range");
        }
        try {
          return concatBytes((await body.toArray()) as Uint8Array[]);
        } catch (error) {
          // The SDK retries a request only until the response begins.
          if (abortSignal.aborted) throw error;
          if (attempt === DOWNLOAD_ATTEMPTS) throw new Error(`the download broke off ${attempt} times`);
        }
      }
    });
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const md5 = md5Of(bytes);
    await this.#request("write", key, (abortSignal) =>
      this.#blob(key).upload(bodyOf(bytes), bytes.length, {
        abortSignal,
        ...(md5 && { blobHTTPHeaders: { blobContentMD5: md5 } }),
      }),
    );
  }

  /**
   * Each part is a staged block, and only the list of blocks makes a blob of them. Azure has no call that aborts: it
   * discards blocks that are not committed within a week.
   */
  async upload(key: string): Promise<Upload> {
    const blob = this.#blob(key);
    // Keeps apart the blocks of an earlier upload to this key. All IDs of a blob must have the same length.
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
        await this.#request("write", key, (abortSignal) => {
          if (isAborted) throw new ToolError("the upload was aborted");
          return blob.commitBlockList(blockIds, { abortSignal });
        });
      },
      abort: async () => {
        isAborted = true;
      },
    };
  }

  async remove(key: string): Promise<void> {
    try {
      await this.#request("remove", key, (abortSignal) => this.#blob(key).delete({ abortSignal }));
    } catch (error) {
      if (!(error instanceof AzureError && error.code === "BlobNotFound")) throw error;
    }
  }

  close(): void {
    this.#client.close();
  }

  #blob(key: string): BlockBlobClient {
    return this.#client.container.getBlockBlobClient(this.#location.prefix + key);
  }

  async #request<T>(verb: string, key: string, send: (abortSignal: AbortSignal) => Promise<T>): Promise<T> {
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), REQUEST_TIMEOUT_MS).unref();
    try {
      return await send(abort.signal);
    } catch (error) {
      const { container, prefix } = this.#location;
      const context = { host: new URL(this.#access.endpoint).host, secrets: secretsOf(this.#access.credentials) };
      throw new AzureError(`${verb} azblob://${container}/${prefix}${key}`, error, context);
    } finally {
      clearTimeout(timer);
    }
  }
}

async function firstPage<Page extends { readonly continuationToken?: string | undefined }>(
  listing: { byPage(settings: { continuationToken?: string; maxPageSize: number }): AsyncIterator<Page> },
  { marker, keysMax }: { readonly marker: string | undefined; readonly keysMax: number },
): Promise<Page> {
  const pages = listing.byPage({ maxPageSize: keysMax, ...(marker && { continuationToken: marker }) });
  const { value } = await pages.next().catch((error: unknown) => {
    // The SDK does not check that the body is a listing.
    throw error instanceof TypeError && !("code" in error) ? new Error(NOT_AZURE) : error;
  });
  const page = value as Page;
  if (marker !== undefined && page.continuationToken === marker)
    throw new ToolError("the store does not continue a truncated listing");
  return page;
}

/** Of any other view than a Buffer, the SDK sends the whole underlying memory. */
function bodyOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The service refuses bytes that do not match. FIPS mode forbids MD5. */
function md5Of(bytes: Uint8Array): Uint8Array | undefined {
  return getFips() ? undefined : createHash("md5").update(bytes).digest();
}
