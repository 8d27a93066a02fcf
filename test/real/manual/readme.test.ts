/** Runs every command of the README as it is printed. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { shellQuote } from "../../../src/base/text/shell-quote.ts";
import { CertificateAuthority } from "../../support/certificate-authority.ts";
import { codeBlocks } from "../../support/manual.ts";
import { absent, repository } from "../reference.ts";
import { runShell, serve, skip } from "./shell.ts";

const read = (path: string): string => readFileSync(join(repository, path), "utf8");
const write = (path: string, text: string): string => `printf %s ${shellQuote(text)} > ${path}`;

// A command that is added to the README fails here, until a test below runs it.
const [FIRST_STEPS, STANDBY, TOUR, ...otherBlocks] = codeBlocks("README.md", { language: "sh" });
const [PUT, GET, DOCTOR, DEMO, BENCH, INSTALL, PROGRAM, PACK, DEPEND, ...otherCommands] = new Set(
  read("README.md")
    .replace(/```.*?```/gs, "")
    .match(/(?<=`)(?!npm start`)(npm|npx|node|etcd|etcdctl|etcdutl|helm|docker) [^`]+(?=`)/g),
);

test("the README has no command that is not run here", () => {
  assert.deepEqual([...otherBlocks, ...otherCommands], []);
  assert.deepEqual(new Set(read("README.md").match(/(?<=^```)\w+/gm)), new Set(["sh", "js"]));
  assert.equal(read("README.md").match(/^```$/gm)!.length, read("README.md").match(/^```\w/gm)!.length);
});

test("the tour", { skip }, () => {
  const output = runShell(serve("etcd"), TOUR!);
  assert.equal(output.match(/^greeting\nhello again$/gm)?.length, 2, output);
  assert.match(output, /^kind: Pod$/m);
});

test("the standby, beside a cluster that requires certificates", { skip: skip || absent("minio") }, () => {
  const authority = new CertificateAuthority("README CA");
  const hosts = { client: [], server: ["127.0.0.1"], source: ["10.0.0.1", "10.0.0.2"] };
  const certificates = Object.entries(hosts).flatMap(([name, hosts]) => {
    const { cert, key } = authority.issue({ commonName: name, hosts });
    return [write(`${name}.crt`, cert), write(`${name}.key`, key)];
  });
  const urls = "https://10.0.0.1:2379,https://10.0.0.2:2379";
  const asClient = "etcdctl --cacert ca.crt --cert client.crt --key client.key";
  const output = runShell(
    "ip address add 10.0.0.1 dev lo; ip address add 10.0.0.2 dev lo",
    write("ca.crt", authority.cert),
    certificates,
    "export AWS_ACCESS_KEY_ID=access AWS_SECRET_ACCESS_KEY=secret-key AWS_ENDPOINT_URL=http://127.0.0.1:9000",
    "mkdir -p store/bucket; export MINIO_ROOT_USER=access MINIO_ROOT_PASSWORD=secret-key MINIO_UPDATE=off",
    "minio server --address 127.0.0.1:9000 store > minio.log 2>&1 &",
    "until curl -fs 127.0.0.1:9000/minio/health/cluster; do kill -0 $!; sleep 0.2; done",
    serve(
      `etcd --listen-client-urls ${urls} --advertise-client-urls ${urls} --listen-metrics-urls http://127.0.0.1:2381 \
        --cert-file source.crt --key-file source.key --trusted-ca-file ca.crt --client-cert-auth`,
      "127.0.0.1:2381",
    ),
    `${asClient} --endpoints ${urls} put greeting hello`,
    `(exec ${STANDBY}) > standby.log 2>&1 &`,
    "retry() { for _ in {1..60}; do eval $1 && return; kill -0 $! || break; sleep 0.5; done; tail standby.log; false; }",
    `retry '${asClient} --endpoints https://127.0.0.1:12379 get greeting'`,
    "etcdctl --cacert ca.crt --endpoints https://127.0.0.1:12379 get greeting || echo a stranger is refused",
    "retry 'etcdctl get greeting --from s3://bucket/prod'",
  );
  assert.equal(output.match(/^greeting\nhello$/gm)?.length, 2, output);
  assert.match(output, /^a stranger is refused$/m);
});

/**
 * A clone with our package.json and a finished build. The scripts that install, build, test and measure only say that
 * they were called: they take minutes, CI runs them anyway, and `npm test` would run the tests from within a test.
 */
function clone(): string[] {
  const manifest = { ...(JSON.parse(read("package.json")) as object), dependencies: {}, optionalDependencies: {} };
  return [
    'mkdir -p etcd-ts/scripts/test project; ln -s "$REPOSITORY/node_modules" .; cp -r "$REPOSITORY"/{dist,proto} etcd-ts',
    "cd etcd-ts; export npm_config_offline=true npm_config_update_notifier=false npm_config_prefix=$HOME/global",
    write("package.json", JSON.stringify(manifest)),
    ...["setup.mjs", "build.mjs", "npm-prepare.mjs", "test/main.ts", "bench.mjs"].flatMap((name) => [
      `test -f "$REPOSITORY/scripts/${name}"`,
      write(`scripts/${name}`, `console.error("ran ${name.split(/[./]/)[0]}", ...process.argv.slice(2))`),
    ]),
  ];
}

test("the commands in a clone", { skip }, () => {
  const [start, ...others] = FIRST_STEPS!.trim().split("\n");
  const output = runShell(
    clone(),
    `${INSTALL}; ../global/bin/etcdutl version; ${PROGRAM} version`,
    `${PACK}; (cd ../project; echo {} > package.json; ${DEPEND})`,
    write("../project/main.mjs", codeBlocks("README.md", { language: "js" })[0]!),
    "(cd ../project; node main.mjs | sed 's/^/the program prints /')",
    `(exec ${DEMO}) > demo.log 2>&1 &`,
    "until grep 'http://127.0.0.1:[0-9]*/[#?]' demo.log; do kill -0 $!; sleep 0.2; done; kill $!; wait $! || true",
    serve(start!),
    "test -d default.etcd",
    others,
    [PUT!, GET!, BENCH!],
    // doctor exits with 4 for warnings, such as a cluster of one member.
    `${DOCTOR} || test $? = 4`,
  );
  for (const line of ["etcdutl version", "the program prints hello", "ran test", "greeting\nhello", "ran bench report"])
    assert.match(output, RegExp(`^${line}`, "m"));
});
