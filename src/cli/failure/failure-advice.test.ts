import assert from "node:assert/strict";
import { test } from "node:test";
import { FileError } from "../../base/io/file-system.ts";
import { NoInodesError } from "../../base/io/node/file-error.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { failureAdvice } from "./failure-advice.ts";

test("a file system limit is not reported as a disk failure, a full disk or a missing permission", () => {
  const db = "data/member/snap/db";
  for (const [error, cause] of [
    [new NoInodesError("open", db, undefined), /no free inodes/],
    [new FileError("open", db, "ENOSPC"), /disk is full/],
    [new FileError("write", db, "EFBIG"), /limit on its size/],
    [new FileError("lock", db, "ENOLCK"), /does not grant file locks/],
    [new FileError("lock", db, "ENOTSUP"), /does not grant file locks/],
    [new FileError("lock", db, "EPERM", { syscall: "open" }), /no permission/],
    [new FileError("datasync", db, "EINVAL"), /does not support the operation datasync/],
    [new FileError("rename", db, "EXDEV"), /one file system to another/],
    [new FileError("datasync", db, "EIO"), /disk operation failed/],
  ] as const)
    assert.match(failureAdvice(error, { ...DEFAULT_SERVER_CONFIG, dataDir: "data" })!.summary, cause);
});
