/**
 * Operators' procedures, each run on stock etcd and on etcd-ts. A row fails where etcd serves and etcd-ts does not,
 * unless it names a harm and shows it on etcd. The rows are in `procedures/`.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { COPIES } from "./procedures/copies.ts";
import { Harm, judge, type Outcome, type Procedure, Refusal } from "./procedures/procedure.ts";
import { RESTORES } from "./procedures/restores.ts";
import { ROLLBACKS } from "./procedures/rollbacks.ts";
import { type Kind, Site } from "./procedures/site.ts";
import { UPKEEP } from "./procedures/upkeep.ts";
import { missing } from "./reference.ts";

const ETCD_ATTEMPTS = 4;

async function outcomeOf(procedure: Procedure, kind: Kind): Promise<Outcome> {
  const site = new Site(kind);
  try {
    await procedure.run(site);
    return undefined;
  } catch (error) {
    return error as Error;
  } finally {
    await site.close();
  }
}

/** What etcd does can depend on a race, such as which member wins an election. */
async function outcomeOnEtcd(procedure: Procedure): Promise<Outcome> {
  for (let attempt = 1; ; attempt++) {
    const etcd = await outcomeOf(procedure, "etcd");
    if (attempt === ETCD_ATTEMPTS || judge(procedure.harm, { etcd, ours: undefined }) === undefined) return etcd;
  }
}

describe("operators' procedures", { skip: missing("etcd", "etcdctl", "etcdutl"), concurrency: 4 }, () => {
  for (const procedure of [...RESTORES, ...UPKEEP, ...ROLLBACKS, ...COPIES]) {
    it(procedure.name, { skip: procedure.skip ?? false }, async (t) => {
      const [etcd, ours] = await Promise.all([outcomeOnEtcd(procedure), outcomeOf(procedure, "ours")]);
      const failure = judge(procedure.harm, { etcd, ours });
      if (failure !== undefined) assert.fail(failure);
      if (etcd !== undefined)
        t.diagnostic(`etcd ${etcd.message}; etcd-ts ${ours === undefined ? "serves" : "refuses"}`);
    });
  }
});

it("a refusal passes only in a row where etcd showed harm, and harm from etcd-ts never passes", () => {
  const reason = "splits the cluster";
  const [harm, refusal] = [new Harm(reason, ""), new Refusal()];
  assert.equal(judge(reason, { etcd: harm, ours: refusal }), undefined);
  assert.match(judge(undefined, { etcd: undefined, ours: refusal })!, /etcd serves/);
  assert.match(judge(reason, { etcd: undefined, ours: refusal })!, /does not show/);
  assert.match(judge("serves wrong data", { etcd: harm, ours: refusal })!, /does not show/);
  assert.match(judge(reason, { etcd: harm, ours: harm })!, /neither serves nor refuses/);
});
