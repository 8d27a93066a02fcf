/** Jest runs a test, and what it requires, in a context with globals and a `require` of its own. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { compileFunction, createContext } from "node:vm";
import type * as Client from "../../../src/client/index.ts";
import type * as Server from "../../../src/start/index.ts";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";

const nodeRequire = createRequire(import.meta.url);

/**
 * Jest's `require` loads no ES modules (jose), and gives packages a different `Object` than their callers have
 * (bcrypt). This stricter one loads no packages at all.
 */
function sandboxRequire(name: string): unknown {
  if (!isBuiltin(name)) throw new Error(`not for the sandbox: ${name}`);
  return name === "node:module" ? { createRequire: () => sandboxRequire } : nodeRequire(name);
}

function loadInSandbox(name: "client" | "server", replaced: object = {}): unknown {
  const timers = { setTimeout, clearTimeout, setImmediate, queueMicrotask };
  const others = { process, Buffer, URL, TextEncoder, TextDecoder, AbortController, AbortSignal };
  const parsingContext = createContext({ ...timers, ...others, ...replaced });
  const path = join(repository, "dist", name, "index.js");
  const module = { exports: {} };
  const run = compileFunction(readFileSync(path, "utf8"), ["require", "module", "__filename"], { parsingContext });
  run(sandboxRequire, module, path);
  return module.exports;
}

test("a member in a sandbox checks passwords and signs tokens", { skip: SKIP_WITHOUT_PROGRAM }, async (t) => {
  const { startEtcd } = loadInSandbox("server") as typeof Server;
  const { EtcdClient } = loadInSandbox("client") as typeof Client;
  const folder = scratchFolder(t);
  const secret = join(folder, "secret");
  writeFileSync(secret, "s".repeat(64));
  await using etcd = await startEtcd({ config: { authToken: `jwt,priv-key=${secret},sign-method=HS256` } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "secret" } });
  await client.auth.addUser("root", "secret");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  await client.put("key", "value");
});

test("a client works in a sandbox whose timers were faked before it was loaded", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async () => {
  const fake = (): never => assert.fail("a fake timer would never fire");
  const timers = { setTimeout: fake, clearTimeout: fake, setImmediate: fake, queueMicrotask: fake };
  const { startEtcd } = loadInSandbox("server") as typeof Server;
  const { EtcdClient } = loadInSandbox("client", { ...timers, process: { hrtime: fake } }) as typeof Client;
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("key", "value", { timeoutMs: 5000 });
});
