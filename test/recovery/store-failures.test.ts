/** Failures on the way to a store: at the proxy, and at the sources of AWS credentials. Everything is on loopback. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { Duplex } from "node:stream";
import { type TestContext, test } from "node:test";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import type { RequestError } from "../../src/recovery/backup/store/back-off.ts";
import { IDLE_TIMEOUT_MS } from "../../src/recovery/backup/store/s3-agents.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { listenOnLoopback } from "./mock-bucket.ts";
import { AZURE_KEY, useAzureVariables, useTestCredentials } from "./test-credentials.ts";

async function failureOf(url: string, env: NodeJS.ProcessEnv): Promise<RequestError> {
  useTestCredentials();
  useAzureVariables({ AZURE_STORAGE_KEY: AZURE_KEY });
  Object.assign(process.env, env);
  const store = await openStore(url);
  try {
    return await store.folders("").then(
      () => assert.fail("the request succeeded"),
      (error) => error as RequestError,
    );
  } finally {
    store.close();
  }
}

// Only the proxy receives this address, and it opens no tunnel.
const ENDPOINT = "endpoint=https://127.0.0.2:1";

for (const url of [`s3://bucket?${ENDPOINT}`, `azblob://backups?account=shop&${ENDPOINT}/shop`]) {
  const through = async (t: TestContext, respond: (socket: Duplex, tunnel: number) => void) => {
    let tunnels = 0;
    const proxy = createServer().on("connect", (_request, socket) => {
      t.after(() => socket.destroy());
      respond(socket.on("error", () => undefined).resume(), ++tunnels);
    });
    const { message } = await failureOf(url, { HTTPS_PROXY: `127.0.0.1:${await listenOnLoopback(t, proxy)}` });
    return [tunnels, message.split("(HTTPS_PROXY): ")[1]];
  };
  const FINAL = "HTTP/1.1 403 Forbidden\r\n\r\n";

  for (const [name, first] of [
    ["HTTP 503", "HTTP/1.1 503 Service Unavailable\r\n\r\n"],
    ["HTTP 429", "HTTP/1.1 429 Too Many Requests\r\n\r\n"],
    ["a closed connection", ""],
  ])
    test(`${url}: ${name} from a proxy is retried, and HTTP 403 is final`, async (t) => {
      const result = await through(t, (socket, tunnel) => socket.end(tunnel === 1 ? first : FINAL));
      assert.deepEqual(result, [2, "it refused the tunnel with HTTP 403"]);
    });

  test(`${url}: a silent proxy is retried`, async (t) => {
    const timers = t.mock.method(globalThis, "setTimeout");
    const expire = (): void => {
      for (const { arguments: args } of timers.mock.calls) if (args[1] === IDLE_TIMEOUT_MS) args[0]!(undefined);
    };
    const result = await through(t, (socket, tunnel) => (tunnel === 1 ? expire() : socket.end(FINAL)));
    assert.deepEqual(result, [2, "it refused the tunnel with HTTP 403"]);
  });
}

test("a failure to get AWS credentials gives the reason of the configured source", async (t) => {
  const HOME = scratchFolder(t);
  const refusing = createServer((_request, response) => response.writeHead(403).end());
  const address = `http://127.0.0.1:${await listenOnLoopback(t, refusing)}`;
  const cache = `${HOME}/.aws/sso/cache`;
  mkdirSync(cache, { recursive: true });
  const expired = '{"accessToken":"old","expiresAt":"2020-01-01T00:00:00Z"}';
  writeFileSync(`${cache}/${createHash("sha1").update("office").digest("hex")}.json`, expired);
  writeFileSync(
    `${HOME}/config`,
    `[profile work]\nsso_session=office\nsso_account_id=123456789012\nsso_role_name=reader
[sso-session office]\nsso_region=us-east-1\nsso_start_url=${address}
[profile vault]\ncredential_process=echo the vault is sealed >&2 && false --password=hunter2
[profile garbled]\ncredential_process=echo hunter2\n`,
  );
  const common = { HOME, AWS_CONFIG_FILE: `${HOME}/config`, AWS_ACCESS_KEY_ID: "", AWS_ENDPOINT_URL: address };
  for (const [env, reason] of [
    [{}, /^set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add instance-metadata=true/],
    [{ AWS_PROFILE: "work" }, /SSO.*aws sso login/],
    [{ AWS_PROFILE: "vault" }, /^the profile's credential_process failed: the vault is sealed$/],
    [{ AWS_PROFILE: "garbled" }, /^Profile garbled credential_process returned invalid JSON\.$/],
    [{ AWS_PROFILE: "typo" }, /^Could not resolve credentials using profile: \[typo\][^;]*$/],
    [{ AWS_CONTAINER_CREDENTIALS_FULL_URI: address }, /^the container's credential endpoint/],
    [{ AWS_EC2_METADATA_DISABLED: "false", AWS_EC2_METADATA_SERVICE_ENDPOINT: address }, /^the instance metadata/],
  ] as const) {
    const url = `s3://bucket?instance-metadata=${"AWS_EC2_METADATA_SERVICE_ENDPOINT" in env}`;
    const { message, transient } = await failureOf(url, { ...common, ...env });
    assert.match(message.split("no usable credentials: ")[1] ?? message, reason);
    assert.equal(transient?.kind, "credentials");
  }
});
