/** The programs under `--jitless`, which systemd's MemoryDenyWriteExecute needs. It turns off WebAssembly. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { filesIn } from "../recovery/sample-archive.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

test("a member under --jitless writes an encrypted backup, and etcdctl reads it", { skip }, async (t) => {
  const folder = scratchFolder(t);
  const [archive, identityFile] = [join(folder, "archive"), join(folder, "identity")];
  const identity = await generateIdentity();
  writeFileSync(identityFile, identity);
  const env = { ...process.env, NODE_OPTIONS: "--jitless" };
  const url = `http://127.0.0.1:${await freePort()}`;
  const flags = [
    `--data-dir=${folder}/data`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${await freePort()}`,
    `--backup-url=${archive}`,
    `--backup-recipient=${await identityToRecipient(identity)}`,
  ];
  const member = spawn(process.execPath, [SERVER_PROGRAM, ...flags], { env, stdio: "ignore" });
  const exited = once(member, "exit");
  const etcdctl = (...args: string[]): Promise<string> =>
    promisify(execFile)(process.execPath, [join(repository, "dist/cli/etcdctl.js"), ...args], { env }).then(
      ({ stdout }) => stdout,
      String,
    );
  try {
    // The key is written after the base, so that it is in a segment of the log.
    await until(() => existsSync(archive) && filesIn(archive, /base\/.*\.age$/).length > 0, "the base is written");
    assert.equal(
      await etcdctl(`--endpoints=${url}`, "--dial-timeout=1m", "--command-timeout=1m", "put", "k", "v"),
      "OK\n",
    );
    await until(async () => (await etcdctl("get", "k", "--from", archive, "--identity", identityFile)) === "k\nv\n");
  } finally {
    member.kill("SIGKILL");
    await exited;
  }
});
