import assert from "node:assert/strict";
import { test } from "node:test";
import { FOLLOW_OPTIONS } from "./follow.ts";

test("--follow takes client URLs, and refuses a password in one without repeating it", () => {
  const { check } = FOLLOW_OPTIONS.follow;
  assert.equal(check(["https://10.0.0.1:2379", "http://etcd:2379"]), undefined);
  assert.match(check(["10.0.0.1:2379"])!, /must be client URLs/);
  const refusal = check(["https://root:hunter2@10.0.0.1:2379"])!;
  assert.match(refusal, /--join-password-file/);
  assert.doesNotMatch(refusal, /hunter2/);
});
