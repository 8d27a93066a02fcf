/** `etcd dev` and `etcdctl console` as programs. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { callConsole, spawnConsole } from "../../support/console-process.ts";
import { freePort } from "../../support/free-port.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM as skip } from "../../support/server-program.ts";
import { until } from "../../support/until.ts";

const DEV = [SERVER_PROGRAM, "dev"];
const CONSOLE = [join(SERVER_PROGRAM, "../etcdctl.js"), "console"];

test("a killed etcd dev leaves no member, and --from reads its archive", { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-dev-"));
  const env = { TMPDIR: folder, ETCD_WAL_DIR: join(folder, "foreign") };
  const dev = await spawnConsole([...DEV, "--members=1", "--allow-writes", `--base-port=${await freePort()}`], env);
  t.after(() => dev.stop().then(() => rmSync(folder, { recursive: true })));
  assert.ok(!readdirSync(folder).includes("foreign"));
  await assert.rejects(
    spawnConsole([...DEV, `--port=${new URL(dev.url).port}`, `--base-port=${await freePort()}`], env),
    /already in use/,
  );
  await callConsole(dev.url, "put", { key: "a", value: "archived", revision: 0 });
  await until(async () => (await callConsole(dev.url, "backups", {})).histories[0]?.periods[0]?.to.revision === 2);
  await dev.stop("SIGKILL");
  await until(() =>
    fetch(`${dev.printed("Endpoints")}/version`).then(
      () => false,
      () => true,
    ),
  );

  const offline = await spawnConsole([...CONSOLE, `--from=${dev.printed("Backups")}`]);
  t.after(() => offline.stop());
  const { timeMs } = (await callConsole(offline.url, "backups", {})).histories[0]!.periods[0]!.to;
  for (const moment of [{}, { timeMs }])
    assert.equal((await callConsole(offline.url, "value", { key: "a", ...moment }))?.text, "archived");
  assert.equal(await offline.stop(), 0);
});

test("bad flags are refused with their cause", { skip }, async () => {
  await assert.rejects(spawnConsole([...DEV, "--members=0"]), /--members must be from 1 to 7/);
  await assert.rejects(spawnConsole([...CONSOLE, "--from=absent.db"]), /absent\.db.*no such file/);
  await assert.rejects(spawnConsole([...CONSOLE, "--from=absent.db", "--allow-writes"]), /--from is read-only/);
  await assert.rejects(
    spawnConsole([...CONSOLE, "--from=absent.db", "--backup-url=gs://bucket"]),
    /invalid backup URL/,
  );
});
