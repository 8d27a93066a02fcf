/** Tests which files count as missing. test/sim/moved-data-dir.test.ts tests what a member does then. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FileError, type FileSystem } from "../../../base/io/file-system.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { Wal } from "../../disk/wal/wal.ts";
import { DataDirWatch } from "./data-dir-watch.ts";

function watched() {
  const wal = { tailFile: { path: "0.wal", isAtPath: async () => true }, hold(): void {} };
  const fileSystem = { stat: async (): Promise<object | undefined> => ({}) };
  const database = { isAtPath: async (): Promise<boolean | undefined> => undefined };
  const watch = new DataDirWatch({ fileSystem: fileSystem as unknown as FileSystem, logger: SILENT_LOGGER }, "db");
  /** The missing path that the error for writes names. */
  const missing = async (isLogInPlace: () => Promise<boolean>): Promise<string | undefined> => {
    wal.tailFile.isAtPath = isLogInPlace;
    await watch.check(wal as unknown as Wal, database);
    return watch.refusal?.message.split(" ")[1];
  };
  return { wal, database, fileSystem, missing };
}

const yes = async (): Promise<boolean> => true;
const no = async (): Promise<boolean> => false;

test("the WAL counts as missing only if the file system has recognized it before", async () => {
  const { missing } = watched();
  assert.deepEqual([await missing(no), await missing(yes), await missing(no)], [undefined, undefined, "0.wal"]);
  assert.equal(await missing(yes), undefined);
});

test("a segment that stopped being the last during the check does not count as missing, but a missing database does", async () => {
  const { wal, fileSystem, missing } = watched();
  await missing(yes);
  const cut = (): Promise<boolean> => {
    wal.tailFile = { path: "1.wal", isAtPath: yes };
    return no();
  };
  assert.equal(await missing(cut), undefined);
  fileSystem.stat = async () => undefined;
  assert.equal(await missing(yes), "db");
});

test("a failing disk does not change the result, and a stalled disk is not checked again", async () => {
  const { missing } = watched();
  await missing(yes);
  assert.equal(await missing(() => Promise.reject(new FileError("stat", "0.wal", "EIO"))), undefined);
  void missing(() => new Promise(() => undefined));
  assert.equal(await missing(no), undefined);
});

test("a database that was recognized once counts as missing while another file has its name", async () => {
  const { database, missing } = watched();
  const verdicts: string[] = [];
  for (const isAtPath of [false, true, undefined, false, undefined, true]) {
    database.isAtPath = async () => isAtPath;
    verdicts.push((await missing(yes)) ?? "-");
  }
  assert.equal(verdicts.join(" "), "- - - db db -");
});
