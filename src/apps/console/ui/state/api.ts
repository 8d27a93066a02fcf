/** Calls the console's server. */
import type { CallName, EventOf, Line, ParamsOf, Problem, ResultOf } from "../../protocol.ts";

export type Outcome<T> = { readonly result: T } | { readonly problem: Problem };

interface CallOptions<Name extends CallName> {
  readonly signal?: AbortSignal;
  /** A file to send as the request body instead of the parameters. */
  readonly file?: Blob;
  readonly onEvent?: (event: EventOf<Name>) => void;
}

/** Makes one API call. Never rejects: a failure is returned as a problem. */
export async function call<Name extends CallName>(
  name: Name,
  params: ParamsOf<Name>,
  { signal, file, onEvent }: CallOptions<Name> = {},
): Promise<Outcome<ResultOf<Name>>> {
  try {
    const response = await fetch(`/api/${name}`, {
      method: "POST",
      headers: { authorization: `Bearer ${localStorage.getItem("token")}`, "content-type": "application/json" },
      body: file ?? JSON.stringify(params),
      signal: signal ?? null,
    });
    for await (const text of lines(response)) {
      const line = JSON.parse(text) as Line<Name>;
      if (!("event" in line)) return line;
      onEvent?.(line.event);
    }
  } catch {
    // A failed request and a truncated response are both reported as "disconnected" below.
  }
  return { problem: { kind: "disconnected", message: "The console process does not respond." } };
}

async function* lines(response: Response): AsyncIterable<string> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const parts = (rest + chunk.value).split("\n");
    rest = parts.pop()!;
    yield* parts;
  }
}

/** True for a problem that may resolve by itself, so that reads should be retried. */
export function isTransient({ kind }: Problem): boolean {
  return kind === "disconnected" || kind === "unreachable" || kind === "no-quorum";
}
