/** Runs the runbook, a cluster's restore and the migration on three members. Only placeholders are replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shellQuote } from "../../../src/base/text/shell-quote.ts";
import { codeBlocks } from "../../support/manual.ts";
import { absent, missing, reference } from "../reference.ts";
import { guide, inline, runShell, skip } from "./shell.ts";

/** The members a, b and c at the manual's addresses, and shell functions that take a member's name. */
const CLUSTER = `
  declare -A host=([a]=10.0.0.1 [b]=10.0.0.2 [c]=10.0.0.3) pid
  for m in a b c; do ip address add \${host[$m]}/32 dev lo; done
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd -keyout tls.key -out tls.crt \\
    -addext subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3
  export ETCD_{,PEER_}{CERT,TRUSTED_CA}_FILE=tls.crt ETCD_{,PEER_}KEY_FILE=tls.key
  export ETCDCTL_{CACERT,CERT}=tls.crt ETCDCTL_KEY=tls.key ETCDCTL_DIAL_TIMEOUT=20s
  export ETCDCTL_ENDPOINTS=https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379
  flags() {
    echo --name $1 --listen-metrics-urls http://\${host[$1]}:2381 \\
      --{listen,advertise}-client-urls=https://\${host[$1]}:2379 \\
      --{listen,initial-advertise}-peer-urls=https://\${host[$1]}:2380 \\
      --initial-cluster a=https://10.0.0.1:2380,b=https://10.0.0.2:2380,c=https://10.0.0.3:2380
  }
  start() { "$2" $(flags $1) "\${@:3}" >> $1.log 2>&1 & pid[$1]=$!; }
  stop() { for m; do kill \${pid[$m]}; wait \${pid[$m]} || true; done; }
  retry() { until "$@"; do sleep 0.3; done; }
  ready() {
    for m; do
      until curl -fs \${host[$m]}:2381/readyz; do kill -0 \${pid[$m]} || { tail -n 3 $m.log; exit 1; }; sleep 0.2; done
    done
  }
  at() { ETCDCTL_ENDPOINTS=https://\${host[$1]}:2379 etcdctl "\${@:2}"; }
  id_of() { at b member list | grep -F \${host[$1]}: | cut -d, -f1; }
`;
const startAll = (command: string): string => `for m in a b c; do start $m ${command}; done; ready a b c`;
const greetings = (output: string): number | undefined => output.match(/^greeting\nhello$/gm)?.length;

/** The restore commands for member a, whose data directory is the default one here. */
function restoreCommands(): { archive: string; snapshot: string } {
  const [archive, snapshot] = guide("restore")
    .filter((block) => block.includes("--member a"))
    .map((block) =>
      block
        .trim()
        .replace("sudo ", "")
        .replace(/file:\S+ --identity \S+/, () => "file://$PWD/archive")
        .replace("/var/lib/etcd", "a.etcd"),
    );
  return { archive: archive!, snapshot: snapshot! };
}

test("runbook.md frees space, members.md replaces in both ways", { skip: skip || missing("etcd") }, () => {
  const [remove, add, promote] = guide("members", "Replace a member")[1]!.split("\n");
  const [settings] = codeBlocks("docs/guide/members.md", { language: "yaml", heading: "Replace a member" });
  const joinFlags = settings!.replace(/ *(\S+): (.*)\n/g, " --$1=$2");
  const output = runShell(
    CLUSTER,
    startAll("etcd"),
    "etcdctl put greeting hello",
    // Exit code 4 is a warning, such as for the slow disk of a busy machine.
    `${guide("runbook", "Runbook")[0]!.trim()} || test $? = 4`,
    `curl -fsS --cacert tls.crt --cert tls.crt --key tls.key https://10.0.0.1:2379/v3/maintenance/alarm \\
      -d "$(printf '{"action":"ACTIVATE","alarm":"NOSPACE","memberID":"%u"}' 0x$(id_of a))"`,
    "at a put refused 1 || true",
    guide("runbook", "The database has reached its quota")[0]!.replace("REVISION", "2"),
    "etcdctl put accepted 1",
    "stop a; mv a.etcd lost-1",
    `start a etcd ${joinFlags}`,
    "ready a; at a get greeting; stop a; mv a.etcd lost-2",
    "ETCDCTL_ENDPOINTS=https://10.0.0.2:2379",
    `retry ${remove!.replace("ID", "$(id_of a)")}`,
    `retry ${add!.replace("NAME", "a").replace("ADDRESS", "10.0.0.1")} > added`,
    "eval $(grep ^ETCD_INITIAL_CLUSTER= added)",
    `start a ${shellQuote(reference("etcd")!)} --initial-cluster=$ETCD_INITIAL_CLUSTER --initial-cluster-state=existing`,
    `retry ${promote!.replace("NEW_ID", "$(id_of a)")}`,
    "ready a; at a get greeting",
  );
  assert.match(output, /database space exceeded/);
  assert.equal(greetings(output), 2, output);
});

