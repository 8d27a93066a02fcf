/**
 * The HTTP surface over TLS: h2 by ALPN and HTTP/1.1, and client certificates, whose names do not authenticate at the
 * gateway.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { CertificateAuthority, type TestCertificate } from "../../support/certificate-authority.ts";

const authority = new CertificateAuthority("the CA");
const server = authority.issue({ commonName: "server" });
const root = authority.issue({ commonName: "root" });

interface Sent {
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

function h2(port: number, certificate: TestCertificate, { path, body, headers }: Sent): Promise<[number, string]> {
  const session = connect(`https://127.0.0.1:${port}`, {
    ca: authority.cert,
    cert: certificate.cert,
    key: certificate.key,
    checkServerIdentity: () => undefined,
  });
  return new Promise((resolve, reject) => {
    session.on("error", reject);
    const stream = session.request({ ":method": body === undefined ? "GET" : "POST", ":path": path, ...headers });
    let status = 0;
    let text = "";
    stream.on("response", (head) => {
      status = Number(head[":status"]);
    });
    stream.setEncoding("utf8");
    stream.on("data", (piece: string) => {
      text += piece;
    });
    stream.on("end", () => {
      session.close();
      resolve([status, text]);
    });
    stream.end(body);
  });
}

function h1(port: number, certificate: TestCertificate, { path, body, headers }: Sent): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const call = request(
      `https://127.0.0.1:${port}${path}`,
      {
        method: body === undefined ? "GET" : "POST",
        ca: authority.cert,
        cert: certificate.cert,
        key: certificate.key,
        checkServerIdentity: () => undefined,
        agent: false,
        headers: { ...headers },
      },
      (response) => {
        let text = "";
        response.setEncoding("utf8");
        response.on("data", (piece: string) => {
          text += piece;
        });
        response.on("end", () => resolve([response.statusCode ?? 0, text]));
      },
    );
    call.on("error", reject);
    call.end(body);
  });
}

test("over TLS the gateway accepts any host and both protocols, and authenticates by login but not by certificate name", async () => {
  const folder = mkdtempSync(join(tmpdir(), "http-tls-"));
  const file = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  try {
    await using etcd = await startEtcd({
      config: {
        bcryptCost: 4,
        hostWhitelist: ["only.example"],
        listenClientUrls: [hostUrl("https", "127.0.0.1:0")],
        clientTls: {
          ...DEFAULT_SERVER_CONFIG.clientTls,
          certFile: file("cert", server.cert),
          keyFile: file("key", server.key),
          trustedCaFile: file("ca", authority.cert),
          clientCertAuth: true,
        },
      },
    });
    for (const send of [h2, h1]) {
      const ask = (sent: Sent): Promise<[number, string]> => send(etcd.port, root, sent);
      assert.deepEqual(await ask({ path: "/health" }), [200, '{"health":"true","reason":""}']);
      const [status, body] = await ask({ path: "/v3/kv/put", body: '{"key":"Zm9v","value":"YmFy"}' });
      assert.equal(status, 200, body);
    }
    for (const [path, body] of [
      ["/v3/auth/user/add", '{"name":"root","password":"r"}'],
      ["/v3/auth/role/add", '{"name":"root"}'],
      ["/v3/auth/user/grant", '{"user":"root","role":"root"}'],
      ["/v3/auth/enable", "{}"],
    ] as const)
      assert.equal((await h2(etcd.port, root, { path, body }))[0], 200);
    const alice = '{"name":"alice","password":"a"}';
    const login = async (send: typeof h1, body: string): Promise<Record<string, string>> => {
      const [status, text] = await send(etcd.port, root, { path: "/v3/auth/authenticate", body });
      assert.equal(status, 200, text);
      return { authorization: JSON.parse(text).token };
    };
    const asRoot = await login(h2, '{"name":"root","password":"r"}');
    assert.equal((await h2(etcd.port, root, { path: "/v3/auth/user/add", body: alice, headers: asRoot }))[0], 200);
    for (const send of [h2, h1]) {
      const ask = async (path: string, body: string, headers = {}): Promise<string> =>
        (await send(etcd.port, root, { path, body, headers })).join(" ");
      const key = '{"key":"Zm9v"}';
      assert.match(await ask("/v3/kv/range", key, asRoot), /^200 .*"YmFy"/);
      assert.match(await ask("/v3/kv/range", key, await login(send, alice)), /^403 .*permission denied/);
      assert.match(await ask("/v3/kv/range", key, { authorization: "forged.1" }), /^401 .*invalid auth token/);
      assert.match(await ask("/v3/auth/authenticate", '{"name":"root"}'), /^400 .*authentication failed/);
      // Clients such as Patroni log in when they get this error.
      for (const path of ["/v3/kv/range", "/v3beta/kv/range", "/v3/kv/put", "/v3/auth/user/list"])
        assert.match(await ask(path, key), /^400 .*user name is empty/, path);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("over TLS, pages of an allowed origin may also read gRPC responses", async () => {
  const folder = mkdtempSync(join(tmpdir(), "http-tls-"));
  const [certFile, keyFile] = [join(folder, "cert"), join(folder, "key")];
  writeFileSync(certFile, server.cert);
  writeFileSync(keyFile, server.key);
  try {
    await using etcd = await startEtcd({
      config: {
        cors: ["http://a.example"],
        listenClientUrls: [hostUrl("https", "127.0.0.1:0")],
        clientTls: { ...DEFAULT_SERVER_CONFIG.clientTls, certFile, keyFile },
      },
    });
    const session = connect(`https://127.0.0.1:${etcd.port}`, { rejectUnauthorized: false });
    const allowedOrigin = async (origin: string): Promise<unknown> => {
      const stream = session.request({
        ":method": "POST",
        ":path": "/etcdserverpb.Maintenance/Status",
        "content-type": "application/grpc",
        origin,
      });
      stream.end(new Uint8Array(5));
      const [head] = (await once(stream, "response")) as [IncomingHttpHeaders];
      stream.resume();
      await once(stream, "end");
      return head["access-control-allow-origin"];
    };
    assert.equal(await allowedOrigin("http://a.example"), "http://a.example");
    assert.equal(await allowedOrigin("http://b.example"), undefined);
    session.close();
  } finally {
    rmSync(folder, { recursive: true });
  }
});
