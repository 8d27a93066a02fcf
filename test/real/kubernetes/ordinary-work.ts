/**
 * The work that goes on after an undelete. Each step makes a controller look at restored objects again, and leaves
 * them as they were. A controller that remembers the deleted objects would now delete or ignore the restored ones.
 */
import type { ControlPlane } from "./control-plane.ts";
import { createObjects } from "./deletions.ts";

const OWNED = "configmaps,secrets,persistentvolumeclaims,services,deployments,replicasets,statefulsets,pods";

export async function workIn(plane: ControlPlane, namespace: string): Promise<void> {
  const kubectl = (...args: string[]): string => plane.must(["-n", namespace, ...args]);
  const list = (kinds: string): any[] => JSON.parse(kubectl("get", kinds, "-o", "json")).items;
  const untilPods = (count: number): Promise<string> =>
    plane.until(
      `there are ${count} Pods`,
      ["get", "-n", namespace, "pods", "-l", "!held", "-o", "name"],
      (text) => text.split("\n").filter(Boolean).length === count,
    );
  const pods = list("pods").filter((each) => each.metadata.labels?.held === undefined).length;

  // A second owner that goes away makes the garbage collector check all owners of its dependents.
  const metadata = { name: "second-owner", namespace };
  const [{ uid }] = createObjects(plane, { apiVersion: "v1", kind: "ServiceAccount", metadata });
  const second = { apiVersion: "v1", kind: "ServiceAccount", name: metadata.name, uid };
  const patch = JSON.stringify([{ op: "add", path: "/metadata/ownerReferences/-", value: second }]);
  const owned = list(OWNED).filter((each) => each.metadata.ownerReferences?.length > 0);
  if (owned.length > 0)
    kubectl("patch", "--type=json", "-p", patch, ...owned.map((each) => `${each.kind}/${each.metadata.name}`));
  kubectl("delete", "serviceaccount", metadata.name);
  const owners = ["get", "-n", namespace, OWNED, "-o", "jsonpath={.items[*].metadata.ownerReferences[*].uid}"];
  await plane.until("the second owner is forgotten", owners, (text) => !text.includes(uid));
  if (pods === 0) return;

  // A Pod that loses its label is released and replaced.
  kubectl("label", "pods", "-l", "app=main", "app=released", "--overwrite");
  await untilPods(pods + 1);
  kubectl("delete", "pods", "-l", "!held", "--wait=false");
  await untilPods(pods);

  kubectl("scale", "deployment/main", "--replicas=2");
  await untilPods(pods + 1);
  kubectl("scale", "deployment/main", "--replicas=1");
  await untilPods(pods);

  // No Pod becomes ready without a kubelet, so the rollout stops with an old and a new Pod.
  kubectl("set", "image", "deployment/main", "db=postgres:next");
  await untilPods(pods + 1);
  kubectl("set", "image", "deployment/main", "db=postgres");
  const observed = [
    "get",
    "-n",
    namespace,
    "deployment/main",
    "-o",
    "jsonpath={.metadata.generation} {.status.observedGeneration}",
  ];
  await plane.until("the controller has seen the way back", observed, (text) => /^(\d+) \1$/.test(text));
  const unused = list("replicasets").filter(({ spec }) => spec.template.spec.containers[0].image !== "postgres");
  kubectl("delete", "replicaset", ...unused.map((each) => each.metadata.name));
  await untilPods(pods);
}
