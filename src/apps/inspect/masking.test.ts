/** Tests which values count as secrets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../base/bytes.ts";
import { decodeValue } from "../kubernetes/decode.ts";
import { isSecret, masked } from "./masking.ts";

const decoded = (object: object) => decodeValue(utf8(JSON.stringify(object)));

test("isSecret() classifies a kubeconfig by its key, and an API object by its kind", () => {
  const kubeconfig = decoded({ apiVersion: "v1", kind: "Config", users: [{ user: { token: "hunter2" } }] });
  assert.equal(isSecret("/ci/token", kubeconfig), true);
  assert.doesNotMatch(JSON.stringify(masked(kubeconfig)), /hunter2/);
  const pod = decoded({ apiVersion: "v1", kind: "Pod", metadata: { name: "token-server" } });
  assert.equal(isSecret("/registry/pods/default/token-server", pod), false);
});
