/** Write functions that continue after a short write until every byte is written. */
import * as fs from "node:fs";
import { totalLength } from "../../bytes.ts";
import { FileError } from "../file-system.ts";
import { fileError } from "./file-error.ts";

/** Writes all parts at `position`. Rejects with FileError. */
export function writeAll(fd: number, path: string, parts: readonly Uint8Array[], position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = parts;
    let at = position;
    let bytesLeft = totalLength(parts);
    const written = (error: NodeJS.ErrnoException | null, bytes: number): void => {
      bytesLeft -= bytes;
      if (error) reject(fileError("write", path, error));
      else if (bytesLeft === 0) resolve();
      else if (bytes === 0) reject(new FileError("write", path, "EIO"));
      else {
        at += bytes;
        left = partsAfter(left, bytes);
        next();
      }
    };
    const next = (): void => {
      if (left.length === 1) fs.write(fd, left[0]!, 0, left[0]!.length, at, written);
      else fs.writev(fd, left as Uint8Array[], at, written);
    };
    if (bytesLeft === 0) resolve();
    else next();
  });
}

/** Like {@link writeAll}, but blocks the event loop. Throws FileError. */
export function writeAllSync(fd: number, path: string, parts: readonly Uint8Array[], position: number): void {
  let left = parts;
  let at = position;
  try {
    while (left.length > 0) {
      const bytes = fs.writevSync(fd, left as Uint8Array[], at);
      if (bytes === 0) throw new FileError("write", path, "EIO");
      at += bytes;
      left = partsAfter(left, bytes);
    }
  } catch (error) {
    throw error instanceof FileError ? error : fileError("write", path, error as NodeJS.ErrnoException);
  }
}

/** Returns the parts without their first `bytes` bytes. */
export function partsAfter(parts: readonly Uint8Array[], bytes: number): Uint8Array[] {
  let skip = bytes;
  let i = 0;
  while (i < parts.length && skip >= parts[i]!.length) skip -= parts[i++]!.length;
  const rest = parts.slice(i);
  if (skip > 0) rest[0] = rest[0]!.subarray(skip);
  return rest;
}
