/** Opens a backup archive by its URL. The cloud SDKs and the age library are loaded only if the archive needs them. */

import { type Stats, statSync } from "node:fs";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { parseArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import { Archive } from "./archive/archive.ts";
import { loadDecrypter } from "./archive/encryption.ts";
import { AzureError } from "./store/azure-error.ts";
import { AzureStore } from "./store/azure-store.ts";
import type { BackOffOptions } from "./store/back-off.ts";
import { DirectoryStore } from "./store/directory-store.ts";
import type { ObjectStore } from "./store/object-store.ts";
import { S3Error } from "./store/s3-error.ts";
import { S3Store } from "./store/s3-store.ts";

export async function openStore(url: string, options: BackOffOptions = {}): Promise<ObjectStore> {
  const parsed = parseArchiveUrl(url);
  if (!parsed.ok) throw new ToolError(`invalid backup URL: ${parsed.reason}`);
  const { location } = parsed;
  if (location.kind === "azure") return await AzureStore.open(location, options);
  return location.kind === "file" ? new DirectoryStore(location.path) : await S3Store.open(location, options);
}

export interface OpenOptions extends Pick<BackOffOptions, "patienceMs"> {
  /** Files with age private keys. They are not needed for listing or for verifying checksums. */
  readonly identityFiles?: readonly string[] | undefined;
  /** True to treat a missing directory as an empty archive. Members set this, because they create the archive. */
  readonly mayBeMissing?: boolean;
}

/**
 * Opens an archive for reading. A missing bucket or container fails the first request. The caller must close the
 * archive.
 */
export async function openArchive(
  url: string,
  { identityFiles = [], mayBeMissing = false, patienceMs }: OpenOptions = {},
): Promise<Archive> {
  const decrypter = await loadDecrypter(identityFiles);
  const parsed = parseArchiveUrl(url);
  if (!mayBeMissing && parsed.ok && parsed.location.kind === "file") requireDirectory(parsed.location.path);
  return new Archive(await openStore(url, { patienceMs }), decrypter);
}

class MissingDirectoryError extends ToolError {}

/** True if the error means that the archive's directory, bucket or container does not exist. */
export function isMissingLocation(error: unknown): boolean {
  if (error instanceof S3Error) return error.code === "NoSuchBucket";
  return error instanceof AzureError ? error.code === "ContainerNotFound" : error instanceof MissingDirectoryError;
}

function requireDirectory(path: string): void {
  let stat: Stats | undefined;
  try {
    stat = statSync(path, { throwIfNoEntry: false });
  } catch (error) {
    throw new ToolError(`cannot read the backup directory ${path}: ${reasonOf(error)}`);
  }
  if (stat === undefined)
    throw new MissingDirectoryError(`the backup directory ${path} does not exist`).withHint(
      "check the path, and that its volume is mounted.",
    );
  if (!stat.isDirectory()) throw new MissingDirectoryError(`${path} is a file, not a backup directory`);
}
