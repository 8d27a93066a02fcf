/**
 * The file by which an operator vouches for a member's data (ADR 0061). It is no field of the member's record, because
 * another process writes it while the member runs. It names the folder that it was written for, so a copy of it does
 * not count. A member that waits first writes its request there, so that nobody vouches for data in advance.
 */
import { ignoreFileError } from "../../base/io/discard.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { readSmallFile, removeSmallFile, writeSmallFile } from "../../etcd/disk/small-file.ts";
import type { MarkerLocation } from "./member-record.ts";

const REQUEST = "requested ";

/** Records that the member waits for the operator's word. */
export async function requestVouch(location: MarkerLocation): Promise<void> {
  if (await isVouchRequested(location)) return;
  await writeSmallFile(location.fileSystem, pathOf(location), REQUEST + (await textFor(location)));
}

/** Also true once the operator has vouched. */
export async function isVouchRequested(location: MarkerLocation): Promise<boolean> {
  const text = await readSmallFile(location.fileSystem, pathOf(location)).catch(ignoreFileError);
  return text?.replace(REQUEST, "") === (await textFor(location));
}

export async function vouch(location: MarkerLocation): Promise<void> {
  await writeSmallFile(location.fileSystem, pathOf(location), await textFor(location));
}

export async function isVouched(location: MarkerLocation): Promise<boolean> {
  const text = await readSmallFile(location.fileSystem, pathOf(location)).catch(ignoreFileError);
  return text !== undefined && text === (await textFor(location));
}

/** Call once the member has caught up: the operator's word was about the data from before. */
export async function forgetVouch(location: MarkerLocation): Promise<void> {
  const { fileSystem } = location;
  if ((await fileSystem.stat(pathOf(location))) !== undefined) await removeSmallFile(fileSystem, pathOf(location));
}

function pathOf({ dirs }: MarkerLocation): string {
  return `${dataDir(dirs.root, "").member}/vouched`;
}

async function textFor({ fileSystem, dirs }: MarkerLocation): Promise<string> {
  return `${(await fileSystem.stat(dataDir(dirs.root, "").member))?.identity}\n`;
}
