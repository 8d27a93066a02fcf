/** Scenario: stock etcd with client certificates, and a user who may read one prefix. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { CertificateAuthority } from "../../support/certificate-authority.ts";
import { freePort } from "../../support/free-port.ts";
import { reference, startMember } from "../reference.ts";
import type { Scenario } from "./scenario.ts";

export async function restrictedUser(scenario: Scenario): Promise<void> {
  const { root, flags } = await startSecured(scenario);
  await populate(root);
  const { ui } = await scenario.open("etcdctl", ["console", ...flags, `--backup-url=file://${scenario.folder}`]);
  await ui.sees("Read-only");
  await ui.sees(/leader.*3\.6\./, "Members");
  await ui.button("Run all checks").click();
  await ui.sees("no backup has succeeded", "All checks");
  await ui.audit("all-checks");
  await ui.button("Close").click();

  await ui.view("Activity");
  await ui.sees("Waiting for changes");
  await root.put("/private/plan", "2");
  await root.put("/app/mode", "green");
  for (const [view, label] of [
    ["Activity", "Changes"],
    ["Space", "Largest keys"],
    ["Keys", "Keys"],
  ] as const) {
    await ui.view(view);
    await ui.sees("mode", label);
    await ui.sees("only the keys that this user may read");
    assert.doesNotMatch(await ui.page.content(), /private/);
  }
  await ui.page.getByRole("treeitem", { name: "mode" }).click();
  await ui.button("History").click();
  await ui.sees(/blue.*green/, "Diff");
  assert.equal(await ui.button(/^(Edit|Delete|New key)$/).count(), 0);
  await ui.go("keys?key=/private/plan");
  await ui.sees("Permission denied", "Selected key");

  await ui.view("Access");
  await ui.sees("Permission denied", "Users and roles");
  await ui.sees("/app/session", "Leases");
  await ui.audit("access-denied");
  await ui.view("Backups");
  await ui.sees("Nothing to restore yet");
  await ui.audit("backups-empty");
}

async function startSecured({ folder, defer }: Scenario): Promise<{ root: EtcdClient; flags: string[] }> {
  const authority = new CertificateAuthority("console test");
  const fileFlags = (files: Record<string, string>): string[] =>
    Object.entries(files).map(([flag, text]) => {
      writeFileSync(join(folder, flag), text);
      return `--${flag}=${join(folder, flag)}`;
    });
  const [server, reader] = [authority.issue(), authority.issue({ commonName: "reader" })];
  const url = `https://127.0.0.1:${await freePort()}`;
  // startMember() waits for readiness over plain HTTP.
  const clientPort = await freePort();
  const args = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-metrics-urls=http://127.0.0.1:${clientPort}`,
    "--client-cert-auth",
    ...fileFlags({ "trusted-ca-file": authority.cert, "cert-file": server.cert, "key-file": server.key }),
  ];
  const member = await startMember({
    command: [reference("etcd-3.6")!],
    dataDir: join(folder, "data"),
    clientPort,
    args,
  });
  defer(() => member.stop("SIGKILL"));
  const { cert, key } = authority.issue({ commonName: "root" });
  const root = new EtcdClient({ endpoints: url, tls: { ca: authority.cert, cert, key } });
  defer(() => root.close());
  return {
    root,
    flags: [`--endpoints=${url}`, ...fileFlags({ cacert: authority.cert, cert: reader.cert, key: reader.key })],
  };
}

async function populate(root: EtcdClient): Promise<void> {
  await root.put("/app/mode", "blue");
  await root.put("/app/session", "", { lease: (await root.lease(3600)).id });
  await root.put("/private/plan", "1");
  for (const name of ["root", "reader"]) {
    await root.auth.addUser(name);
    await root.auth.addRole(name);
    await root.auth.grantRole(name, name);
  }
  await root.auth.grantPermission("reader", "read", { prefix: "/app/" });
  await root.auth.enable();
}
