/** The S3 store behind a proxy. Both listen on loopback. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type TestContext, test } from "node:test";
import { checkStore } from "../../src/backup/check/store-check.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { listenOnLoopback, MockBucket } from "./mock-bucket.ts";
import { scratchFolder } from "./sample-archive.ts";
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

test("a proxy's refusal is named without its password, and the store's certificate is checked", OPTIONS, async (t) => {
  const { url, proxy } = await tunnelled(t, "localhost");
  assert.match(await problems(url, { HTTPS_PROXY: `x${proxy}` }), /: proxy 127.0.0.1:\d+ \(HTTPS_PROXY\).*HTTP 407$/);
  assert.match(await problems(url, { HTTPS_PROXY: `socks5://${proxy}` }), /HTTPS_PROXY must be an http/);
  for (const NO_PROXY of ["", "*"]) assert.match(await problems(url, { HTTPS_PROXY: proxy, NO_PROXY }), /altnames/);
});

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
