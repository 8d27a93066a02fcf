/** An Azure container in memory on loopback, which a test can give the settings of real accounts. */
import { createServer, type RequestListener } from "node:http";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { listenOnLoopback, type Refusal } from "./mock-bucket.ts";

export interface Account {
  readonly intercept?: (request: { method: string; name: string; query: URLSearchParams }) => Refusal | false | void;
  /** The headers of the responses about the account and the container. */
  readonly properties?: Readonly<Record<string, string>>;
  readonly hasVersioning?: boolean;
  readonly hasSoftDelete?: boolean;
}

export class MockContainer {
  readonly blobs: Map<string, Buffer> = new Map();
  readonly versions: Set<string> = new Set();
  readonly #blocks = new Map<string, Buffer>();
  readonly #account: Account;

  constructor(account: Account = {}) {
    this.#account = account;
  }

  /** Returns the URL of an archive. */
  async serve(t: TestContext): Promise<string> {
    const port = await listenOnLoopback(t, createServer(this.listener));
    return `azblob://backups/p?endpoint=http://127.0.0.1:${port}/account`;
  }

  readonly listener: RequestListener = ({ method = "", url = "", headers }, response) => {
    void buffer(response.req).then((body) => {
      const { pathname, searchParams: query } = new URL(url, "http://127.0.0.1");
      const name = decodeURIComponent(pathname).split("/").slice(3).join("/");
      const send = (status: number, more: object = {}, data: string | Buffer = ""): unknown =>
        response
          .writeHead(status, { "content-type": "application/xml", "content-length": Buffer.byteLength(data), ...more })
          .end(data);
      const fail = ([status, code]: Refusal): unknown =>
        send(status, { "x-ms-error-code": code }, `<Error><Code>${code}</Code><Message>Not here.</Message></Error>`);
      const { intercept, properties, hasVersioning, hasSoftDelete } = this.#account;
      const refusal = intercept?.({ method, name, query });
      if (refusal) return fail(refusal);
      const comp = query.get("comp");
      if (name === "") return comp === "list" ? send(200, {}, this.#list(query)) : send(200, properties);
      if (comp === "block") {
        this.#blocks.set(query.get("blockid")!, body);
        return send(201);
      }
      if (method === "PUT") {
        const ids = [...String(body).matchAll(/<Latest>(.*?)</g)];
        this.blobs.set(name, comp ? Buffer.concat(ids.map(([, id]) => this.#blocks.get(id!)!)) : body);
        if (!hasVersioning) return send(201);
        const id = `v${this.versions.size}`;
        this.versions.add(id);
        return send(201, { "x-ms-version-id": id });
      }
      if (this.versions.delete(query.get("versionid")!)) return send(202);
      const blob = this.blobs.get(name);
      if (blob === undefined) return fail([404, "BlobNotFound"]);
      if (method === "DELETE") {
        this.blobs.delete(name);
        return send(202, { "x-ms-delete-type-permanent": String(!hasSoftDelete) });
      }
      const [from = 0, to = 0] = String(headers["x-ms-range"]).slice(6).split("-").map(Number);
      return send(206, { etag: '"1"', "content-range": `bytes ${from}-${to}/*` }, blob.subarray(from, to + 1));
    });
  };

  #list(query: URLSearchParams): string {
    const prefix = query.get("prefix") ?? "";
    const elements = [...this.blobs]
      .filter(([name]) => name.startsWith(prefix))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, { length }]) => {
        const folder = query.has("delimiter") && name.slice(0, name.indexOf("/", prefix.length) + 1);
        if (folder) return `<BlobPrefix><Name>${folder}</Name></BlobPrefix>`;
        return `<Blob><Name>${name}</Name><Properties><Content-Length>${length}</Content-Length></Properties></Blob>`;
      });
    return `<EnumerationResults><Blobs>${[...new Set(elements)].join("")}</Blobs><NextMarker/></EnumerationResults>`;
  }
}
