/** Runs helm on the chart. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { type RunResult, repository, run } from "../reference.ts";

export const RELEASE = "demo";

/** Values with which the chart renders without a cluster. */
export const OFFLINE: object = { tls: { existingSecret: "tls" } };

export function helm(args: readonly string[], values: object): RunResult {
  const command = ["helm", ...args, join(repository, "contrib/helm/etcd-ts"), "--namespace=store", "--values=-"];
  return run(command, { input: JSON.stringify(values), env: { KUBECONFIG: "/dev/null" } });
}

export function mustHelm(args: readonly string[], values: object): string {
  const { code, stdout, stderr } = helm(args, values);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** The `spec` of the rendered object of this kind. */
export function renderedSpec(kind: string, values: object): unknown {
  const documents = parseAllDocuments(mustHelm(["template", RELEASE], values));
  return (documents.find((each) => each.get("kind") === kind)!.toJS() as { spec: unknown }).spec;
}
