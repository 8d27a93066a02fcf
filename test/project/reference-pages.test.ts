import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { REFERENCE_PAGES } from "../../scripts/reference/pages.ts";
import { repository } from "../support/repository.ts";

for (const [path, render] of Object.entries(REFERENCE_PAGES)) {
  test(`${path} is current; npm run reference updates it`, async () => {
    assert.equal(readFileSync(join(repository, path), "utf8").replaceAll("\r\n", "\n"), await render());
  });
}
