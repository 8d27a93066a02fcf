import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

function moduleAt(path: string): string {
  return JSON.stringify(new URL(import.meta.url.replace(/fields-printer\.test(?=\.\w+$)/, path)).href);
}

test("-w fields prints RaftTerm once, and a huge quota with all its digits, and as an int64", () => {
  const quotas = [2n ** 62n, 2n ** 63n - 1n];
  // Run in a child process, because printers write to descriptor 1.
  const source = `
    import { createPrinter } from ${moduleAt("create-printer")};
    import { StatusResponse } from ${moduleAt("../../base/proto/generated/rpc")};
    const statuses = [${quotas.join()}].map((dbSizeQuota) => StatusResponse.create({ header: {}, dbSizeQuota }));
    (await createPrinter("fields", false)).endpointStatus(statuses.map((status) => ({ endpoint: "e", status })));
  `;
  const args = ["--input-type=module", "--eval", source];
  const printed = execFileSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(printed.match(/^"RaftTerm"/gm)?.length, quotas.length);
  assert.deepEqual(
    printed.match(/^"DBSizeQuota".*/gm),
    quotas.map((quota) => `"DBSizeQuota" : ${quota}`),
  );
});
