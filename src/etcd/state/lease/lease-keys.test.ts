import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseKeys } from "./lease-keys.ts";

const alice = { username: "alice", revision: 5 };

/** A lease with the keys "a" and "b", which alice was checked to be allowed to write at auth revision 5. */
function checkedKeys(): LeaseKeys {
  const keys = new LeaseKeys();
  keys.add("a");
  keys.add("b");
  keys.markWritable(alice, 5);
  return keys;
}

test("only keys attached since a user's last check, and still attached, need checking", () => {
  const keys = checkedKeys();
  keys.add("c");
  keys.add("d");
  keys.delete("c");
  assert.deepEqual([...keys.toCheck(alice, 5)], ["d"]);
  keys.markWritable(alice, 5);
  assert.deepEqual([...keys.toCheck(alice, 5)], []);
});

test("all keys need checking for another user, for older credentials, and after a change of users or roles", () => {
  const keys = checkedKeys();
  assert.deepEqual([...keys.toCheck({ username: "bob", revision: 5 }, 5)], ["a", "b"]);
  assert.deepEqual([...keys.toCheck({ ...alice, revision: 4 }, 5)], ["a", "b"]);
  assert.deepEqual([...keys.toCheck({ ...alice, revision: 6 }, 6)], ["a", "b"]);
});

test("the cache is dropped when more keys were attached and detached than the lease has, and the next check covers all keys", () => {
  const keys = checkedKeys();
  keys.add("secret");
  for (let i = 0; i < 10; i++) {
    keys.add("passing");
    keys.delete("passing");
  }
  assert.deepEqual([...keys.toCheck(alice, 5)], ["a", "b", "secret"]);
});

test("a key attached before a second user's first check still needs checking for the first user", () => {
  const keys = checkedKeys();
  keys.add("secret");
  keys.markWritable({ username: "bob", revision: 5 }, 5);
  assert.deepEqual([...keys.toCheck(alice, 5)], ["secret"]);
});

test("the key that a user was denied is checked first, and the other keys are still checked", () => {
  const keys = checkedKeys();
  const bob = { username: "bob", revision: 5 };
  keys.markRefused(bob, 5, "b");
  assert.deepEqual([...new Set(keys.toCheck(bob, 5))], ["b", "a"]);
});
