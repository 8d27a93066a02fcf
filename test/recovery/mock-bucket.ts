/** A bucket in memory on loopback, which a test can give the quirks of real stores. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";

export interface BucketRequest {
  readonly action: "list" | "get" | "put" | "delete" | "begin" | "part" | "complete" | "abort";
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export type Refusal = readonly [status: number, code: string];

export interface Quirks {
  /** May change the request, or refuse it. */
  readonly intercept?: (request: BucketRequest, bucket: MockBucket) => Refusal | false | void;
  readonly listsByTime?: boolean;
  /** A listing starts from the beginning unless its marker is a stored key. */
  readonly needsStoredMarker?: boolean;
  readonly hasOnlyListV1?: boolean;
  readonly hasVersioning?: boolean;
}

/** Returns the port. */
export async function listenOnLoopback(t: TestContext, server: Server, host = "127.0.0.1"): Promise<number> {
  await once(server.listen(0, host), "listening");
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

export class MockBucket {
  readonly objects: Map<string, Buffer> = new Map();
  readonly uploads: Map<string, Buffer[]> = new Map();
  readonly versions: Set<string> = new Set();
  readonly #quirks: Quirks;

  constructor(quirks: Quirks = {}) {
    this.#quirks = quirks;
  }

  /** Returns the URL of an archive. */
  async serve(t: TestContext): Promise<string> {
    return `s3://bucket/p?endpoint=http://127.0.0.1:${await listenOnLoopback(t, createServer(this.listener))}`;
  }

  readonly listener: RequestListener = (incoming, response) => {
    void buffer(incoming).then((body) => {
      const { pathname, searchParams: query } = new URL(incoming.url!, "http://127.0.0.1");
      const key = decodeURIComponent(pathname.slice("/bucket/".length));
      const isUpload = query.has("uploadId");
      const actions = {
        GET: key === "" ? "list" : "get",
        PUT: isUpload ? "part" : "put",
        POST: isUpload ? "complete" : "begin",
        DELETE: isUpload ? "abort" : "delete",
      } as const;
      const action = actions[incoming.method as keyof typeof actions];
      const request = { action, key, query, headers: incoming.headers, body };
      const refusal = this.#quirks.intercept?.(request, this);
      if (refusal)
        return response
          .writeHead(refusal[0])
          .end(`<Error><Code>${refusal[1]}</Code><Message>Not here.</Message></Error>`);
      if (query.has("versionId")) this.versions.delete(query.get("versionId")!);
      else if (this.#quirks.hasVersioning && ["put", "complete", "delete"].includes(action)) {
        const id = `v${this.versions.size}`;
        this.versions.add(id);
        response.setHeader("x-amz-version-id", id);
      }
      return response.writeHead(request.headers.range ? 206 : 200, { etag: '"1"' }).end(this.#respond(request));
    });
  };

  #respond({ action, key, query, headers, body }: BucketRequest): string | Buffer {
    if (action === "list") return this.#list(query);
    if (action === "get") {
      const [first = 0, last = Number.POSITIVE_INFINITY] = headers.range?.slice(6).split("-").map(Number) ?? [];
      return this.objects.get(key)!.subarray(first, last + 1);
    }
    if (action === "put") this.objects.set(key, body);
    if (action === "delete") this.objects.delete(key);
    if (action === "begin") this.uploads.set(key, []);
    if (action === "part") this.uploads.get(key)!.push(body);
    if (action === "complete") this.objects.set(key, Buffer.concat(this.uploads.get(key)!));
    if (action === "complete" || action === "abort") this.uploads.delete(key);
    return "<Result><UploadId>1</UploadId></Result>";
  }

  #list(query: URLSearchParams): string {
    const { listsByTime, needsStoredMarker = listsByTime, hasOnlyListV1 } = this.#quirks;
    const prefix = query.get("prefix") ?? "";
    const marker =
      (hasOnlyListV1 ? query.get("marker") : (query.get("continuation-token") ?? query.get("start-after"))) ?? "";
    const grouped = (key: string): string =>
      (query.has("delimiter") && key.slice(0, key.indexOf("/", prefix.length) + 1)) || key;
    const all = [...new Set([...this.objects.keys()].filter((key) => key.startsWith(prefix)).map(grouped))];
    if (!listsByTime) all.sort();
    const rest = needsStoredMarker ? all.slice(all.indexOf(marker) + 1) : all.filter((name) => name > marker);
    const page = rest.slice(0, 3);
    const elements = page.map((name) =>
      this.objects.has(name)
        ? `<Contents><Key>${name}</Key><Size>${this.objects.get(name)!.length}</Size></Contents>`
        : `<CommonPrefixes><Prefix>${name}</Prefix></CommonPrefixes>`,
    );
    const isTruncated = rest.length > page.length;
    if (isTruncated && !hasOnlyListV1) elements.push(`<NextContinuationToken>${page.at(-1)}</NextContinuationToken>`);
    return `<Result>${elements.join("")}<IsTruncated>${isTruncated}</IsTruncated></Result>`;
  }
}
