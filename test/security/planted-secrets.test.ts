/**
 * Plants known secrets in a protected cluster with a standby and a backup, and looks for them wherever a caller without
 * permissions or a reader of logs and archives can look. The routes come from the server's own tables.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, request as httpRequest } from "node:http";
import { connect } from "node:http2";
import { request as httpsRequest } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { stringify } from "yaml";
import { idHex, utf8 } from "../../src/base/bytes.ts";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { LIST_CERTIFICATES, TRY_CERTIFICATES } from "../../src/base/proto/certificate-methods.ts";
import { CLIENT_LOAD } from "../../src/base/proto/client-load-method.ts";
import { LeaderRequest } from "../../src/base/proto/generated/election.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { GATEWAY_ROUTES } from "../../src/etcd/api/http/gateway-routes.ts";
import { HttpRouter } from "../../src/etcd/api/http/router.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../src/recovery/backup/open-archive.ts";
import { DEFAULT_SERVER_CONFIG, startEtcd } from "../../src/start/index.ts";
import { PEER_ROUTES } from "../../src/start/listeners/peer-access.ts";
import { CertificateAuthority, type TestCertificate } from "../support/certificate-authority.ts";
import { recordingLogger } from "../support/collected-log.ts";
import { callConsole, spawnConsole } from "../support/console-process.ts";
import { encryptionConfig, sealWith, secretOf } from "../support/encryption.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { freePort } from "../support/free-port.ts";
import { jsonValue } from "../support/kubernetes-values.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const LIMIT_MS = 120_000;
/** Ends streams, which may stay open after a refusal. */
const STREAM_MS = 400;
const KEY_NAME = "planted-key-name";
const USER_AGENT = "planted-user-agent";
const VALUE = "planted-value";
const PASSWORD = "planted-root-password";
const WRONG_PASSWORD = "planted-wrong-password";
const STORE_SECRETS = { AWS_SECRET_ACCESS_KEY: "planted-store-key", AWS_SESSION_TOKEN: "planted-store-token" };
const LEASE_ID = 7n;
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const folder = scratchFolder();
const authority = new CertificateAuthority("one CA for all");

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

interface Caller {
  readonly certificate?: TestCertificate;
  readonly token?: string;
}

/** Requests that ask for as much as possible. Every method gets each of them, whichever type it expects. */
const MESSAGES = [
  new Uint8Array(0),
  rpc.DeleteRangeRequest.encode({ ...EVERYTHING, prevKv: true }),
  rpc.TxnRequest.encode({ success: [{ requestRange: EVERYTHING }] }),
  rpc.WatchRequest.encode({ createRequest: { ...EVERYTHING, startRevision: 1 } }),
  rpc.LeaseTimeToLiveRequest.encode({ id: LEASE_ID, keys: true }),
  LeaderRequest.encode({ name: utf8("/users") }),
];
const GATEWAY_BODY = JSON.stringify({
  ...{ key: "AA==", range_end: "AA==", prev_kv: true, keys: true, ID: String(LEASE_ID), name: "L3VzZXJz" },
  success: [{ request_range: { key: "AA==", range_end: "AA==" } }],
  create_request: { key: "AA==", range_end: "AA==", start_revision: 1 },
});

/** Resolves to all that the server sent, or to the reason why the connection failed. */
function send(url: string, { certificate, token }: Caller, body?: string, headers: object = {}): Promise<string> {
  return new Promise((resolve) => {
    const options = {
      ...{ method: body === undefined ? "GET" : "POST", agent: false, ca: authority.cert, ...certificate },
      headers: { ...headers, ...(token && { authorization: token }) },
    };
    const request = (url.startsWith("https") ? httpsRequest : httpRequest)(url, options, (response) => {
      const chunks: Buffer[] = [];
      response.setTimeout(STREAM_MS, () => response.destroy());
      response.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => undefined);
      response.on("close", () => {
        const bytes = Buffer.concat(chunks);
        resolve(`${response.statusCode} ${response.rawHeaders.join()} ${unpacked(bytes)}`);
      });
    });
    request.on("error", (error) => resolve(String(error))).end(body);
  });
}

function unpacked(bytes: Buffer): string {
  return (bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes).toString("latin1");
}

