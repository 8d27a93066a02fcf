/** Random requests to the plain HTTP endpoints: valid and nearly valid paths, with any method, query and header. */
import type { Asked } from "../../support/http-client.ts";
import type { Prng } from "../../support/prng.ts";

const PATHS = [
  "/health",
  "/livez",
  "/livez/serializable_read",
  "/readyz",
  "/readyz/data_corruption",
  "/readyz/serializable_read",
  "/readyz/linearizable_read",
  "/readyz/non_learner",
  "/readyz/",
  "/readyz/nothing",
  "/livez/data_corruption",
  "/health/",
  "/version",
  "/version/",
  "/",
  "/v3",
  "/v3/kv",
  "/v3/kv/range/",
  "/v3/kv//range",
  "/v3/kv/../kv/range",
  "/v3alpha/kv/range",
  "/v3beta/kv/range",
  "/v1/keys",
  "/members",
  "/raft",
  "/favicon.ico",
  "/%76ersion",
  "/version%2F",
];
const QUERIES = [
  "verbose",
  "verbose=false",
  "exclude=data_corruption",
  "exclude=NOSPACE",
  "exclude=CORRUPT",
  "exclude=",
  "exclude=nothing",
  "exclude=linearizable_read",
  "serializable=true",
  "serializable=false",
  "serializable=1",
  "serializable",
  "a=%zz",
  "x;y",
];
const METHODS = ["GET", "GET", "GET", "POST", "HEAD", "PUT", "DELETE", "OPTIONS", "PATCH"];
const HEADERS: readonly Readonly<Record<string, string>>[] = [
  {},
  {},
  { origin: "http://example.com" },
  { accept: "application/json" },
  { "content-type": "text/plain" },
  { "accept-encoding": "gzip" },
  { host: "other.example" },
  { authorization: "Basic x" },
];

export function httpRequest(random: Prng): readonly [path: string, asked: Asked] {
  const queries = Array.from({ length: random.integer(3) }, () => random.pick(QUERIES));
  const path = random.pick(PATHS) + (queries.length > 0 ? `?${queries.join("&")}` : "");
  const method = random.pick(METHODS);
  const body = ["POST", "PUT", "PATCH"].includes(method) ? { body: random.pick(["", "{}", "x"]) } : {};
  return [path, { method, headers: random.pick(HEADERS), ...body }];
}
