/** Clients that connect all at once, as after a restart, get into the accept queue although the event loop is busy. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";

const CONNECTIONS = 1000;

/**
 * A script that prints how many of its connections were established. Those that overflow the accept queue never are.
 */
const CLIENT = `
  let made = 0;
  const end = () => { console.log(made); process.exit(); };
  setTimeout(end, 15_000);
  for (let i = 0; i < ${CONNECTIONS}; i++)
    require("node:net").connect(Number(process.argv[1]), "127.0.0.1", () => { if (++made === ${CONNECTIONS}) end(); });
`;

function queueMax(): number {
  try {
    return Number(readFileSync("/proc/sys/net/core/somaxconn", "utf8"));
  } catch {
    return 0;
  }
}

test("a thousand connections wait in the accept queue while the server is busy", {
  skip: queueMax() < CONNECTIONS && "the system lets fewer wait",
}, async () => {
  const { transport, port } = await echoTransport();
  const { stdout } = spawnSync(process.execPath, ["-e", CLIENT, String(port)], { encoding: "utf8" });
  transport.destroy();
  await transport.close(100);
  assert.equal(Number(stdout), CONNECTIONS);
});
