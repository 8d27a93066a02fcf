/** Opens an archive by its URL. The SDKs and the age library are loaded only if the archive needs them. */

import { ToolError } from "../base/errors/tool-error.ts";
import { Archive } from "./archive/archive.ts";
import { loadDecrypter } from "./archive/encryption.ts";
import { parseArchiveUrl } from "./store/archive-url.ts";
import { AzureStore } from "./store/azure-store.ts";
import { DirectoryStore } from "./store/directory-store.ts";
import type { ObjectStore } from "./store/object-store.ts";
import { S3Store } from "./store/s3-store.ts";

export async function openStore(url: string): Promise<ObjectStore> {
  const parsed = parseArchiveUrl(url);
  if (!parsed.ok) throw new ToolError(`invalid backup URL: ${parsed.reason}`);
  const { location } = parsed;
  if (location.kind === "azure") return await AzureStore.open(location);
  return location.kind === "file" ? new DirectoryStore(location.path) : await S3Store.open(location);
}

/** `identityFiles` hold age private keys. Listing and checksums need none. The caller closes the archive. */
export async function openArchive(
  url: string,
  { identityFiles = [] }: { readonly identityFiles?: readonly string[] | undefined } = {},
): Promise<Archive> {
  const decrypter = await loadDecrypter(identityFiles);
  return new Archive(await openStore(url), decrypter);
}
