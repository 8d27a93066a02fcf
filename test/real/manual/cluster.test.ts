/** The manual alone leads to a three-member TLS cluster with users. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shellQuote } from "../../../src/base/text/shell-quote.ts";
import { guide, runShell, skip } from "./shell.ts";

const sections = (...headings: string[]): string[] => headings.flatMap((heading) => guide("cluster", heading));
const preparation = sections("Create the certificate authorities", "Configure a member");
/** Exit code 4 is a warning, such as for the slow disk of a busy machine. */
const DOCTOR = "etcdctl doctor --dial-timeout 20s || test $? = 4";

test("cluster.md and tls-and-users.md on one machine", { skip }, () => {
  const output = runShell(
    preparation,
    sections("Start three members", "Connect", "Restart a member"),
    "ETCDCTL_ENDPOINTS=https://127.0.0.1:12379 etcdctl get greeting",
    guide("tls-and-users"),
    DOCTOR,
    'version() { curl -fs --cacert "$1.crt" "https://127.0.0.1:$2/version" $3 $4 $5 $6; }',
    "version ca 12379 --cert root.crt --key root.key",
    "version ca 12379 || echo 'refused: no certificate'",
    "version peer-ca 12380 --cert m2/peer.crt --key m2/peer.key",
    "version peer-ca 12380 --cert root.crt --key root.key || echo 'refused: client as peer'",
    "ETCDCTL_CERT=shop.crt ETCDCTL_KEY=shop.key etcdctl get /shop/color || echo 'refused: revoked'",
    "etcdctl --user deploy:$(cat deploy.password) get greeting || echo 'refused: login over certificate'",
  );
  assert.match(output, /^greeting\nhello again$/m);
  assert.match(output, /permission denied[\s\S]*denied, as intended/);
  assert.match(output, /^\/shop\/color\nblue$/m);
  assert.match(output, /3 of 3 voters available/);
  for (const reason of ["no certificate", "client as peer", "revoked", "login over certificate"])
    assert.ok(output.includes(`refused: ${reason}`), reason);
});

test("cluster.md on three machines, each a network namespace", { skip }, () => {
  const [configure, start] = sections("On three machines");
  const machines = ["a", "b", "c"].map(
    (name, i) => `
      ip netns add ${name}
      ip link add to-${name} type veth peer name eth0 netns ${name}
      ip link set to-${name} master lan up
      ip -n ${name} address add 10.0.0.${i + 1}/24 dev eth0
      ip -n ${name} link set eth0 up
      ip -n ${name} link set lo up
      (cd ${name} && ip netns exec ${name} sh -ec ${shellQuote(start!)}) &`,
  );
  const output = runShell(
    "mount -t tmpfs none /run",
    "ip link add lan type bridge; ip address add 10.0.0.100/24 dev lan; ip link set lan up",
    preparation,
    configure!,
    machines,
    sections("Connect"),
    DOCTOR,
  );
  assert.match(output, /3 of 3 voters available/);
});