test("runbook.md moves the leader and a member, and forces a new cluster", { skip }, () => {
  const output = runShell(
    CLUSTER,
    startAll("etcd"),
    "etcdctl put greeting hello",
    `${inline("runbook", "etcdctl doctor")} || test $? = 4`,
    inline("runbook", "etcdctl defrag"),
    inline("runbook", "etcdctl endpoint status -w json"),
    inline("runbook", "etcdctl endpoint hashkv --cluster"),
    inline("runbook", "etcdctl alarm disarm"),
    inline("runbook", "etcdctl move-leader ID").replace("ID", "$(id_of b)"),
    "stop a; ETCDCTL_ENDPOINTS=https://10.0.0.2:2379",
    `retry ${inline("members", "etcdctl member remove ID").replace("ID", "$(id_of a)")}`,
    "start a etcd --name d --join https://10.0.0.2:2379; ready a; at a get greeting",
    "stop a c",
    inline("runbook", "etcdctl get KEY --consistency=s").replace("KEY", "greeting"),
    "stop b",
    "start b etcd --force-new-cluster",
    "ready b; stop b; start b etcd; ready b",
    "start c etcd --data-dir empty --join https://10.0.0.2:2379; ready c; at c get greeting",
  );
  assert.match(output, /"revision":2\b/);
  assert.equal(greetings(output), 3, output);
});

test("runbook.md ends a lease, and replaces an outdated JWT", { skip }, () => {
  const jwt = "--bcrypt-cost 4 --auth-token jwt,sign-method=ES256,priv-key=tls.key";
  const output = runShell(
    CLUSTER,
    "unset ETCD_TRUSTED_CA_FILE",
    startAll(`etcd ${jwt}`),
    "lease=$(etcdctl lease grant 600 | cut -d' ' -f2); etcdctl put leased 1 --lease $lease",
    inline("runbook", "etcdctl lease revoke ID").replace("ID", "$lease"),
    'test -z "$(etcdctl get leased)"',
    "etcdctl put greeting hello; etcdctl user add root:found; etcdctl user grant-role root root; etcdctl auth enable",
    "at b --user root:found get greeting",
    `login() { curl -fsS --cacert tls.crt https://10.0.0.1:2379/v3/auth/authenticate -d '{"name":"root","password":"found"}' |
      sed 's/.*"token":"//; s/".*//'; }`,
    "token=$(login); at a --user root:found role add other; at a --auth-jwt-token $token get greeting 2>&1 || true",
    "at a --auth-jwt-token $(login) get greeting",
  );
  assert.match(output, /revision of auth store is old\nHint: .*new token/);
  assert.equal(greetings(output), 2, output);
});

test("runbook.md rescues a member whose files were deleted, and a lone database file", { skip }, () => {
  const restore = restoreCommands().snapshot;
  const output = runShell(
    CLUSTER,
    "ETCDCTL_ENDPOINTS=https://10.0.0.1:2379",
    "start a etcd --initial-cluster a=https://10.0.0.1:2380; ready a; etcdctl put greeting hello",
    "rm -r a.etcd; retry grep -q 'was removed, moved or replaced' a.log",
    inline("runbook", "etcdctl snapshot save backup.db"),
    "stop a",
    restore,
    `start a etcd; ready a; etcdctl get greeting; stop a`,
    "mv a.etcd/member/snap/db backup.db; rm -r a.etcd",
    `${restore} --skip-hash-check`,
    "start a etcd; ready a; etcdctl get greeting",
  );
  assert.equal(greetings(output), 2, output);
});

/** An API server that outlives the restores. Its certificate names the user "etcd". */
const KUBERNETES = `
  openssl genrsa -out accounts.key 2048; echo token,admin,admin,system:masters > tokens.csv
  kube-apiserver --etcd-servers=$ETCDCTL_ENDPOINTS --etcd-{ca,cert}file=tls.crt --etcd-keyfile=tls.key --cert-dir=. \\
    --advertise-address=10.0.0.1 --service-cluster-ip-range=10.96.0.0/24 --token-auth-file=tokens.csv \\
    --service-account-{,signing-}key-file=accounts.key --service-account-issuer=https://kubernetes.default.svc \\
    --disable-admission-plugins=ServiceAccount > apiserver.log 2>&1 &
  kubectl() { command kubectl -s https://127.0.0.1:6443 --insecure-skip-tls-verify --token=token --request-timeout=5s "$@"; }
`;