async function callAll(url: string, paths: readonly string[], { certificate, token }: Caller): Promise<string[]> {
  const session = connect(url, { ca: authority.cert, ...certificate }).on("error", () => undefined);
  const call = (path: string, message: Uint8Array): Promise<string> =>
    new Promise((resolve) => {
      let text = `${path} `;
      const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc", "grpc-timeout": "3S" };
      const stream = session.request({ ...headers, te: "trailers", ...(token && { token }) });
      const note = (part: unknown): string => (text += Buffer.isBuffer(part) ? part : JSON.stringify(part));
      for (const event of ["response", "data", "trailers", "error"]) stream.on(event, note);
      stream.once("data", () => stream.setTimeout(STREAM_MS, () => stream.close()));
      stream.on("close", () => resolve(text)).end(Buffer.concat([Uint8Array.of(0, 0, 0, 0, message.length), message]));
    });
  const responses = await Promise.all(paths.flatMap((path) => MESSAGES.map((message) => call(path, message))));
  session.destroy();
  return responses;
}

/** Returns the secrets that the text holds, as they are or in base64. */
function secretsIn(text: string, secrets: readonly string[]): string[] {
  const inBase64 = (secret: string): string[] =>
    [0, 1, 2].map((skipped) => btoa(secret.slice(skipped)).slice(0, 4 * Math.floor((secret.length - skipped) / 3)));
  return secrets.filter((secret) => [secret, ...inBase64(secret)].some((form) => text.includes(form)));
}

