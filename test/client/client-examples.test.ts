/**
 * Runs every TypeScript example of docs/reference/client.md and docs/reference/embedding.md against a server, and
 * compares its output with its `// prints:` comments. Examples that create no client are given one.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { format } from "node:util";
import { transformSync } from "esbuild";
import { EtcdClient } from "../../src/client/index.ts";
import { type Etcd, startEtcd } from "../../src/start/index.ts";
import { readRepositoryFile } from "../support/repository.ts";

const moduleOf = (name: string): string =>
  import.meta.resolve(`../../src/${name === "server" ? "start" : name}/index.ts`);
const folder = mkdtempSync(join(tmpdir(), "etcd-ts-examples-"));
const DEFAULT_ENDPOINT = "http://127.0.0.1:2379";
let etcd: Etcd;

const documentText = (name: string): string => readRepositoryFile(`docs/reference/${name}`);

interface Example {
  readonly title: string;
  readonly code: string;
}

function examplesOf(text: string): Example[] {
  const examples: Example[] = [];
  let heading = "";
  for (const [, title, code] of text.matchAll(/^#+ (.+)$|^```ts\n([\s\S]*?)^```$/gm)) {
    if (title !== undefined) heading = title;
    else examples.push({ title: `${heading} (${examples.length + 1})`, code: code! });
  }
  return examples;
}

before(async () => {
  etcd = await startEtcd();
});
after(async () => {
  await etcd.close();
  rmSync(folder, { recursive: true, force: true });
});

const ofClient = examplesOf(documentText("client.md"));
const ofServer = examplesOf(documentText("embedding.md"));

test("the examples are found", () => {
  assert.ok(ofClient.length >= 12, `${ofClient.length} of the client`);
  assert.ok(ofServer.length >= 4, `${ofServer.length} of the server`);
});

for (const [i, { title, code }] of [...ofClient, ...ofServer].entries()) {
  test(`example: ${title}`, async () => {
    const cleaner = new EtcdClient({ endpoints: etcd.clientUrl });
    await cleaner.delete({ prefix: "" });
    await cleaner.close();
    const own = code.includes("new EtcdClient");
    const source = own
      ? code
      : `import { EtcdClient as Client } from "etcd-ts/client";\nconst client = new Client({ endpoints: "${DEFAULT_ENDPOINT}" });\ntry {\n${code.replace(/^import .*$/gm, "")}\n} finally { await client.close(); }`;
    const imports = own ? "" : [...code.matchAll(/^import .*$/gm)].map(([line]) => `${line}\n`).join("");
    const { code: compiled } = transformSync(
      (imports + source)
        .replace(/"etcd-ts\/(client|server)"/g, (_, name: string) => JSON.stringify(moduleOf(name)))
        .replaceAll(DEFAULT_ENDPOINT, etcd.clientUrl),
      { loader: "ts", format: "esm", target: "node26" },
    );
    const path = join(folder, `example-${i}.mjs`);
    writeFileSync(path, compiled);
    const printed: string[] = [];
    const { log } = console;
    console.log = (...parts: unknown[]) => void printed.push(format(...parts));
    try {
      await import(pathToFileURL(path).href);
    } finally {
      console.log = log;
    }
    const wanted = [...code.matchAll(/\/\/ prints: (.*)$/gm)].map(([, text]) => text!);
    assert.ok(wanted.length > 0, "an example that prints nothing shows nothing");
    assert.deepEqual(printed, wanted);
  });
}
