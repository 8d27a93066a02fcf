import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseKeys } from "./lease-keys.ts";

const alice = { username: "alice", revision: 5 };

/** With the keys "a" and "b", which alice was found to be allowed at revision 5 of users and roles. */
function checkedKeys(): LeaseKeys {
  const keys = new LeaseKeys();
  keys.add("a");
  keys.add("b");
  keys.markWritable(alice, 5);
  return keys;
}

test("only keys that came since a user's last check, and are still there, are to be checked", () => {
  const keys = checkedKeys();
  keys.add("c");
  keys.add("d");
  keys.delete("c");
  assert.deepEqual([...keys.toCheck(alice, 5)], ["d"]);
  keys.markWritable(alice, 5);
  assert.deepEqual([...keys.toCheck(alice, 5)], []);
});

test("all are checked for another user, for older credentials, and after a change of users or roles", () => {
  const keys = checkedKeys();
  assert.deepEqual([...keys.toCheck({ username: "bob", revision: 5 }, 5)], ["a", "b"]);
  assert.deepEqual([...keys.toCheck({ ...alice, revision: 4 }, 5)], ["a", "b"]);
  assert.deepEqual([...keys.toCheck({ ...alice, revision: 6 }, 6)], ["a", "b"]);
});

test("when more keys have come and gone than there are, the check is forgotten, and no key escapes the next one", () => {
  const keys = checkedKeys();
  keys.add("secret");
  for (let i = 0; i < 10; i++) {
    keys.add("passing");
    keys.delete("passing");
  }
  assert.deepEqual([...keys.toCheck(alice, 5)], ["a", "b", "secret"]);
});

test("a key that came before another user's first check is still to be checked for the first user", () => {
  const keys = checkedKeys();
  keys.add("secret");
  keys.markWritable({ username: "bob", revision: 5 }, 5);
  assert.deepEqual([...keys.toCheck(alice, 5)], ["secret"]);
});

test("the key that a user was refused comes first, and stands for no other", () => {
  const keys = checkedKeys();
  const bob = { username: "bob", revision: 5 };
  keys.markRefused(bob, 5, "b");
  assert.deepEqual([...new Set(keys.toCheck(bob, 5))], ["b", "a"]);
});
