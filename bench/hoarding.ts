/**
 * Memory use of a member whose clients make it hold memory, compared with etcd. The member runs in a container. Also
 * shows whether another client is still served (ADR 0053).
 *
 *   node bench/hoarding.ts [--ours dist/cli/etcd.js]... [--megabytes 1024] [--only REGEX] [--no-etcd]
 *
 * Each client asks for twice the container's memory. Needs dist/, the reference programs, root and control groups of
 * version 1. The variants were written against etcd-ts, and some do not apply to etcd.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { KVService } from "../src/base/proto/generated/rpc.ts";
import { memoryGroup } from "../test/support/control-group.ts";
import { fillForHoarders, HOARDERS } from "../test/support/hoarders.ts";
import { type Hoarder, hoard } from "../test/support/hoarding.ts";
import { killAll, REAL_ETCD, sleep, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    megabytes: { type: "string", default: "1024" },
    only: { type: "string", default: "." },
    "no-etcd": { type: "boolean", default: false },
  },
});
const megabytes = Number(options.megabytes);
const LOOK_MS = 20;
/** How long the member is observed after all requests were sent. */
const WATCHED_MS = 5000;
const { put } = KVService;

/** Measures the peak memory, and the longest put of another client. */
async function measure(command: readonly string[], hoarder: Hoarder): Promise<string> {
  const group = memoryGroup(megabytes);
  if (typeof group === "string") throw new Error(group);
  try {
    const { child, channel, port } = await start("member", [...group.command, ...command], 23990);
    const asUser = await fillForHoarders(channel, hoarder);
    const isKilled = (): boolean => child.exitCode !== null || child.signalCode !== null;
    let peakMiB = 0;
    let longestMs = 0;
    let sentMs = Number.POSITIVE_INFINITY;
    const hoarding = hoard(hoarder, port, 2 * megabytes * 2 ** 20, isKilled).finally(() => {
      sentMs = performance.now();
    });
    const looks = setInterval(() => {
      peakMiB = Math.max(peakMiB, Math.round(group.anonymousBytes() / 2 ** 20));
    }, LOOK_MS);
    while (!isKilled() && performance.now() - sentMs < WATCHED_MS) {
      const startMs = performance.now();
      const answered = channel.unary(put.path, put.request.encode({ key: utf8("other") }), {
        ...asUser,
        timeoutMs: 10_000,
      });
      const tookMs = await answered.then(
        () => performance.now() - startMs,
        () => Number.POSITIVE_INFINITY,
      );
      longestMs = Math.max(longestMs, tookMs);
      await sleep(LOOK_MS);
    }
    clearInterval(looks);
    for (const socket of await hoarding) socket.destroy();
    channel.close();
    return isKilled() ? "killed" : `${peakMiB} MiB, ${Math.round(longestMs)} ms`;
  } finally {
    await killAll();
    group.remove();
    rmSync(join(work, "member"), { recursive: true, force: true });
  }
}

try {
  console.log(["client", "etcd", ...options.ours].join(" | "));
  for (const hoarder of HOARDERS.filter(({ name }) => new RegExp(options.only).test(name))) {
    const cells = [options["no-etcd"] || hoarder.needsOurWindows ? "" : await measure([REAL_ETCD], hoarder)];
    for (const program of options.ours) cells.push(await measure([process.execPath, program], hoarder));
    console.log([hoarder.name, ...cells].join(" | "));
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
