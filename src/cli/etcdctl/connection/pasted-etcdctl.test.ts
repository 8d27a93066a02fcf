import assert from "node:assert/strict";
import { test } from "node:test";
import { Flag, FlagSet } from "../../cobra/flag-set.ts";
import { pastedEtcdctl } from "./pasted-etcdctl.ts";

function pasted(args: string[], environment: Record<string, string>, user?: string): string {
  const names = ["cacert", "cert", "key", "insecure-transport", "insecure-skip-tls-verify", "user"];
  const flags = new FlagSet(names.map((name) => new Flag({ name, kind: "string", default: "", usage: "" })));
  flags.parse(args);
  return pastedEtcdctl({ flags }, environment)("a:1", user).join(" ");
}

test("a printed command names its user once, and never in a flag whose variable is set", () => {
  assert.equal(
    pasted(["--user=bob:pw", "--cacert=ca"], {}),
    `etcdctl --endpoints=a:1 --cacert=${process.cwd()}/ca --user=bob`,
  );
  assert.equal(pasted(["--user=bob:pw"], {}, "root"), "etcdctl --endpoints=a:1 --user=root");
  const environment = { ETCDCTL_ENDPOINTS: "b:1", ETCDCTL_USER: "bob", ETCDCTL_PASSWORD: "pw" };
  assert.equal(pasted([], environment), "env ETCDCTL_ENDPOINTS=a:1 etcdctl");
  assert.equal(
    pasted([], environment, "root"),
    "env ETCDCTL_ENDPOINTS=a:1 ETCDCTL_USER=root ETCDCTL_PASSWORD= etcdctl",
  );
});
