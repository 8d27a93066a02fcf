/** Reads a snapshot from stdin. A database needs random access, so the input is copied to a private temporary file. */
import { join } from "node:path";
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { ExitCode } from "../../../base/errors/exit-code.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { FileError, type FileSystem } from "../../../base/io/file-system.ts";
import { withTemporaryDirectory } from "../../../base/io/node/temporary-directory.ts";
import { writeChunks } from "../replay/snapshot-checksum.ts";
import { compressionOf, declaredBytes, HEAD_BYTES, refuseOtherFormat } from "./snapshot-format.ts";

const NAME = "stdin";
const USAGE = 'pipe a snapshot into the command. Write ./- for a file named "-".';

/**
 * Calls `use` with the temporary file's path, and removes the file afterwards. Unless `mayBeDamaged` is set, input that
 * does not start like a snapshot is rejected immediately.
 */
export async function withPipedSnapshot(
  input: AsyncIterable<Uint8Array> & { readonly isTTY?: boolean },
  { fileSystem, mayBeDamaged }: { readonly fileSystem: FileSystem; readonly mayBeDamaged: boolean },
  use: (path: string) => Promise<void>,
): Promise<void> {
  if (input.isTTY) throw new ToolError(`${NAME} is a terminal`, ExitCode.BadArgs).withHint(USAGE);
  await withTemporaryDirectory(async (directory) => {
    const path = join(directory, NAME);
    await writeChunks(fileSystem, path, mayBeDamaged ? input : checkedChunks(input)).catch((error: unknown) => {
      if (!(error instanceof FileError)) throw error;
      throw new ToolError(error.message).withHint("$TMPDIR needs free space for one snapshot.");
    });
    await use(path).catch((error: unknown) => {
      if (error instanceof ToolError) error.message = error.message.replaceAll(path, NAME);
      throw error;
    });
  });
}

async function* checkedChunks(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Uint8Array = EMPTY_BYTES;
  for await (const chunk of input) {
    if (head.length < HEAD_BYTES) {
      head = concatBytes([head, chunk]);
      if (head.length >= HEAD_BYTES) requireSnapshot(head);
    }
    yield chunk;
  }
  if (head.length < HEAD_BYTES) requireSnapshot(head);
}

function requireSnapshot(head: Uint8Array): void {
  if (head.length === 0) throw new ToolError(`${NAME} is empty`).withHint(USAGE);
  if (compressionOf(head) !== undefined || declaredBytes(head) !== undefined) return;
  refuseOtherFormat(NAME, head);
  throw new ToolError(`invalid database: ${NAME} does not begin with an etcd snapshot`);
}
