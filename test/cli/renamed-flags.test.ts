/**
 * Flags of etcd 3.5, as in the manifests of older kubeadm versions, are reported with their current names, wherever
 * they are set.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { type ServerCommandDeps, serverCommand } from "../../src/cli/config/server-command.ts";
import { createLogger } from "../../src/cli/log/zap-logger.ts";

function told(outside: Partial<ServerCommandDeps>): { readonly status: number | undefined; readonly text: string } {
  let text = "";
  const write = (more: string): void => {
    text += more;
  };
  const sink = { write, flushSync() {}, close: () => Promise.resolve() };
  const command = serverCommand({
    args: ["etcd"],
    environment: {},
    readFile: () => new Uint8Array(0),
    openLogger: () => ({
      ok: true,
      logger: createLogger({ level: "info", format: "json", sinks: [sink], wallNow: () => 0 }),
    }),
    defaultHost: () => ({ ok: true, host: "192.0.2.1" }),
    stdout: write,
    stderr: write,
    versions: { etcd: "3.7.1", package: "0", node: "v20", platform: "linux", arch: "x64", gitSha: "-" },
    ...outside,
  });
  return { status: command.kind === "exit" ? command.status : undefined, text };
}

const GATE = "--experimental-initial-corrupt-check is now --feature-gates=InitialCorruptCheck=true|false";
const DURATION = "--experimental-watch-progress-notify-interval is now --watch-progress-notify-interval";

test("renamed flags on the command line are all listed at once, above the last line", () => {
  const flags = ["--experimental-initial-corrupt-check=true", "-experimental-watch-progress-notify-interval", "5s"];
  const { status, text } = told({ args: ["etcd", ...flags, "--experimental-enable-v2v3=x"] });
  assert.equal(status, 2);
  assert.deepEqual(text.split("\n").slice(-4, -1), [
    GATE,
    DURATION,
    "failed to start: flag provided but not defined: -experimental-initial-corrupt-check",
  ]);
});

test("renamed flags in a file or in the environment have no effect, and cause a warning", () => {
  const file = { args: ["etcd", "--config-file=x"], readFile: () => utf8("experimental-initial-corrupt-check: true") };
  for (const [outside, successor] of [
    [file, "feature-gates: "],
    [{ environment: { ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true" } }, "ETCD_FEATURE_GATES="],
  ] as const) {
    const { status, text } = told(outside);
    assert.equal(status, undefined);
    assert.ok(
      text.includes(`"level":"warn"`) &&
        text.includes(`has no effect: it is now ${successor}InitialCorruptCheck=true|false"`),
      text,
    );
  }
});
