/** An S3 bucket in memory on loopback, for benchmarks: each request takes 30 ms and is recorded. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { useTestCredentials } from "./test-credentials.ts";

export interface SlowBucket extends AsyncDisposable {
  readonly url: string;
  readonly objects: Map<string, Uint8Array>;
  /** `LIST`, or the HTTP method. */
  readonly requests: string[];
}

export async function slowBucket(): Promise<SlowBucket> {
  useTestCredentials();
  const objects = new Map<string, Uint8Array>();
  const parts = new Map<string, Uint8Array[]>();
  const requests: string[] = [];
  const serve = async (request: IncomingMessage): Promise<[status: number, body: string | Uint8Array]> => {
    const [body] = await Promise.all([buffer(request), sleep(30)]);
    const { pathname, searchParams: query } = new URL(request.url!, "http://localhost");
    const key = pathname.slice("/bucket/".length);
    const method = query.has("list-type") ? "LIST" : request.method!;
    requests.push(method);
    if (method === "LIST") return [200, listing(objects, query)];
    if (method === "GET") {
      const [from, to = 0] = request.headers.range!.match(/\d+/g)!.map(Number);
      const bytes = objects.get(key)?.subarray(from, to + 1);
      return bytes === undefined ? [404, "<Error><Code>NoSuchKey</Code></Error>"] : [206, bytes];
    }
    if (method === "DELETE") objects.delete(key);
    else if (query.has("uploads")) parts.set(key, []);
    else if (query.has("partNumber")) parts.get(key)!.push(body);
    else objects.set(key, method === "PUT" ? body : Buffer.concat(parts.get(key)!));
    return [200, method === "POST" ? "<Result><UploadId>1</UploadId></Result>" : ""];
  };
  const server = createServer((request, response) => {
    serve(request).then(
      ([status, body]) => response.writeHead(status, { etag: '"0"' }).end(body),
      () => response.destroy(),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `s3://bucket?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, objects, requests, [Symbol.asyncDispose]: async () => server.close().closeAllConnections() };
}

function listing(objects: Map<string, Uint8Array>, query: URLSearchParams): string {
  const prefix = query.get("prefix") ?? "";
  const after = query.get("continuation-token") ?? query.get("start-after") ?? "";
  const items = new Set<string>();
  let previous = "";
  for (const key of [...objects.keys()].filter((each) => each > after && each.startsWith(prefix)).sort()) {
    const slash = query.has("delimiter") ? key.indexOf("/", prefix.length) : -1;
    const item =
      slash < 0
        ? `<Contents><Key>${key}</Key><Size>${objects.get(key)!.length}</Size></Contents>`
        : `<CommonPrefixes><Prefix>${key.slice(0, slash + 1)}</Prefix></CommonPrefixes>`;
    if (items.size === 1000 && !items.has(item)) {
      items.add(`<IsTruncated>true</IsTruncated><NextContinuationToken>${previous}</NextContinuationToken>`);
      break;
    }
    items.add(item);
    previous = key;
  }
  return `<ListBucketResult>${[...items].join("")}</ListBucketResult>`;
}