test("restore.md restores an archive and a snapshot twice each, with TLS, users and a forgotten member", {
  skip: skip || absent("kube-apiserver", "kubectl"),
}, () => {
  const { archive, snapshot } = restoreCommands();
  const [rewind, fromSnapshot] = [`${archive} --to-time "$before"`, snapshot].map((line) => `${line} --wal-dir a.wal`);
  /** The pod is back, the previous attempt's write is gone, and this attempt makes a new one. */
  const check = (member: string): string =>
    `test -z "$(at ${member} get attempt)"; retry kubectl get pod nginx-pod -o name
     kubectl delete pod nginx-pod; at ${member} put attempt stale`;
  const output = runShell(
    CLUSTER,
    "export ETCD_{,PEER_}CLIENT_CERT_AUTH=true ETCD_BACKUP_URL=file://$PWD/archive ETCDCTL_COMMAND_TIMEOUT=30s",
    "up() { for m; do start $m etcd --wal-dir $m.wal --bcrypt-cost 4; done; }",
    // A member that stops gracefully waits for the API server's watches.
    `down() { for m; do kill -9 \${pid[$m]}; wait \${pid[$m]} || true; done; }`,
    'line() { grep -e "--member=$1 " printed | sh -e; }',
    "up a b c; ready a b c",
    "for user in root etcd; do etcdctl user add $user --no-password; etcdctl user grant-role $user root; done",
    "etcdctl auth enable",
    KUBERNETES,
    "retry kubectl run nginx-pod --image=nginx 2> /dev/null",
    "at a snapshot save backup.db",
    "retry sh -c 'etcdctl get /registry/pods/default/nginx-pod --keys-only --from $ETCD_BACKUP_URL | grep pod'",
    "before=$(date -u +%FT%T.%3NZ); kubectl delete pod nginx-pod; at a put attempt stale",
    "retry sh -c 'etcdctl get attempt --from $ETCD_BACKUP_URL | grep stale'",

    `down a b c; ${rewind} > printed; line b; line c; up a b c; ready a b c`,
    check("c"),
    // c keeps the data of the first attempt.
    `down a b c; ${rewind} > printed; line b; up a b c; ready a b`,
    "if ETCDCTL_COMMAND_TIMEOUT=2s ETCDCTL_DIAL_TIMEOUT=2s at c get attempt; then exit 1; fi",
    "down c; line c; up c; ready c",
    check("c"),

    // The first command on each machine, with only the name changed.
    `down a b c; for m in a b c; do ${fromSnapshot!.replace(/\ba\b/g, "$m")} > printed; done; up a b c; ready a b c`,
    check("c"),
    // c has no data.
    `down a b c; rm -r c.etcd c.wal; ${fromSnapshot} > printed; line b; up a b; ready a b`,
    "up c; if wait $!; then exit 1; fi; tail -n 1 c.log",
    "line c; up c; ready c",
    check("c"),
    "at c auth status",
    `${inline("runbook", "etcdctl doctor")} || test $? = 4`,
  );
  assert.equal(output.match(/pod\/nginx-pod$/gm)?.length, 4, output);
  assert.match(output, /so it founds none[\s\S]*Authentication Status: true[\s\S]*3 of 3 voters available/);
});

test("migration.md leads from etcd 3.6 and back", { skip: skip || missing("etcd-3.6") }, () => {
  const old = shellQuote(reference("etcd-3.6")!);
  const [handOver, check] = guide("migration", "Migrating");
  const replace = (name: string, program: string): string => `stop ${name}; start ${name} ${program}; ready a b c`;
  const checkConfig = inline("migration", "etcd ... --check-config").replace("...", "$(flags a)");
  const compare = check!.replace("REVISION", "2");
  const awaitStorage = (version: string): string =>
    `until etcdctl endpoint status -w json | jq -e 'all(.Status.storageVersion == "${version}")'; do sleep 0.5; done`;
  const output = runShell(
    CLUSTER,
    "export ETCDCTL_COMMAND_TIMEOUT=30s",
    startAll(old),
    awaitStorage("3.6.0"),
    "etcdctl put greeting hello",
    `(ETCDCTL_ENDPOINTS=https://10.0.0.1:2379\n${guide("migration", "Before you start")[0]})`,
    // A busy machine can cause warnings, which exit with 4.
    `${inline("migration", "etcdctl doctor --migration")} || [ $? = 4 ]`,
    checkConfig,
    `ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true ${checkConfig} || echo 'refused: old setting'`,
    inline("migration", "etcdctl member update ID --peer-urls=URLS")
      .replace("ID", "$(id_of a)")
      .replace("URLS", "https://10.0.0.1:2380"),
    replace("a", "etcd"),
    replace("b", "etcd"),
    compare,
    handOver!.replace("ID", "$(id_of a)"),
    replace("c", "etcd"),
    awaitStorage("3.7.0"),
    "etcdctl get greeting",
    inline("migration", "curl URL/version").replace(
      "URL",
      "--cacert tls.crt --cert tls.crt --key tls.key https://10.0.0.1:2379",
    ),
    guide("migration", "Going back to 3.6"),
    awaitStorage("3.6.0"),
    inline("migration", "etcdctl downgrade cancel"),
    awaitStorage("3.7.0"),
    guide("migration", "Going back to 3.6"),
    awaitStorage("3.6.0"),
    inline("migration", "etcdctl endpoint status --cluster -w table"),
    ["c", "b", "a"].map((name) => replace(name, old)),
    compare,
    "etcdctl get greeting",
  );
  assert.match(output, /ETCD_FEATURE_GATES=InitialCorruptCheck[\s\S]*refused: old setting/);
  assert.match(output, /rules out a migration[\s\S]*Stop etcd on [abc],/);
  assert.match(output, /"etcdcluster":"3.7.0"/);
  const hashes = output.match(/(?<=:2379, )\d+(?=, 2\b)/g);
  assert.deepEqual(hashes, Array(9).fill(hashes?.[0]), output);
  assert.equal(greetings(output), 2, output);
});
