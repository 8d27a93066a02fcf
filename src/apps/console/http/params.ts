/** Reads and validates the parameters of a call. */
import type { IncomingMessage } from "node:http";
import { Refusal } from "../problem.ts";
import { type Params, UPLOAD_LIMIT } from "../protocol.ts";

const BODY_BYTES_MAX = 16 << 20;

const TYPES: Readonly<Record<keyof Params, "string" | "number" | "boolean">> = {
  key: "string",
  prefix: "string",
  namespace: "string",
  cursor: "string",
  query: "string",
  value: "string",
  by: "string",
  id: "string",
  action: "string",
  revision: "number",
  revisions: "string",
  timeMs: "number",
  history: "string",
  since: "string",
  count: "number",
  depth: "number",
  loaded: "number",
  ttlSeconds: "number",
  user: "string",
  role: "string",
  password: "string",
  access: "string",
  from: "string",
  to: "string",
  allowLockOut: "boolean",
  format: "string",
  deletesNew: "boolean",
  isRestarted: "boolean",
  detachesLeases: "boolean",
  raw: "boolean",
  reveal: "boolean",
  managedFields: "boolean",
};

export async function readParams(request: IncomingMessage, needs: readonly string[]): Promise<Params> {
  if (!(Number(request.headers["content-length"]) <= BODY_BYTES_MAX))
    throw new Refusal("invalid", "a request needs a Content-Length of at most 16 MiB");
  const params = parseObject(Buffer.concat(await request.toArray()).toString());
  for (const name of [...needs, ...Object.keys(params)]) check(name, params[name as keyof Params]);
  return params;
}

export async function readFile(request: IncomingMessage): Promise<Uint8Array[]> {
  if (!(Number(request.headers["content-length"]) <= UPLOAD_LIMIT.bytes))
    throw new Refusal("invalid", UPLOAD_LIMIT.message);
  return await request.toArray();
}

function parseObject(text: string): Params {
  try {
    if (text.trimStart().startsWith("{")) return JSON.parse(text) as Params;
  } catch {
    // Discard the parser's message: it quotes the body, which may contain a secret.
  }
  throw new Refusal("invalid", "the request body must be a JSON object");
}

function check(name: string, value: unknown): void {
  if (!Object.hasOwn(TYPES, name)) throw new Refusal("invalid", `unknown parameter ${JSON.stringify(name)}`);
  const type = TYPES[name as keyof Params];
  if (typeof value !== type) throw new Refusal("invalid", `${name} must be a ${type}`);
  if (typeof value === "number" && !(Number.isSafeInteger(value) && value >= 0))
    throw new Refusal("invalid", `${name} must be a non-negative integer`);
  if (name === "key" && value === "") throw new Refusal("invalid", "key must not be empty");
}

export function oneOf<T extends string>(choices: readonly T[], text: string): T {
  const choice = choices.find((each) => each === text);
  if (choice === undefined)
    throw new Refusal("invalid", `${JSON.stringify(text)} is not one of: ${choices.join("; ")}`);
  return choice;
}
