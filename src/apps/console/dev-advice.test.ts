import assert from "node:assert/strict";
import { test } from "node:test";
import { devRemedy } from "./dev-advice.ts";

test("under etcd dev, a remedy loses its restart and the flags for it", () => {
  const remedy = devRemedy([
    { text: "Delete keys. If the data must stay, restart them with a higher --quota-backend-bytes." },
    { text: "One member at a time, restart it with its usual flags and:", command: ["--peer-client-cert-auth"] },
    { text: "If this is a clone, start the member once with --backup-ended." },
    { text: "Then confirm:", command: ["etcdctl", "doctor"] },
  ]);
  assert.deepEqual(remedy.slice(0, -1), [
    { text: "Delete keys." },
    { text: "Then confirm:", command: ["etcdctl", "doctor"] },
  ]);
  assert.match(remedy.at(-1)!.text, /^Leave etcd dev running/);
});

test("warnings against a restart, and advice to start a member, stay", () => {
  const remedy = [
    "Wait, and restart no member until it serves.",
    "Do not restart it: give doctor the URLs of the other members.",
    "Bring back dev-1 before any restart.",
    "Start it on an empty data directory: with --initial-cluster-state=auto it rejoins by itself.",
    "Start it, or fix its network.",
  ].map((text) => ({ text }));
  assert.deepEqual(devRemedy(remedy), remedy);
});