test("no route, log or archive gives out a planted secret", { timeout: 300_000 }, async (t) => {
  const lines: string[] = [];
  const logger = recordingLogger((message, fields) => {
    lines.push(`${message} ${JSON.stringify(fields, (_key, each) => (typeof each === "bigint" ? `${each}` : each))}`);
  });
  const routes = t.mock.method(HttpRouter.prototype, "on");
  const [server, rootCertificate] = [
    authority.issue({ commonName: "server" }),
    authority.issue({ commonName: "root" }),
  ];
  const tls = {
    ...DEFAULT_SERVER_CONFIG.clientTls,
    ...{ certFile: write("cert", server.cert), keyFile: write("key", server.key) },
    ...{ trustedCaFile: write("ca", authority.cert), clientCertAuth: true },
  };
  const shared = { clientTls: tls, bcryptCost: 4, enablePprof: true, autoMaintenance: true };
  const backupUrl = `file://${folder}/archive`;
  const cluster = await LocalCluster.start(2, { ...shared, peerTls: tls, backupUrl, backupIntervalMs: 100 }, logger);
  t.after(() => cluster.close());
  const [metricsUrl, standbyMetricsUrl, standbyPeerUrl] = await Promise.all(
    [0, 1, 2].map(async () => hostUrl("http", `127.0.0.1:${await freePort()}`)),
  );
  const auditLogPath = join(folder, "audit.log");
  await cluster.stopMember(0);
  await cluster.startMember(0, {
    ...{ listenMetricsUrls: [metricsUrl!], auditLogPath, auditLogReads: true },
    prefixQuota: [`/users/${KEY_NAME}/=1MiB`],
  });
  const { clientUrl } = cluster.members[0]!;
  const [own, other] = cluster.members.map(({ server }) => server!.running);

  const { cert, key } = rootCertificate;
  await using root = new EtcdClient({
    endpoints: clientUrl,
    tls: { ca: authority.cert, cert, key },
    timeoutMs: LIMIT_MS,
  });
  const asRoot = { certificate: rootCertificate };
  await send(`${clientUrl}/v3/lease/grant`, asRoot, `{"ID":"${LEASE_ID}","TTL":3600}`);
  await root.put(`/users/${KEY_NAME}/plan`, VALUE, { lease: LEASE_ID });
  await root.put(`/registry/${KEY_NAME}/address`, VALUE);
  assert.deepEqual(secretsIn(await send(`${metricsUrl!.text}/metrics`, {}), [KEY_NAME]), [], "without users");
  await root.auth.addUser("root", PASSWORD);
  await root.auth.addUser("guest", "guest");
  await root.auth.grantRole("root", "root");
  await root.auth.enable();
  const logIn = (url: string, name: string, password: string): Promise<string> =>
    send(`${url}/v3/auth/authenticate`, asRoot, JSON.stringify({ name, password }));
  const tokenOf = (response: string): string => /"token":"([^"]+)"/.exec(response)![1]!;
  const rootToken = tokenOf(await logIn(clientUrl, "root", PASSWORD));
  const errors = [
    await logIn(clientUrl, "root", WRONG_PASSWORD),
    await logIn(clientUrl, `root:${PASSWORD}`, PASSWORD),
    await send(
      `${clientUrl}/v3/auth/user/changepw`,
      { ...asRoot, token: rootToken },
      JSON.stringify({ name: `root:${WRONG_PASSWORD}`, password: "new" }),
    ),
    await send(`${clientUrl}/v3/kv/range`, { ...asRoot, token: `${rootToken}0000000000000000000000` }, GATEWAY_BODY),
  ];

  // The standby's store refuses every request, and quotes the credentials.
  const store = createServer((request, response) => {
    const quoted = `${Object.values(STORE_SECRETS).join(" ")} ${request.headers.authorization}`;
    response.writeHead(403).end(`<Error><Code>SignatureDoesNotMatch</Code><Message>${quoted}</Message></Error>`);
  });
  await once(store.listen(0, "127.0.0.1"), "listening");
  t.after(() => store.close().closeAllConnections());
  Object.assign(process.env, STORE_SECRETS, { AWS_ACCESS_KEY_ID: "id" });
  await using standby = await startEtcd({
    logger,
    config: {
      ...{ ...shared, follow: [clientUrl], joinUser: "root", joinPasswordFile: write("password", PASSWORD) },
      ...{ listenClientUrls: [hostUrl("https", "127.0.0.1:0")], listenMetricsUrls: [standbyMetricsUrl!] },
      ...{ listenPeerUrls: [standbyPeerUrl!], advertisePeerUrls: [standbyPeerUrl!] },
      initialCluster: `default=${standbyPeerUrl!.text}`,
      backupUrl: `s3://bucket/prod?region=test&endpoint=http://127.0.0.1:${(store.address() as AddressInfo).port}`,
    },
  });
  await until(
    () => lines.some((line) => /backup failed.*SignatureDoesNotMatch/.test(line)),
    "the store refuses",
    LIMIT_MS,
  );

  const credentials = [PASSWORD, WRONG_PASSWORD, rootToken.split(".")[0]!, ...Object.values(STORE_SECRETS)];
  const hashes = ["$2a$04$", "$2b$04$"];
  const secrets = [...credentials, ...hashes, VALUE, KEY_NAME, USER_AGENT];
  const pages = [...new Set(routes.mock.calls.map(({ arguments: [path] }) => path)), "/debug/pprof/snapshot"];
  const methods = [...own!.methods.keys()];
  assert.ok(pages.includes("/debug/pprof/heap") && methods.includes(rpc.KVService.range.path));
  const fromPeer = {
    ...{ "x-etcd-cluster-id": idHex(own!.member.clusterId), "x-raft-to": idHex(own!.member.memberId) },
    ...{
      "x-server-from": idHex(other!.member.memberId),
      "x-server-version": "3.7.0",
      "x-min-cluster-version": "3.0.0",
    },
  };
  const requireNone = (where: string, text: string, sought = secrets): void =>
    assert.deepEqual(secretsIn(text, sought), [], `${where}: ${text.slice(0, 300)}`);

  await t.test("the search finds what root may read", async () => {
    for (const url of [clientUrl, standby.clientUrl]) {
      const [viaGrpc] = (await callAll(url, [rpc.KVService.range.path], asRoot)).slice(1);
      const token = tokenOf(await logIn(url, "root", PASSWORD));
      const viaGateway = await send(`${url}/v3/kv/range`, { ...asRoot, token }, GATEWAY_BODY);
      for (const text of [viaGrpc!, viaGateway]) assert.deepEqual(secretsIn(text, secrets), [VALUE, KEY_NAME]);
    }
  });

  // A client with a watch stays in the list of clients, with its user agent and its resource.
  for (const url of [clientUrl, standby.clientUrl]) {
    const session = connect(url, { ca: authority.cert, ...rootCertificate }).on("error", () => undefined);
    t.after(() => session.destroy());
    const head = { ":method": "POST", ":path": rpc.WatchService.watch.path, "content-type": "application/grpc" };
    const stream = session.request({ ...head, "user-agent": USER_AGENT }).on("error", () => undefined);
    const watch = rpc.WatchRequest.encode({ createRequest: { key: utf8(`/users/${KEY_NAME}/plan`) } });
    stream.write(Buffer.concat([Uint8Array.of(0, 0, 0, 0, watch.length), watch]));
    await once(stream, "data");
  }

  await t.test("root sees the clients and their resources, but no value or credential", async () => {
    for (const url of [clientUrl, standby.clientUrl]) {
      const [report] = await callAll(url, [CLIENT_LOAD.path], asRoot);
      assert.deepEqual(secretsIn(report!, secrets), [KEY_NAME, USER_AGENT]);
    }
    assert.ok(methods.includes(CLIENT_LOAD.path));
  });

  await t.test("at any listener, for a stranger or a user without permissions", async () => {
    const certificate = authority.issue({ commonName: "guest" });
    for (const url of [clientUrl, standby.clientUrl]) {
      const guest = { certificate, token: tokenOf(await logIn(url, "guest", "guest")) };
      for (const caller of [{}, { certificate: authority.issue() }, guest]) {
        for (const text of await callAll(url, methods, caller)) requireNone(url, text);
        const posted = [...GATEWAY_ROUTES.keys()].map((path) => send(url + path, caller, GATEWAY_BODY));
        for (const text of await Promise.all(posted)) requireNone(url, text);
      }
    }
    const peerUrls = [own!.member.config.advertisePeerUrls[0]!, standbyPeerUrl!].map(({ text }) => text);
    for (const url of [clientUrl, standby.clientUrl, metricsUrl!.text, standbyMetricsUrl!.text, ...peerUrls])
      for (const caller of url.startsWith("https") ? [{}, { certificate }] : [{}])
        for (const path of [...pages, ...PEER_ROUTES.keys()])
          requireNone(url + path, await send(`${url}${path}?verbose&seconds=0.01`, caller, undefined, fromPeer));
    requireNone("memory", await send(`${clientUrl}/debug/pprof/heap?debug=1`, { certificate }));
    // etcd's own routes trust whoever reaches the peer port, and a standby's port needs no certificate.
    for (const [path, kind] of PEER_ROUTES)
      if (kind !== "status") assert.match(await send(standbyPeerUrl!.text + path, {}, ""), /^403 /, path);
    assert.match(await send(`${peerUrls[0]}/raft/database`, { certificate }, undefined, fromPeer), /^403 /);
  });

  await t.test("in the calls for certificates, which name clients only to root, and never hold a key", async () => {
    const name = "planted-client-name";
    await using client = new EtcdClient({
      endpoints: clientUrl,
      tls: { ca: authority.cert, ...authority.issue({ commonName: name }) },
      timeoutMs: LIMIT_MS,
    });
    await assert.rejects(client.get("key"), /permission denied/);
    const paths = [LIST_CERTIFICATES.path, TRY_CERTIFICATES.path];
    const sought = [...secrets, name, server.key.split("\n")[2]!];
    assert.deepEqual(secretsIn((await callAll(clientUrl, paths, asRoot)).join(), sought), [name]);
    for (const certificate of [authority.issue(), authority.issue({ commonName: "guest" })])
      for (const text of await callAll(clientUrl, paths, { certificate }))
        requireNone("certificates", text, [...sought, "one CA for all"]);
    requireNone("metrics", await send(`${metricsUrl!.text}/metrics`, {}), sought);
  });

  await t.test("in errors, logs and the audit log, which may name keys", () => {
    for (const text of [...errors, ...lines, readFileSync(auditLogPath, "latin1")])
      requireNone("log", text, [...credentials, ...hashes, VALUE]);
    assert.match(readFileSync(auditLogPath, "latin1"), /"method":"Clients\.Load".*"user":"guest".*"denied":true/);
  });

  await t.test("in the archive, which holds the data and still restores it", async () => {
    const { revision } = (await root.put("last", "write")).header;
    const archive = await openArchive(backupUrl, { mayBeMissing: true });
    t.after(() => archive.close());
    const isShipped = async (): Promise<boolean> =>
      (await listArchive(archive)).histories.some(({ periods }) => periods.at(-1)?.to.revision === revision);
    await until(isShipped, "the last write is archived", LIMIT_MS);
    await Promise.all([cluster.stopMember(0), cluster.stopMember(1)]);
    const files = readdirSync(`${folder}/archive`, { recursive: true, withFileTypes: true }).filter((each) =>
      each.isFile(),
    );
    const texts = files.map(({ parentPath, name }) => {
      const bytes = readFileSync(join(parentPath, name));
      const start = Math.max(0, bytes.indexOf(Uint8Array.of(0x1f, 0x8b, 8)));
      return bytes.toString("latin1", 0, start) + unpacked(bytes.subarray(start));
    });
    assert.deepEqual(secretsIn(texts.join(), [...credentials, VALUE]), [VALUE]);
    assert.match((await etcdutl("backup", "verify", backupUrl)).stdout, /OK/);
    const restored = await etcdutl("backup", "restore", backupUrl, `--data-dir=${folder}/restored`);
    assert.equal(restored.code, 0, restored.stderr);
  });
});

