import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repository } from "../../test/support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../test/support/server-program.ts";
import * as server from "./index.ts";

test("the package exports what index.ts does", { skip: SKIP_WITHOUT_PROGRAM }, async () => {
  const library = await import(pathToFileURL(join(repository, "dist/server/index.mjs")).href);
  assert.deepEqual(Object.keys(library), Object.keys(server));
  const etcd = await library.startEtcd();
  await etcd.close();
});
