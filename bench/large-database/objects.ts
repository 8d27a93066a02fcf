/** The data of the large-database benchmark, and the lists that an API server makes of it. Each list is verified. */
import { strict as assert } from "node:assert";
import { randomBytes } from "node:crypto";
import { RangeRequest, RangeResponse } from "../../src/base/proto/generated/rpc.ts";
import type { Server } from "../measured-server.ts";
import { scattered } from "../scattered.ts";

export const RESOURCES = 20;
const PAGE_KEYS = 500;
const LIST_TIMEOUT_MS = 600_000;
const noise = randomBytes(1 << 20);

/** An object of 2 to 8 kB. Adjacent keys lie far apart in the file. */
export function objectOf(i: number): { key: Uint8Array; value: Uint8Array } {
  const key = `/registry/resource${i % RESOURCES}/namespace-${i % 101}/web-${scattered(i)}-${i}`;
  const start = i % (noise.length - 8000);
  return { key: Buffer.from(key), value: noise.subarray(start, start + 2000 + ((i * 7919) % 6000)) };
}

async function list(server: Server, resource: number, options: Partial<RangeRequest>): Promise<RangeResponse> {
  const name = `/registry/resource${resource}`;
  const request = RangeRequest.encode({ key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`), ...options });
  const response = await server.channel.unary("/etcdserverpb.KV/Range", request, { timeoutMs: LIST_TIMEOUT_MS });
  return RangeResponse.decode(response);
}

/** The unpaged list with which an API server estimates the size of a resource. */
export async function listKeys(server: Server, resource: number, expected: number): Promise<void> {
  const { kvs } = await list(server, resource, { keysOnly: true });
  assert.equal(kvs.length, expected, `keys of resource ${resource}`);
}

export async function relist(
  server: Server,
  resource: number,
  expected: { objects: number; version: number },
): Promise<void> {
  let page = await list(server, resource, { limit: PAGE_KEYS });
  const { revision } = page.header!;
  let count = 0;
  for (;;) {
    for (const { key, value, version } of page.kvs) {
      const i = Number(Buffer.from(key).toString().split("-").at(-1));
      assert.equal(Buffer.compare(value, objectOf(i).value), 0, `value of object ${i}`);
      assert.equal(version, expected.version, `version of object ${i}`);
    }
    count += page.kvs.length;
    if (!page.more) break;
    const key = Buffer.concat([page.kvs.at(-1)!.key, Buffer.of(0)]);
    page = await list(server, resource, { key, revision, limit: PAGE_KEYS });
  }
  assert.equal(count, expected.objects, `objects of resource ${resource}`);
}
