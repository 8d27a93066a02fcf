/** Scenario: `--from` a snapshot that stock etcd took under a real control plane. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { jsonValue } from "../../support/kubernetes-values.ts";
import { ControlPlane } from "../kubernetes/control-plane.ts";
import { etcdctl, reference, run, startMember } from "../reference.ts";
import type { Scenario } from "./scenario.ts";

const PIN = btoa("not for the page");

export async function kubernetesSnapshot(scenario: Scenario): Promise<void> {
  const backupUrl = `file://${scenario.folder}/archive`;
  const snapshot = await takeSnapshot(scenario, backupUrl);
  const { ui } = await scenario.open("etcdctl", ["console", `--from=${snapshot}`, `--backup-url=${backupUrl}`]);
  await ui.sees("Snapshot", "Source");
  await ui.audit("snapshot-overview");

  await ui.view("Keys");
  await ui.labelled("Search all keys").fill("shop/");
  await ui.page.getByRole("treeitem", { name: "/registry/secrets/shop/login" }).click();
  await ui.sees("pin: ••••••••", "Value");
  await ui.sees("last-applied-configuration", "Value");
  await ui.sees("protobuf", "Selected key");
  assert.ok(!(await ui.page.content()).includes(PIN));
  await ui.audit("snapshot-secret");
  await ui.button("Reveal").click();
  await ui.sees(`pin: ${PIN}`, "Value");

  await ui.go("keys?key=/registry/namespaces/shop&tab=history");
  await ui.sees("tier: gold", "Diff");
  await ui.labelled("Managed fields").check();
  await ui.sees("kubectl-label", "Diff");

  await ui.view("Space");
  await ui.button("Resource").click();
  await ui.labelled("Largest groups").getByText("clusterroles", { exact: true }).waitFor();
  await ui.sees("of history", "Usage");
  await ui.audit("snapshot-space");
  await ui.view("Access");
  await ui.sees("/registry/events/shop/opened", "Leases");
  await ui.view("Activity");
  await ui.sees("Live activity needs a cluster");
  await ui.view("Backups");
  await ui.sees("2 snapshots");
  await ui.labelled("Moment").press("PageDown");
  await ui.sees("The last restorable moment before it is selected");
  await ui.button("Compare with the source").click();
  await ui.sees("/registry/", "Keys added");
  await ui.audit("backups-snapshots");
}

/** The archive gets the empty store and the final one. */
async function takeSnapshot({ folder, bin, defer }: Scenario, backupUrl: string): Promise<string> {
  const member = await startMember({ command: [reference("etcd")!], dataDir: join(folder, "data") });
  defer(() => member.stop("SIGKILL"));
  const archive = (): void =>
    assert.equal(run([bin("etcdctl"), `--endpoints=${member.endpoint}`, "backup", "run", backupUrl]).code, 0);
  archive();
  const plane = await ControlPlane.start({ folder, etcdServers: [`http://${member.endpoint}`] });
  const path = join(folder, "snapshot.db");
  try {
    plane.must(["create", "namespace", "shop"]);
    plane.must(["label", "namespace", "shop", "tier=gold"]);
    plane.must(
      ["apply", "--validate=false", "-n", "shop", "-f", "-"],
      jsonValue("Secret/login", { uid: undefined }, { data: { pin: PIN } }),
    );
    plane.must(
      ["create", "--validate=false", "-n", "shop", "-f", "-"],
      jsonValue("Event/opened", { uid: undefined }, { involvedObject: { namespace: "shop" } }),
    );
    etcdctl(member.endpoint, "snapshot", "save", path);
    archive();
    return path;
  } finally {
    await plane.close();
  }
}
