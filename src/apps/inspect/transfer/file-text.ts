/** Decodes the text of an import file, with any line endings. */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { SavedTextDecoder } from "../../../base/io/node/saved-text.ts";
import { lineFeeds } from "../../../base/text/line-feeds.ts";

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

const SLICE_BYTES = 1 << 16;

export function lineError(line: number, reason: string): ToolError {
  return new ToolError(`line ${line}: ${reason}`);
}

/**
 * Yields the text in short chunks. Line endings are normalized to LF, and the last line gets one too. Throws ToolError.
 */
export async function* fileText(chunks: Chunks): AsyncIterable<string> {
  const decoder = new SavedTextDecoder();
  let line = 1;
  let last: string | undefined;
  const decode = (bytes: Uint8Array, stream: boolean): string => {
    const { text, fault } = decoder.decode(bytes, { stream });
    const lines = text.slice(last === "\r" && text[0] === "\n" ? 1 : 0, fault?.offset).replace(/\r\n?/g, "\n");
    line += lineFeeds(lines);
    if (fault !== undefined)
      throw (last === undefined && binaryFileError(bytes)) || lineError(line, fault.reason).withHint(SAVE_HINT);
    last = text.at(-1) ?? last;
    return lines;
  };
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; at += SLICE_BYTES) yield decode(chunk.subarray(at, at + SLICE_BYTES), true);
  yield decode(new Uint8Array(0), false) + ("\r\n".includes(last ?? "\n") ? "" : "\n");
}

const SAVE_HINT = "save the file as UTF-8.";

/** Names the two binary files that users mistake for an export. */
function binaryFileError([first, second]: Uint8Array): ToolError | undefined {
  if (first === 0x1f && second === 0x8b)
    return new ToolError("the file is compressed").withHint("unpack it, as in: gzip -dc FILE | etcdctl import -");
  if (first !== 0 || second !== 0) return undefined;
  return new ToolError("the file is not text").withHint(
    "export the keys of a snapshot with: etcdctl export PREFIX --from FILE",
  );
}
