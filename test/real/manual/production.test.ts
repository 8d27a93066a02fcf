/**
 * The guides' path as printed: from the release tarball to three machines under systemd, and through the runbook's
 * disasters. The test itself only copies files between machines, where the guides say so, and checks the results.
 */
import assert from "node:assert/strict";
import { cpSync, readdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, describe, test } from "node:test";
import type { Report } from "../../../src/apps/doctor/report.ts";
import { shellQuote } from "../../../src/base/text/shell-quote.ts";
import { findingsApartFromLoad } from "../../support/load-findings.ts";
import { codeBlocks } from "../../support/manual.ts";
import { builtTarball } from "../deploy/built-release.ts";
import { Machine, machinesMissing } from "../deploy/machine.ts";
import { enterSandbox } from "../deploy/sandbox.ts";
import { temporaryFolder } from "../reference.ts";
import { guide, inline } from "./shell.ts";

/** Python, and so Patroni and Ansible, verifies a server like this by default. */
const VERIFY_STRICTLY = "openssl verify -x509_strict -CAfile ca.crt a/server.crt";
const skip = machinesMissing() || enterSandbox("age-keygen", "jq", "nsenter", "openssl", "systemctl");
const folder = temporaryFolder("production");
let release: string;
const running = new Set<Machine>();
after(async () => {
  for (const machine of running) await machine.destroy();
  folder.remove();
});

/** The last step of a restore or a recovery. A busy machine can cause warnings, which exit with 4. */
const finalCheck = (block: string): string => `${block.trim()} || test $? = 4`;
const ARCHIVE = "/var/lib/etcd-backup";
let workstation: Machine;
let members: Machine[] = [];
let written = 0;

async function install(name: string, address: string): Promise<Machine> {
  const machine = new Machine({ name, address, folder: folder.path });
  running.add(machine);
  await machine.connect();
  for (const file of readdirSync(release)) machine.receive(join(release, file), file);
  machine.paste(guide("install", "Single executable")[1]!);
  if (name !== "workstation") machine.paste(guide("install", "systemd"));
  return machine;
}

function start(member: Machine): void {
  member.receive(workstation.home(`etcd-admin/${member.name}`), "etcd-member");
  assert.match(
    member.paste(guide("cluster", "Start the members")),
    /^The configuration is valid.\nCreated symlink .*\n$/,
  );
}

/** Destroys a machine with its disks, and starts the member on a new one. */
async function replaceMachine(at: number): Promise<void> {
  const old = members[at]!;
  await old.destroy();
  running.delete(old);
  members[at] = await install(old.name, old.address);
  start(members[at]);
}

/** Every member has all that was written, and takes a write. Users are enforced, and doctor finds nothing. */
function checkCluster(): void {
  workstation.paste("until etcdctl endpoint health; do sleep 1; done");
  for (const { address } of members) {
    const output = workstation.paste(
      `(export ETCDCTL_ENDPOINTS=https://${address}:2379 ETCDCTL_COMMAND_TIMEOUT=30s ETCDCTL_DIAL_TIMEOUT=20s
        etcdctl get "" --prefix --print-value-only
        ETCDCTL_CERT=shop.crt ETCDCTL_KEY=shop.key etcdctl put /shop/order/${1000 + written} ${written})`,
    );
    const orders = Array.from({ length: written++ }, (_, each) => each);
    assert.equal(output, ["blue", ...orders, "hello", "OK\n"].join("\n"));
  }
  assert.match(workstation.paste("ETCDCTL_CERT=shop.crt ETCDCTL_KEY=shop.key etcdctl get greeting || true"), /denied/);
  const report = JSON.parse(workstation.paste("etcdctl doctor --dial-timeout 20s -w json || true")) as Report;
  assert.deepEqual(findingsApartFromLoad(report), []);
  assert.equal(workstation.paste("etcdctl member list").match(/, started, .*, false$/gm)?.length, 3);
}

function awaitBackups(): void {
  const revision = workstation.paste("etcdctl get greeting -w json | jq -j .header.revision");
  for (const member of members)
    member.paste(`until sudo etcdutl backup list ${ARCHIVE} | grep 'revision ${revision})$'; do sleep 0.5; done`);
}

function lineFor({ name }: Machine, printed: string): string {
  return new RegExp(`etcdutl .*--member=${name} .*`).exec(printed)![0];
}

