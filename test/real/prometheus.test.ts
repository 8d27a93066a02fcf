/**
 * Real Prometheus on the metrics page. Its server scrapes a single member and a cluster of three, and evaluates the
 * alert rules of contrib/; promtool checks the page and the rules. Needs the programs prometheus and promtool in the
 * PATH (Debian's package prometheus); skipped without them.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { http1 } from "../support/http-client.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { absent, missing, reference, repository, run, startMember, temporaryFolder } from "./reference.ts";

const RULES = join(repository, "contrib/prometheus-rules.yaml");

interface Target {
  readonly scrapeUrl: string;
  readonly health: string;
  readonly lastError: string;
}

interface Rule {
  readonly name: string;
  readonly state: string;
  readonly health: string;
  readonly lastError?: string;
}

test("promtool accepts the alert rules", { skip: absent("promtool") }, () => {
  const checked = run(["promtool", "check", "rules", RULES]);
  assert.equal(checked.code, 0, checked.stderr);
  assert.match(checked.stdout, /SUCCESS: \d+ rules found/);
});

test("a member that stalls while others write raises an alert, but not in a nearly idle cluster", {
  skip: absent("promtool"),
}, () => {
  const folder = temporaryFolder("rules");
  const applied = (instance: string, step: number): object => ({
    series: `etcd_server_proposals_applied_total{job="etcd",instance="${instance}"}`,
    values: `1000+${step}x60`,
  });
  const alertsOf = (steps: readonly number[], expected: readonly object[]): object => ({
    interval: "15s",
    input_series: steps.map((step, at) => applied(`m${at}`, step)),
    alert_rule_test: [{ eval_time: "14m", alertname: "EtcdMemberBehind", exp_alerts: expected }],
  });
  const summary = "m2 applies 0% of the writes that another member applies: its disk or network is slow or hangs.";
  const annotations = { summary, runbook: "docs/guide/runbook.md#everything-is-slow" };
  const stuck = { exp_labels: { severity: "warning", job: "etcd", instance: "m2" }, exp_annotations: annotations };
  const path = join(folder.path, "rules-test.yaml");
  writeFileSync(
    path,
    JSON.stringify({ rule_files: [RULES], tests: [alertsOf([1500, 1490, 0], [stuck]), alertsOf([3, 3, 0], [])] }),
  );
  try {
    const tested = run(["promtool", "test", "rules", path]);
    assert.equal(tested.code, 0, tested.stdout + tested.stderr);
  } finally {
    folder.remove();
  }
});

test("promtool reports the same for our metrics page as for etcd's", {
  skip: absent("promtool") || missing("etcd"),
}, async () => {
  const folder = temporaryFolder("promtool");
  const args = ["--metrics", "extensive"];
  const real = await startMember({ command: [reference("etcd")!], dataDir: join(folder.path, "real"), args });
  await using ours = await startEtcd({ config: { metrics: "extensive" } });
  try {
    const mine = await lint(`${ours.clientUrl}/metrics`);
    const theirs = await lint(`http://${real.endpoint}/metrics`);
    assert.ok(theirs.length > 10, theirs.join("\n"));
    // The metric names are etcd's, so promtool's complaints must be the same.
    assert.deepEqual(mine, theirs);
  } finally {
    await real.stop();
    folder.remove();
  }
});

/** promtool's complaints about metric names. A parse error exits with another status. */
async function lint(url: string): Promise<string[]> {
  const { body } = await http1(url);
  const checked = run(["promtool", "check", "metrics"], { input: body });
  assert.equal(checked.code, 3, checked.stderr);
  return checked.stderr
    .trim()
    .split("\n")
    .filter((line) => !/^(go|nodejs)_/.test(line))
    .sort();
}

test("a Prometheus server scrapes one member and three, and evaluates the alert rules", {
  skip: absent("prometheus"),
  timeout: 120_000,
}, async () => {
  const folder = temporaryFolder("prometheus");
  await using single = await startEtcd({ config: { metrics: "extensive" } });
  const cluster = await LocalCluster.start(3, {});
  const targets = [single.clientUrl, ...cluster.members.map((member) => member.clientUrl)];
  const port = await freePort();
  const base = `http://127.0.0.1:${port}`;
  const config = join(folder.path, "prometheus.yml");
  writeFileSync(
    config,
    JSON.stringify({
      // This one process serves four members, which takes longer than a second on a busy machine.
      global: { scrape_interval: "4s", scrape_timeout: "4s", evaluation_interval: "1s" },
      rule_files: [RULES],
      scrape_configs: [
        { job_name: "etcd", static_configs: [{ targets: targets.map((url) => url.replace("http://", "")) }] },
      ],
    }),
  );
  const logFile = join(folder.path, "log");
  const log = openSync(logFile, "a");
  const server = spawn(
    "prometheus",
    [
      `--config.file=${config}`,
      `--storage.tsdb.path=${join(folder.path, "data")}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ],
    { stdio: ["ignore", log, log] },
  );
  const ended = new Promise((resolve) => server.once("exit", resolve));
  try {
    const ask = async (path: string): Promise<unknown> => {
      const response = await fetch(`${base}/api/v1/${path}`);
      const { status, data } = (await response.json()) as { status: string; data: unknown };
      assert.equal(status, "success", path);
      return data;
    };
    const value = async (query: string): Promise<number> => {
      const data = (await ask(`query?query=${encodeURIComponent(query)}`)) as {
        result: readonly { value: readonly [number, string] }[];
      };
      return Number(data.result[0]?.value[1] ?? Number.NaN);
    };
    await until(async () => (await value('sum(count_over_time(up{job="etcd"}[1m]))')) >= 8);
    const { activeTargets } = (await ask("targets?state=active")) as { activeTargets: readonly Target[] };
    assert.equal(activeTargets.length, 4);
    for (const { scrapeUrl, health, lastError } of activeTargets)
      assert.deepEqual([health, lastError], ["up", ""], scrapeUrl);
    assert.equal(await value('sum(up{job="etcd"})'), 4);
    assert.equal(await value('sum(etcd_server_has_leader{job="etcd"})'), 4);
    assert.equal(await value('sum(etcd_server_is_leader{job="etcd"})'), 2);
    assert.ok((await value('min(scrape_samples_scraped{job="etcd"})')) > 500);
    await until(async () => (await rulesOf(ask)).every((rule) => rule.health !== "unknown"));
    const rules = await rulesOf(ask);
    assert.ok(rules.length >= 14, `${rules.length} rules`);
    for (const { name, health, lastError, state } of rules)
      assert.deepEqual([health, lastError ?? "", state === "firing"], ["ok", "", false], name);
    const complaints = readFileSync(logFile, "utf8")
      .split("\n")
      .filter((line) => /level=(warn|error)/i.test(line));
    assert.deepEqual(complaints, []);
  } finally {
    server.kill();
    await ended;
    closeSync(log);
    await cluster.close();
    folder.remove();
  }
});

async function rulesOf(ask: (path: string) => Promise<unknown>): Promise<Rule[]> {
  const { groups } = (await ask("rules")) as { groups: readonly { rules: readonly Rule[] }[] };
  return groups.flatMap((group) => group.rules);
}

/** Waits for the condition for up to 60 seconds. A server that does not respond yet counts as false. */
async function until(isSo: () => Promise<boolean>): Promise<void> {
  const endMs = Date.now() + 60_000;
  while (!(await isSo().catch(() => false))) {
    assert.ok(Date.now() < endMs, "not within 60 seconds");
    await delay(200);
  }
}
