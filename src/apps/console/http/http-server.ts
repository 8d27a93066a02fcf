/**
 * Serves the page and its API calls on the loopback interface. The page itself contains no data, so only API calls need
 * the token.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { problemOf, Refusal } from "../problem.ts";
import type { CallName, EventOf, Line, ParamsOf, Problem, ResultOf } from "../protocol.ts";
import { readFile, readParams } from "./params.ts";
import { requireOwnOrigin, requireToken, securityHeaders } from "./request-guard.ts";

export interface CallContext<Event> {
  /** Aborts when the browser closes the request. */
  readonly signal: AbortSignal;
  /** Sends an event, or drops it if the response is under back-pressure. */
  readonly emit: (event: Event) => void;
  /** Sends an event, and waits if the response is under back-pressure. */
  readonly send: (event: Event) => Promise<void>;
  /** The chunks of the uploaded file. Empty unless the route takes a file. */
  readonly file: readonly Uint8Array[];
}

export interface Route<Name extends CallName> {
  readonly needs?: readonly (keyof ParamsOf<Name> & string)[];
  /** True if the request body is a file instead of JSON parameters. */
  readonly takesFile?: boolean;
  run(params: ParamsOf<Name>, context: CallContext<EventOf<Name>>): ResultOf<Name> | Promise<ResultOf<Name>>;
}

export type Routes = { readonly [Name in CallName]: Route<Name> };

/** Static files by URL path, as bundled by scripts/console-assets.mjs. */
export type Assets = ReadonlyMap<string, { readonly type: string; readonly gzipBase64: string }>;

export interface HttpOptions {
  /** The port to listen on, or 0 for any free port. */
  readonly port: number;
  readonly assets: Assets;
  readonly routes: Routes;
}

export interface RunningConsole {
  /** The URL to open, including the access token. */
  readonly url: string;
  close(): Promise<void>;
}

const STATUS: Readonly<Record<Problem["kind"], number>> = {
  invalid: 400,
  token: 401,
  forbidden: 403,
  denied: 403,
  conflict: 409,
  "lock-out": 409,
  compacted: 410,
  failed: 500,
  "no-quorum": 503,
  unreachable: 503,
  disconnected: 503,
};

export async function serve(options: HttpOptions): Promise<RunningConsole> {
  const token = randomBytes(24).toString("hex");
  const server = createServer((request, response) => {
    respond(request, response, options, token).catch((error: unknown) => {
      const problem = problemOf(error);
      if (!response.headersSent) response.statusCode = STATUS[problem.kind];
      response.end(lineText({ problem }));
    });
  });
  await once(server.listen(options.port, "127.0.0.1"), "listening").catch((error: Error) => {
    throw new ToolError(`cannot serve the console: ${error.message}`).withHint("Choose another port with --port.");
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/#token=${token}`,
    close: async () => {
      server.close().closeAllConnections();
      await once(server, "close");
    },
  };
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  options: HttpOptions,
  token: string,
): Promise<void> {
  const nonce = randomBytes(16).toString("hex");
  for (const [name, value] of Object.entries(securityHeaders(nonce))) response.setHeader(name, value);
  response.setHeader("content-type", "application/x-ndjson");
  requireOwnOrigin(request.headers);
  const path = request.url!.split("?", 1)[0]!;
  const asset = options.assets.get(path);
  if (path.startsWith("/api/")) {
    requireToken(request.headers, token);
    const name = path.slice("/api/".length) as CallName;
    if (request.method !== "POST" || !Object.hasOwn(options.routes, name)) throw new Refusal("invalid", "unknown call");
    await runCall(request, response, options.routes[name] as Route<CallName>);
  } else if (path === "/") {
    response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(page(nonce));
  } else if (asset !== undefined) {
    response.writeHead(200, { "content-type": asset.type, "content-encoding": "gzip" }).end(asset.gzipBase64, "base64");
  } else {
    response.writeHead(404, { "content-type": "text/plain" }).end("not found\n");
  }
}

async function runCall(request: IncomingMessage, response: ServerResponse, route: Route<CallName>): Promise<void> {
  const closed = new AbortController();
  response.once("close", () => closed.abort());
  const emit = (event: EventOf<CallName>): void => {
    if (!response.writableNeedDrain && !response.writableEnded) response.write(lineText({ event }));
  };
  const { signal } = closed;
  const send = async (event: EventOf<CallName>): Promise<void> => {
    if (!response.write(lineText({ event }))) await once(response, "drain", { signal });
  };
  const file = route.takesFile ? await readFile(request) : [];
  const params = route.takesFile ? {} : await readParams(request, route.needs ?? []);
  const result = await route.run(params, { signal, emit, send, file });
  response.end(lineText({ result }));
}

function lineText(line: Line<CallName>): string {
  return `${JSON.stringify(line)}\n`;
}

function page(styleNonce: string): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>etcd console</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="/app.css" nonce="${styleNonce}">
<script type="module" src="/app.js"></script>
</head>
<body><div id="app"></div><noscript>The etcd console needs JavaScript.</noscript></body>
</html>
`;
}
