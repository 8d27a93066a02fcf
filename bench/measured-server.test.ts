import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { start, work } from "./measured-server.ts";

test("a server that has the port already is not measured in place of the one that was asked for", async (t) => {
  const other = createServer((_request, response) => response.end()).listen(0, "127.0.0.1");
  t.after(() => {
    other.close().closeAllConnections();
    rmSync(work, { recursive: true });
  });
  await once(other, "listening");
  await assert.rejects(start("etcd", ["true"], (other.address() as AddressInfo).port), /another server answers/);
});
