/**
 * Clients that leave their connections open do not use up the descriptors that a member needs for its files: without
 * those it would have to stop.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { ProcessCluster } from "../../real/process-cluster.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";
import { until } from "../../support/until.ts";

const limited = (limit: number): string[] => [
  ...["sh", "-c", `ulimit -n ${limit}; exec "$@"`, "sh"],
  ...[process.execPath, SERVER_PROGRAM],
];

test("a member can still open files when its clients hold every connection that it allows", {
  skip: SKIP_WITHOUT_PROGRAM,
  timeout: 60_000,
}, async () => {
  const cluster = await ProcessCluster.start(["ours"], { ours: limited(200) });
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  const port = Number(new URL(cluster.members[0]!.url).port);
  await client.put("before", "1");
  const sockets = Array.from({ length: 250 }, () => connect(port, "127.0.0.1").on("error", () => undefined));
  try {
    await until(() => sockets.some((socket) => socket.closed), "a connection is one too many");
    await client.maintenance.defragment();
    await client.put("after", "1");
  } finally {
    for (const socket of sockets) socket.destroy();
    await client.close();
    await cluster.close();
  }
});

test("a descriptor limit that leaves none for clients is reported at startup", { skip: SKIP_WITHOUT_PROGRAM }, () => {
  const [shell, ...args] = limited(100);
  const ran = spawnSync(shell!, [...args, "--log-outputs", "stderr"], {
    encoding: "utf8",
    timeout: 20_000,
    cwd: tmpdir(),
  });
  assert.equal(ran.status, 1);
  assert.match(
    ran.stderr,
    /"level":"fatal".*file descriptor limit of etcd process is too low; please set higher.*ulimit -n/,
  );
});
