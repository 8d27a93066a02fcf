import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "../member-state.ts";
import { parseMetrics } from "../metrics.ts";
import { failure, type MemberSurvey } from "../survey.ts";
import { checkMemory } from "./memory.ts";

function resultsOf(page: string | undefined): string[] {
  const state = stateFromStatus(StatusResponse.create({ leader: 1n }));
  const [url, refused] = ["http://m:2379", failure("refused", "connection refused")];
  const metrics = page === undefined ? refused : ({ ok: true, value: parseMetrics(page) } as const);
  const port = { url, isTls: false, isOpen: true, certificates: refused };
  const member: MemberSurvey = {
    ...{ id: "m", name: "m", isLearner: false, peerUrls: [], clientUrls: [url], state, peerPorts: [] },
    endpoint: { url, state, statusFailure: undefined, readFailure: undefined, list: refused, metrics, port },
  };
  const results = checkMemory({ atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members: [member] });
  return [...results].map((result) =>
    "code" in result ? `${result.severity}: ${result.summary}. ${result.remedy[0]!.text}` : JSON.stringify(result),
  );
}

const needing = (mebibytes: number): string[] =>
  resultsOf(`etcd_ts_memory_limit_bytes ${1000 * 2 ** 20}\netcd_ts_memory_needed_bytes ${mebibytes * 2 ** 20}`);

test("a member gets a warning above 90% of its memory limit, and a critical finding above 100%", () => {
  assert.deepEqual(needing(900), []);
  assert.match(needing(930).join(), /^warning: member m.* needs 93% of its memory limit. Raise .* to 1550 MiB/);
  assert.match(needing(1200).join(), /^critical: .* 120% .* to 2000 MiB/);
});

test("a member gets a warning when watches and connections approach their limit, even below its memory limit", () => {
  const crowded = (mebibytes: number): string[] =>
    resultsOf(
      Object.entries({ limit: 600, needed: 400, clients: mebibytes, clients_limit: 200 })
        .map(([name, value]) => `etcd_ts_memory_${name}_bytes ${value * 2 ** 20}`)
        .join("\n"),
    );
  assert.deepEqual(crowded(180), []);
  assert.match(crowded(185).join(), /^warning: .* little memory left for new watches .* to 1000 MiB/);
});

test("the memory check passes a member without memory metrics, and skips one without any metrics", () => {
  assert.deepEqual(resultsOf("go_info 1"), []);
  assert.match(resultsOf(undefined).join(), /skipped.*no metrics from m/);
});
