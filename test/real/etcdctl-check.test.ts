/**
 * `etcdctl check perf` and `check datascale` compared with etcd's etcdctl: their output and exit codes. Numbers are
 * masked.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { freePort } from "../support/free-port.ts";
import { until } from "../support/until.ts";
import { extended } from "../support/variants.ts";
import { type Member, missing, reference, startMember, temporaryFolder } from "./reference.ts";
import { type Ended, type Maker, type Running, Tool } from "./side-by-side.ts";

const skip = missing("etcd", "etcdctl");
const folder = temporaryFolder("etcdctl-check");
/** One member for each etcdctl, so that both can run at once. */
const members = new Map<Maker, Member>();
const MAKERS: readonly Maker[] = ["original", "ours"];

before(async () => {
  if (skip !== false) return;
  for (const maker of MAKERS) {
    const dataDir = join(folder.path, maker);
    members.set(maker, await startMember({ command: [reference("etcd")!], dataDir, args: ["--log-level=error"] }));
  }
});
after(async () => {
  for (const member of members.values()) await member.stop();
  folder.remove();
});

/** Runs the scenario with both implementations at once, each on its own server, and compares the results. */
async function same(scenario: (tool: Tool, at: string) => Promise<Ended>): Promise<Ended> {
  const [original, ours] = await Promise.all(
    MAKERS.map(async (maker) => {
      const { endpoint } = members.get(maker)!;
      const { stdout, stderr, end } = await scenario(new Tool("etcdctl", maker), `--endpoints=${endpoint}`);
      return { stdout: masked(stdout.replaceAll(endpoint, "SERVER")), stderr: masked(withoutBars(stderr)), end };
    }),
  );
  assert.deepEqual(ours, original);
  return ours!;
}

/** etcd's etcdctl draws progress bars on stderr. */
function withoutBars(text: string): string {
  return text
    .replace(/^.*\d+ \/ \d+.*$/gm, "")
    .replace(/\n+/g, "\n")
    .replace(/^\n/, "");
}

/** Masks the numbers, and the results that depend on the machine's load. */
function masked(text: string): string {
  return text
    .replace(/(?:FAIL: Throughput too low: |PASS: Throughput is )\d+ writes\/s/g, "THROUGHPUT")
    .replace(/(?:Slowest request took too long: |PASS: Slowest request took )[\d.]+s/g, "SLOWEST")
    .replace(/(?:Stddev too high: |PASS: Stddev is )[\d.]+s/g, "STDDEV")
    .replace(/revision \d+/g, "revision N")
    .replace(/(memory used : )-?\d+\.\d\d/g, "$1N");
}

/** Masks PASS or FAIL, which depends on the machine's speed, after checking that the exit code matches it. */
function withoutVerdict(ended: Ended): Ended {
  const verdict = /^(PASS|FAIL)\n?$/m.exec(ended.stdout)?.[1];
  assert.equal(ended.end, verdict === "PASS" ? 0 : 1, `${verdict} and exit code ${ended.end}`);
  return { ...ended, stdout: ended.stdout.replace(/^(PASS|FAIL)\n?$/m, "VERDICT\n"), end: 0 };
}

/** Once its first key is stored, a check has begun its load and handles the signal. */
async function interrupt(running: Running, tool: Tool, at: string): Promise<void> {
  await until(
    async () => (await tool.run([at, "get", "/perf/", "--prefix", "--limit=1", "--keys-only"])).stdout !== "",
  );
  running.signal("SIGINT");
}

for (const end of ["is interrupted", ...extended("runs for a minute")])
  test(`check perf ${end}, prints a verdict, and leaves nothing behind`, { skip, timeout: 240_000 }, async () => {
    const flags = ["--load=small", "--auto-compact", "--auto-defrag", "--prefix=/perf/"];
    const { stdout } = await same(async (tool, at) => {
      const running = tool.start([at, "check", "perf", ...flags], { stdin: "" });
      if (end === "is interrupted") await interrupt(running, tool, at);
      const ended = await running.ended;
      // Only ours says why an interrupted check has failed.
      return withoutVerdict({ ...ended, stderr: ended.stderr.replace(/Error: the check was interrupted\n?/, "") });
    });
    assert.match(
      stdout,
      /^Compacting with revision N\nCompacted with revision N\nDefragmenting "SERVER"\nDefragmented "SERVER"\nTHROUGHPUT\nSLOWEST\nSTDDEV\nVERDICT\n$/,
    );
    const left = await same((tool, at) => tool.run([at, "get", "/perf/", "--prefix", "--keys-only"]));
    assert.equal(left.stdout, "");
  });

test("check datascale reports how much memory the keys used", { skip, timeout: 240_000 }, async () => {
  const { stdout } = await same((tool, at) => tool.run([at, "check", "datascale", "--load=s", "--auto-compact"]));
  assert.match(
    stdout,
    /^Start data scale check [^\n]*\nCompacting with revision N\nCompacted with revision N\nPASS: [^\n]* N MB\.\n$/,
  );
  const left = await same((tool, at) => tool.run([at, "get", "/etcdctl-check", "--prefix", "--keys-only"]));
  assert.equal(left.stdout, "");
});

test("the check commands reject unusable input", { skip, timeout: 60_000 }, async () => {
  const dead = `--endpoints=127.0.0.1:${await freePort()}`;
  for (const check of ["perf", "datascale"]) {
    await same((tool, at) => tool.run([at, "check", check, "--load=huge"]));
    await same((tool, at) => tool.run([at, "put", `/etcdctl-check-${check}/key`, "value"]));
    await same((tool, at) => tool.run([at, "check", check]));
    await same((tool, at) => tool.run([at, "check", check, `--prefix=/etcdctl-check-${check}/`, "-w", "nope"]));
    await same((tool, at) => tool.run([at, "del", `/etcdctl-check-${check}/key`]));
  }
  const refused = await same(async (tool) => {
    const running = tool.start([dead, "check", "perf"], { stdin: "" });
    // Both keep dialling, also beyond the default timeouts.
    setTimeout(() => running.signal("SIGKILL"), 6000);
    return running.ended;
  });
  assert.notEqual(refused.end, 0);
});