test("no command, error or console gives out an encryption key, or stores a value in clear", {
  timeout: 300_000,
}, async (t) => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: LIMIT_MS });
  const [label, key] = ["aesgcm/key1", "/registry/secrets/shop/db"];
  const [secret, seal] = [secretOf(label), await sealWith(label)];
  const forms = [secret.slice(0, 20), atob(secret), Buffer.from(secret, "base64").toString("hex")];
  const secretWith = (text: string): Uint8Array => seal(key, jsonValue("Secret/db", {}, { data: { text } }));
  const yaml = stringify(encryptionConfig([label]));
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`, "--command-timeout=60s"];
  const keys = (text: string): string => `--encryption-provider-config=${write("keys.yaml", text)}`;
  const etcdctl = async (line: string, code = 0, text = yaml): Promise<string> => {
    const [status, output] = await new Promise<[unknown, string]>((resolve) => {
      const args = [...program, ...line.split(" "), keys(text)];
      execFile(process.execPath, args, { encoding: "latin1" }, (error, stdout, stderr) =>
        resolve([error?.code ?? 0, stdout + stderr]),
      );
    });
    assert.deepEqual([status, secretsIn(output, forms)], [code, []], output);
    return output;
  };
  await client.put("/registry/namespaces/shop", jsonValue("Namespace/shop"));
  const { revision } = (await client.put(key, secretWith(VALUE))).header;
  await client.put(key, secretWith("other"));
  await etcdctl(`revert ${key} --rev ${revision} --yes -w json`);
  await client.delete(key);
  assert.deepEqual(secretsIn(await etcdctl(`undelete ${key} -w yaml`, 1), [VALUE]), []);
  assert.deepEqual(secretsIn(await etcdctl(`undelete ${key} -w yaml --show-secrets`), [VALUE]), [VALUE]);
  assert.deepEqual(secretsIn(await etcdctl(`undelete ${key} --yes -w json`), [VALUE]), []);
  assert.deepEqual(secretsIn(await etcdctl(`export ${key} -w yaml`), [VALUE]), []);

  // The secret as an alias, in a syntax error, as a provider, and as the name of a key that has none.
  for (const broken of [
    `*${secret}`,
    `"${secret}`,
    `${secret}\n      - ${secret}: {}`,
    `""\n              name: ${secret}`,
  ])
    assert.match(await etcdctl(`history ${key}`, 1, yaml.replace(secret, broken)), /keys\.yaml: /);

  const running = await spawnConsole([...program, "console", "--port=0", "--allow-writes", keys(yaml)]);
  t.after(() => running.stop());
  const shown = await callConsole(running.url, "value", { key });
  const revealed = await callConsole(running.url, "value", { key, reveal: true });
  const session = await callConsole(running.url, "session", {});
  assert.deepEqual(secretsIn(JSON.stringify([shown, session]), [...forms, VALUE]), []);
  assert.deepEqual([secretsIn(JSON.stringify(revealed), [...forms, VALUE]), revealed!.editable], [[VALUE], undefined]);
  const edit = { key, value: revealed!.text, revision: revealed!.modRevision };
  await assert.rejects(callConsole(running.url, "put", edit), /cannot be edited/);

  for (let at = revision; at <= edit.revision; at++) {
    const stored = await client.get(key, { revision: at });
    assert.ok(stored === undefined || stored.value.startsWith("k8s:enc:aesgcm:v1:key1:"));
  }
});
