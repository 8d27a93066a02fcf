import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type LogFields, SILENT_LOGGER } from "../io/logger.ts";
import { childInheritsSysAdmin, notifyByProgram } from "./systemd.ts";

/** Calls notifyByProgram() and resolves to the last line that it logs. */
function notify(environment: Record<string, string>, hasSysAdmin = true): Promise<[string, LogFields | undefined]> {
  return new Promise((resolve) => {
    const info = (text: string): void => {
      if (text !== "notifying init daemon") resolve([text, undefined]);
    };
    const other = (text: string, fields?: LogFields): void => resolve([text, fields]);
    notifyByProgram(environment, { ...SILENT_LOGGER, info, warn: other, error: other }, () => hasSysAdmin);
  });
}

test("notifyByProgram() runs systemd-notify --ready, and logs when that cannot work", async () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-systemd-"));
  const environment = { PATH: `${folder}:/bin:/usr/bin`, NOTIFY_SOCKET: "/nowhere/notify", TOLD: join(folder, "told") };
  writeFileSync(join(folder, "systemd-notify"), '#!/bin/sh\necho "$NOTIFY_SOCKET $*" > "$TOLD"\n', { mode: 0o755 });
  assert.deepEqual(await notify(environment), ["successfully notified init daemon", undefined]);
  assert.equal(readFileSync(environment.TOLD, "utf8"), "/nowhere/notify --ready\n");
  // systemd silently drops a notification that does not come from the unit's main process.
  assert.match((await notify(environment, false))[0], /only with NotifyAccess=all/);
  const [text, fields] = await notify({ ...environment, PATH: "/nowhere" });
  assert.equal(text, "failed to notify systemd for readiness");
  assert.match(JSON.stringify(fields), /systemd-notify/);
  const [unstarted] = await notify({ ...environment, TOO_LONG: "x".repeat(1 << 20) });
  assert.equal(unstarted, "failed to notify systemd for readiness");
  rmSync(folder, { recursive: true });
});

test("childInheritsSysAdmin() checks capabilities, which root may lack and other users may have", () => {
  const passes = (uid: number, effective: string, ambient: string): boolean =>
    childInheritsSysAdmin(`Uid:\t${uid}\t${uid}\t${uid}\t${uid}\nCapEff:\t${effective}\nCapAmb:\t${ambient}\n`);
  assert.equal(passes(0, "000001ffffffffff", "0"), true);
  assert.equal(passes(0, "000001ffffdfffff", "0"), false);
  assert.equal(passes(1000, "200000", "0"), false);
  assert.equal(passes(1000, "200000", "200000"), true);
  assert.equal(childInheritsSysAdmin(""), false);
});
