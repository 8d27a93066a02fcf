import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { getSystemErrorName } from "node:util";
import { isOutOfSpace } from "../file-system.ts";
import { codeOf, fileError, fileErrorText } from "./file-error.ts";

/** Builds an error as node:fs does. Its code is libuv's name for the errno, and some errnos have no name. */
function failure(errno: number): NodeJS.ErrnoException {
  const code = getSystemErrorName(-errno);
  return Object.assign(new Error(`${code}, write`), { code, errno: -errno });
}

const skip = process.platform === "linux" ? false : "the numbers are those of Linux";

test("an exceeded disk quota counts as a full disk, though Node has no name for it", { skip }, () => {
  const error = fileError("write", "db", failure(constants.errno.EDQUOT));
  assert.equal(error.message, "write db: disk quota exceeded");
  assert.ok(isOutOfSpace(error));
});

test("errors from NFS and from corrupt file systems have readable messages", { skip }, () => {
  const texts = [constants.errno.ESTALE, constants.errno.EBADMSG, 117].map((errno) => fileErrorText(failure(errno)));
  assert.deepEqual(texts, ["stale file handle", "bad message", "structure needs cleaning"]);
  const refusals = ["EINVAL", "ENOTSUP", "EXDEV"] as const;
  assert.deepEqual(
    refusals.map((name) => fileErrorText(failure(constants.errno[name]))),
    ["invalid argument", "operation not supported", "invalid cross-device link"],
  );
});

test("other errors keep their code, which may be empty", () => {
  assert.equal(codeOf(failure(constants.errno.ENOENT)), "ENOENT");
  assert.equal(codeOf(failure(4000)), "Unknown system error -4000");
  assert.deepEqual([codeOf(new Error("broken")), fileErrorText(new Error("broken"))], ["", "broken"]);
});