/** The steps of restore.md, beginning on a. `adapt` returns the line to run on another machine. */
function restore(adapt: (member: Machine, line: string) => string = (_member, line) => line): void {
  const [stop, placeKey, fromArchive, startAgain, check] = guide("restore", "Steps");
  for (const member of members) member.paste(stop!);
  assert.match(members[0]!.paste(guide("restore", "Targets")[1]!), /, encrypted\n/);
  for (const member of members) {
    member.receive(workstation.home("etcd-admin/backup-key.txt"), "backup-key.txt");
    member.paste(placeKey!);
  }
  const printed = members[0]!.paste(fromArchive!);
  for (const member of members.slice(1))
    assert.match(member.paste(`sudo ${adapt(member, lineFor(member, printed))}`), /Member \w is done/);
  for (const member of members) member.paste(startAgain!, "test ! -e /run/backup-key.txt -a ! -e ~/backup-key.txt");
  workstation.paste(finalCheck(check!));
}

describe("the guides' path under systemd", { skip }, () => {
  let hasFailed = false;
  /** Each step builds on the one before. */
  const step = (name: string, work: () => void | Promise<void>): void =>
    void test(name, async () => {
      assert.ok(!hasFailed, "an earlier step failed");
      hasFailed = true;
      await work();
      hasFailed = false;
    });

  step("install.md and cluster.md start three members", async () => {
    release = process.env["ETCD_TS_RELEASE"] ?? dirname(builtTarball(folder.path));
    workstation = await install("workstation", "10.0.0.100");
    members = [await install("a", "10.0.0.1"), await install("b", "10.0.0.2"), await install("c", "10.0.0.3")];
    workstation.paste(guide("cluster", "Create the keys"), guide("cluster", "Configure the members"));
    workstation.paste(VERIFY_STRICTLY);
    for (const member of members) start(member);
    workstation.paste(guide("cluster", "Connect"));
    const service = members[0]!.paste(
      "pid=$(sudo systemctl show --value -p MainPID etcd); stat -c %U /proc/$pid; sudo cat /proc/$pid/maps",
    );
    assert.match(service, /^etcd\n[\s\S]*memfd:ffi-rs/);
    for (const member of members) {
      // Later warnings depend on the machine's load, and on the order in which the peers come up.
      const [settings, later] = member.journal().split("starting with client TLS");
      assert.deepEqual(
        settings!.match(/"level":"(?!info).*/g)?.filter((line) => !line.includes("single port")),
        [],
      );
      assert.doesNotMatch(later!, /"level":"(error|fatal)"|ExperimentalWarning/);
    }
    members[0]!.paste("if sudo flock -n /var/lib/etcd/member/snap/db true; then exit 1; fi");
    const owners = members[0]!.paste(`sudo stat -c '%U:%G %a' /etc/etcd/join.key /var/lib/etcd ${ARCHIVE}`);
    assert.equal(owners, "root:etcd 640\netcd:etcd 700\netcd:etcd 700\n");
    assert.match(workstation.paste("curl -fsS http://10.0.0.2:2381/metrics"), /^etcd_server_has_leader 1$/m);
  });

  step("tls-and-users.md adds users, whose certificates do not open the peer port", () => {
    const output = workstation.paste(guide("tls-and-users", "Users and roles"), guide("tls-and-users", "Passwords"));
    assert.match(output, /permission denied[\s\S]*denied, as intended[\s\S]*^blue$/m);
    const answers = (ca: string, port: number, user?: string): boolean => {
      const certificate = user === undefined ? "" : `--cert ${user}.crt --key ${user}.key`;
      const curl = `curl -fs --cacert ${ca}.crt ${certificate} https://10.0.0.1:${port}/version || true`;
      return workstation.paste(curl).includes("etcdserver");
    };
    assert.deepEqual([answers("ca", 2379, "shop"), answers("ca", 2379)], [true, false]);
    // From a member's address, so that only the CA can be the reason for a refusal.
    const asPeer = (file: string): string =>
      members[1]!.paste(
        `sudo curl -fs --cacert /etc/etcd/peer-ca.crt --cert /etc/etcd/${file}.crt --key /etc/etcd/${file}.key \\
          https://10.0.0.1:2380/version || echo refused`,
      );
    workstation.paste("if ETCDCTL_PASSWORD=$(cat deploy.password) etcdctl --user deploy get greeting; then exit 1; fi");
    assert.match(asPeer("peer"), /etcdserver/);
    assert.equal(asPeer("server"), "refused\n");
    checkCluster();
  });

  step("a member takes renewed certificates, a setting and a restart, and its backup verifies", () => {
    const a = members[0]!;
    const [issue, place] = guide("tls-and-users", "Renew a certificate");
    workstation.paste(issue!);
    a.receive(workstation.home("etcd-admin/a"), "etcd-member");
    a.paste(place!);
    workstation.paste(
      `served=$(openssl s_client -connect 10.0.0.1:2379 -cert root.crt -key root.key < /dev/null 2> /dev/null || true)
       openssl x509 <<< "$served" | cmp - a/server.crt; unset served`,
    );
    const [setting] = codeBlocks("docs/guide/configuration.md", { language: "yaml" });
    const output = a.paste(
      `printf %s ${shellQuote(setting!)} | sudo tee -a /etc/etcd/etcd.yaml`,
      guide("configuration"),
    );
    assert.match(output, /quota-backend-bytes.*8589934592/);
    a.paste("sudo sed -i /^quota-backend-bytes/d /etc/etcd/etcd.yaml", guide("cluster", "Restart a member"));
    awaitBackups();
    a.receive(workstation.home("etcd-admin/backup-key.txt"), "backup-key.txt");
    a.paste(guide("backup", "Continuous backup"), guide("backup", "Verify"), "test ! -e /run/backup-key.txt");
  });

  step("a snapshot is saved in the workstation's shell, and a namespace comes back on a member's machine", () => {
    const a = members[0]!;
    assert.match(workstation.paste(guide("snapshots")[0]!), /^Snapshot saved at backup.db$/m);
    const namespace = JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } });
    const key = "/registry/namespaces/shop";
    workstation.paste(`etcdctl put ${key} ${shellQuote(namespace)}; etcdctl del ${key}`);
    workstation.paste("etcdctl compaction $(etcdctl put greeting hello -w json | jq .header.revision)");
    awaitBackups();
    a.receive(workstation.home("etcd-admin/backup-key.txt"), "backup-key.txt");
    const [plan] = guide("undelete", "On a member's machine");
    a.paste(`${plan!.trimEnd()} --yes`, "sudo rm /run/backup-key.txt");
    assert.equal(workstation.paste(`etcdctl del ${key}`), "1\n");
  });

  step("both CAs are replaced, and the cluster serves after every change of a member", () => {
    const [trustBoth, placeCas, issueClients, whoNeeds, dropOld] = guide("tls-and-users", "Replace the CAs");
    const [issue, place] = guide("tls-and-users", "Renew a certificate");
    const distribute = (block: string): void => {
      for (const member of members) {
        member.receive(workstation.home(`etcd-admin/${member.name}`), "etcd-member");
        member.paste(block);
        workstation.paste("etcdctl endpoint health --dial-timeout 20s --command-timeout 30s");
      }
    };
    workstation.paste("cp root.crt former.crt; cp root.key former.key", trustBoth!);
    distribute(placeCas!);
    // Too early: the members still have their old certificates.
    workstation.paste(dropOld!, "test -e new-ca.crt");
    const needs = (): string =>
      workstation.paste(`${whoNeeds!.trim()} --dial-timeout 20s || true`).replace(/\s+/g, " ");
    assert.match(needs(), /"etcd-peer-ca" \(.{24}\): needed by the peer certificates of a, b, c/);
    for (const { name, address } of members)
      workstation.paste(issue!.replace(/ a(?=[ /])/g, ` ${name}`).replaceAll("10.0.0.1", address));
    workstation.paste(VERIFY_STRICTLY);
    distribute(place!);
    workstation.paste(issueClients!);
    assert.match(needs(), /"etcd-peer-ca" \(.{24}\): needed by no member or recent client/);
    workstation.paste(dropOld!, "test ! -e old-cas");
    distribute(placeCas!);
    workstation.paste("if ETCDCTL_CERT=former.crt ETCDCTL_KEY=former.key etcdctl get greeting; then exit 1; fi");
    // The peers must accept each other on new connections too.
    members[0]!.paste(guide("cluster", "Restart a member"));
    checkCluster();
  });

  step("a wiped member rejoins", () => {
    const idOfB = (): string => workstation.paste("etcdctl member list | grep ', b, '");
    const before = idOfB();
    members[1]!.paste(guide("members", "Replace a member")[0]!);
    checkCluster();
    assert.notEqual(idOfB(), before);
  });

  step("two members lose their data, and the third recovers the cluster", () => {
    const [a, ...others] = members as [Machine, ...Machine[]];
    for (const member of others)
      member.paste("sudo systemctl stop etcd; sudo rm -r /var/lib/etcd; sudo systemctl start --no-block etcd");
    const [stop, plan, startAgain, check] = guide("recover", "Steps");
    for (const member of members) member.paste(stop!);
    a.receive(workstation.home("etcd-admin/backup-key.txt"), "backup-key.txt");
    const [consent] = /--yes --plan=\w+/.exec(a.paste(plan!))!;
    const printed = a.paste(`${plan!.trim().split("\n").at(-1)} ${consent}`);
    const [file] = /\S+recovered-\w+\.db/.exec(printed)!;
    a.paste(`sudo cat ${file} > ~/recovered.db`);
    for (const member of others) {
      member.receive(a.home("recovered.db"), "recovered.db");
      member.paste(`sudo cp ~/recovered.db ${file}`, `sudo ${lineFor(member, printed)}`);
    }
    for (const member of members) member.paste(startAgain!, `sudo test ! -e ${file}`);
    workstation.paste(finalCheck(check!));
    checkCluster();
  });

  step("all three lose their data, and each restores from its own archive", () => {
    awaitBackups();
    for (const member of members) member.paste("sudo systemctl kill --signal=STOP etcd");
    for (const member of members)
      member.paste(
        "sudo rm -r /var/lib/etcd; sudo systemctl kill --signal=KILL etcd; sudo systemctl start --no-block etcd",
      );
    // The members do not begin an empty cluster.
    members[0]!.paste("until sudo journalctl -u etcd | grep 'Restoring a backup'; do sleep 0.5; done");
    restore();
    checkCluster();
  });

  step("all three lose their data, and one machine is replaced and takes a copy of an archive", async () => {
    awaitBackups();
    for (const member of members) member.paste("sudo systemctl stop etcd; sudo rm -r /var/lib/etcd");
    await replaceMachine(2);
    restore((member, line) => {
      if (member.name !== "c") return line;
      assert.match(member.paste(`! sudo ${line}`), /copy .*archive/i);
      const [pack, unpack] = guide("restore", "If a machine's archive is lost");
      members[0]!.paste(pack!);
      member.receive(members[0]!.home("archive.tar"), "archive.tar");
      member.paste(unpack!);
      return line.replace(`file://${ARCHIVE}`, "~/etcd-backup");
    });
    checkCluster();
  });

  step("root's certificate is lost, and then the CA's key too", () => {
    workstation.paste("rm root.crt root.key", guide("cluster", "Create the keys")[1]!, "etcdctl user list");
    workstation.paste("rm root.crt root.key ca.key");
    members[1]!.paste(guide("runbook", "Root's certificate is lost"));
    cpSync(members[1]!.home("etcd-admin"), join(folder.path, "moved"), { recursive: true });
    rmSync(members[1]!.home("etcd-admin"), { recursive: true });
    workstation.receive(join(folder.path, "moved"), "etcd-admin");
    workstation.paste(guide("cluster", "Connect"));
    checkCluster();
  });

  step("in a cluster where root has a password, a lost one is replaced", () => {
    const heading = "The root password is lost";
    const [addAdmin, prepare, reset] = guide("runbook", heading);
    const [settings] = codeBlocks("docs/guide/runbook.md", { language: "yaml", heading });
    workstation.paste(
      addAdmin!.replace("user add admin", "$& --interactive=false <<< chosen"),
      "ETCDCTL_CERT=shop.crt ETCDCTL_KEY=shop.key etcdctl --user admin:chosen user list",
      "etcdctl auth disable; etcdctl user delete root",
      "etcdctl user add root:old; etcdctl user grant-role root root; etcdctl auth enable",
      `${inline("runbook", "etcdctl user passwd root")} --interactive=false <<< lost`,
    );
    members[0]!.paste(
      prepare!,
      "sudo sed -i '/^listen-client-urls/d; /^client-transport-security/,+4d' /etc/etcd/etcd.yaml",
      `printf %s ${shellQuote(settings!)} | sudo tee -a /etc/etcd/etcd.yaml`,
      reset!.replace("user passwd root", "$& --interactive=false <<< found"),
    );
    workstation.paste(`ETCDCTL_CERT=shop.crt ETCDCTL_KEY=shop.key etcdctl --user root:found user list`);
    checkCluster();
    workstation.paste(
      guide("tls-and-users", "Withdraw access"),
      "if ETCDCTL_CERT=shop.crt ETCDCTL_KEY=shop.key etcdctl get /shop/color; then exit 1; fi",
      `${inline("runbook", "etcdctl doctor")} || test $? = 4`,
    );
  });
});
