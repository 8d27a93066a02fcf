/** The S3 store behind a proxy. Both listen on loopback. */
import assert from "node:assert/strict";
import crypto from "node:crypto";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { checkStore } from "../../src/recovery/backup/check/store-check.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { listenOnLoopback, MockBucket } from "./mock-bucket.ts";
import { useTestCredentials } from "./test-credentials.ts";

/** 127.0.0.1 is never reached through a proxy. */
const HOST = "127.0.0.2";
const OPTIONS = { skip: process.platform !== "linux" && "needs a second loopback address" };

async function problems(url: string, env: NodeJS.ProcessEnv): Promise<string> {
  useTestCredentials();
  Object.assign(process.env, env);
  return (await checkStore(url)).steps.flatMap(({ problem }) => problem ?? []).join();
}

async function tunnelled(t: TestContext, certified = HOST): Promise<{ url: string; proxy: string; tunnels: string[] }> {
  const authority = new CertificateAuthority("test CA");
  const caFile = `${scratchFolder(t)}/ca.crt`;
  writeFileSync(caFile, authority.cert);
  const { cert, key } = authority.issue({ hosts: [certified] });
  const store = createTlsServer({ cert, key }, new MockBucket().listener);
  const tunnels: string[] = [];
  const proxy = createServer().on("connect", ({ url, headers }, socket) => {
    tunnels.push(url!);
    if (headers["proxy-authorization"] !== `Basic ${btoa("me:p@ss")}`) socket.end("HTTP/1.1 407 No\r\n\r\n");
    else socket.write("HTTP/1.1 200 OK\r\n\r\n", () => store.emit("connection", socket));
  });
  const url = `s3://bucket?endpoint=https://${HOST}:${await listenOnLoopback(t, store, HOST)}&ca-file=${caFile}`;
  return { url, proxy: `me:p%40ss@127.0.0.1:${await listenOnLoopback(t, proxy)}`, tunnels };
}

test("HTTPS_PROXY carries all requests in a reused tunnel, unless NO_PROXY names the store", OPTIONS, async (t) => {
  const { url, proxy, tunnels } = await tunnelled(t);
  assert.equal(await problems(url, { HTTPS_PROXY: `http://${proxy}`, NO_PROXY: "other, 127.0.0.0/24" }), "");
  assert.equal(tunnels.length, 0);
  assert.equal(await problems(url, { https_proxy: proxy }), "");
  assert.ok(tunnels.length > 0 && tunnels.length < 10, `${tunnels.length} tunnels`);
});

test(
  "a proxy's refusal is reported without its password, and the store's certificate is checked",
  OPTIONS,
  async (t) => {
    const { url, proxy } = await tunnelled(t, "localhost");
    assert.match(await problems(url, { HTTPS_PROXY: `x${proxy}` }), /: proxy 127.0.0.1:\d+ \(HTTPS_PROXY\).*HTTP 407$/);
    assert.match(await problems(url, { HTTPS_PROXY: `socks5://${proxy}` }), /HTTPS_PROXY must be an http/);
    for (const NO_PROXY of ["", "*"]) assert.match(await problems(url, { HTTPS_PROXY: proxy, NO_PROXY }), /altnames/);
  },
);

test("HTTP_PROXY carries the requests to an http endpoint", OPTIONS, async (t) => {
  const direct = new MockBucket({ intercept: () => [403, "Direct"] });
  const endpoint = `http://${HOST}:${await listenOnLoopback(t, createServer(direct.listener), HOST)}`;
  const origins = new Set<string>();
  const proxy = createServer(new MockBucket().listener).on("request", ({ url }) =>
    origins.add(url!.split("/bucket")[0]!),
  );
  const HTTP_PROXY = `127.0.0.1:${await listenOnLoopback(t, proxy)}`;
  assert.equal(await problems(`s3://bucket?endpoint=${endpoint}`, { HTTP_PROXY }), "");
  assert.deepEqual([...origins], [endpoint]);
  assert.match(await problems(`s3://bucket?endpoint=${endpoint}`, { HTTP_PROXY, no_proxy: HOST }), /Direct/);
});

