/**
 * A member restarts with a log that exceeds the limit of committed but unapplied entries (5000). Until it has caught up
 * it refuses requests, including its own.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { ProcessCluster } from "../../real/process-cluster.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";

const WRITES = 5500;
const WRITERS = 100;

test("a member with thousands of entries since its snapshot starts again", {
  skip: SKIP_WITHOUT_PROGRAM,
  timeout: 120_000,
}, async () => {
  const cluster = await ProcessCluster.start(["ours"]);
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  try {
    let next = 0;
    const writer = async (): Promise<void> => {
      while (next < WRITES) await client.put(`key/${next++ % 100}`, "value");
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
    for (const signal of ["SIGTERM", "SIGKILL"] as const) {
      await cluster.restart(cluster.members[0]!, signal);
      assert.equal(await client.count({ prefix: "key/" }), 100);
    }
  } finally {
    await client.close();
    await cluster.close();
  }
});
