/** Scenario: a healthy cluster of which only a follower is reachable, and an archive that two other clusters wrote. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { freePort } from "../../support/free-port.ts";
import { startMember } from "../reference.ts";
import type { Scenario } from "./scenario.ts";

export async function portForward(scenario: Scenario): Promise<void> {
  const flags = [`--backup-url=${await forkedArchive(scenario)}`, `--endpoints=${await hiddenCluster(scenario)}`];
  const { ui } = await scenario.open("etcdctl", ["console", ...flags]);
  await ui.sees(/m\dNot reachable from here/, "Leader");
  await ui.sees("3 of 3 voters serving");
  assert.equal(await ui.labelled("Members").locator(".bad").count(), 0);
  await ui.audit("overview-port-forward");
  await ui.view("Backups");
  await ui.sees("no single newest state");
  await ui.audit("backups-candidates");
  await ui.button("Show").first().click();
  await ui.sees("Selected moment");
}

/** The members advertise ports on which nothing listens. Returns the real endpoint of a follower. */
async function hiddenCluster({ folder, bin, defer }: Scenario): Promise<string> {
  const peerPorts = [await freePort(), await freePort(), await freePort()];
  const cluster = `--initial-cluster=${peerPorts.map((port, i) => `m${i}=http://127.0.0.1:${port}`).join()}`;
  const start = async (peerPort: number, i: number): Promise<string | undefined> => {
    const advertised = `--advertise-client-urls=http://127.0.0.1:${await freePort()}`;
    const args = [`--name=m${i}`, cluster, advertised, "--election-timeout=5000"];
    const member = await startMember({
      command: [process.execPath, bin("etcd")],
      dataDir: join(folder, `m${i}`),
      peerPort,
      args,
    });
    defer(() => member.stop("SIGKILL"));
    const metrics = await (await fetch(`http://127.0.0.1:${member.clientPort}/metrics`)).text();
    return metrics.includes("etcd_server_is_leader 0") ? member.endpoint : undefined;
  };
  return (await Promise.all(peerPorts.map(start))).find((endpoint) => endpoint !== undefined)!;
}

async function forkedArchive({ folder, bin, defer }: Scenario): Promise<string> {
  const url = `file://${folder}/archive`;
  for (const writes of [1, 2]) {
    const member = await startMember({
      command: [process.execPath, bin("etcd")],
      dataDir: join(folder, `old${writes}`),
      args: [`--backup-url=${url}`, "--backup-refuse-empty-start=false"],
    });
    defer(() => member.stop("SIGKILL"));
    const client = new EtcdClient({ endpoints: member.endpoint });
    defer(() => client.close());
    for (let i = 0; i < writes; i++) await client.put("key", "value");
    await untilArchived(url, writes + 1);
  }
  return url;
}