test("HTTP_PROXY also carries the requests to an endpoint from the AWS profile", OPTIONS, async (t) => {
  const direct = new MockBucket({ intercept: () => [403, "Direct"] });
  const endpoint = `http://${HOST}:${await listenOnLoopback(t, createServer(direct.listener), HOST)}`;
  const AWS_CONFIG_FILE = `${scratchFolder(t)}/config`;
  writeFileSync(AWS_CONFIG_FILE, `[default]\nendpoint_url = ${endpoint}\n`);
  const HTTP_PROXY = `127.0.0.1:${await listenOnLoopback(t, createServer(new MockBucket().listener))}`;
  assert.equal(await problems("s3://bucket", { AWS_CONFIG_FILE, HTTP_PROXY }), "");
  assert.match(await problems("s3://bucket", { AWS_CONFIG_FILE, HTTP_PROXY, NO_PROXY: HOST }), /Direct/);
  assert.match(await problems("s3://bucket", { AWS_CONFIG_FILE, HTTP_PROXY: "socks5://x" }), /HTTP_PROXY must be/);
});

test("ca-file replaces the default authorities for the store, but not for STS and the proxy", OPTIONS, async (t) => {
  const folder = scratchFolder(t);
  const write = (name: string, text: string): string => {
    writeFileSync(`${folder}/${name}`, text);
    return `${folder}/${name}`;
  };
  const [own, common] = [new CertificateAuthority("own CA"), new CertificateAuthority("default CA")];
  const pair = (authority: CertificateAuthority): { cert: string; key: string } => {
    const { cert, key } = authority.issue({ hosts: [HOST, "127.0.0.1"] });
    return { cert, key };
  };
  const caFile = write("own.crt", own.cert);
  const store = createTlsServer(pair(own), new MockBucket().listener);
  const url = `s3://bucket?endpoint=https://${HOST}:${await listenOnLoopback(t, store, HOST)}&ca-file=${caFile}`;
  const defaults = getCACertificates();
  setDefaultCACertificates([common.cert]);
  t.after(() => setDefaultCACertificates(defaults));

  for (const authority of [common, own]) {
    let [tunnels, logins] = [0, 0];
    const proxy = createTlsServer(pair(authority)).on("connect", (_request, socket) => {
      tunnels++;
      socket.write("HTTP/1.1 200 OK\r\n\r\n", () => store.emit("connection", socket));
    });
    const sts = createTlsServer(pair(authority), (_request, response) => {
      logins++;
      response.end(
        "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>" +
          "<AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>c</SessionToken>" +
          "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>",
      );
    });
    const found = await problems(url, {
      HTTPS_PROXY: `https://127.0.0.1:${await listenOnLoopback(t, proxy)}`,
      AWS_ENDPOINT_URL_STS: `https://127.0.0.1:${await listenOnLoopback(t, sts)}`,
      AWS_ACCESS_KEY_ID: "",
      AWS_ROLE_ARN: "arn:aws:iam::123456789012:role/test",
      AWS_WEB_IDENTITY_TOKEN_FILE: write("token", "token"),
    });
    assert.deepEqual([found, tunnels > 0, logins > 0], ["", true, true]);
  }

  const impostor = createTlsServer(pair(common), new MockBucket().listener);
  const other = `s3://bucket?endpoint=https://127.0.0.1:${await listenOnLoopback(t, impostor)}&ca-file=${caFile}`;
  assert.match(await problems(other, {}), /unable to verify|self-signed certificate/);
});

test("in FIPS mode each object and part carries its SHA-256 in place of the MD5", async (t) => {
  const fips = t.mock.method(crypto, "getFips", () => 1);
  syncBuiltinESMExports();
  t.after(() => {
    fips.mock.restore();
    syncBuiltinESMExports();
  });
  const checked = new Set<string>();
  const parts: string[] = [];
  const bucket = new MockBucket({
    intercept({ action, headers, body }) {
      const digest = crypto.createHash("sha256").update(body).digest("base64");
      const hasDigest = headers["x-amz-checksum-sha256"] === digest && headers["content-md5"] === undefined;
      if (action === "begin") parts.length = 0;
      if (action === "part") parts.push(digest);
      const rules: Partial<Record<typeof action, boolean>> = {
        put: hasDigest,
        part: hasDigest,
        begin: headers["x-amz-checksum-algorithm"] === "SHA256",
        complete: parts.every((part) => body.includes(`<ChecksumSHA256>${part}<`)),
      };
      if (rules[action] === true) checked.add(action);
      return rules[action] === false && [400, "BadDigest"];
    },
  });
  assert.equal(await problems(await bucket.serve(t), {}), "");
  assert.deepEqual([...checked].sort(), ["begin", "complete", "part", "put"]);
});
