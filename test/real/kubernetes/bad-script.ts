/** The kubectl commands of a script that has gone wrong, on the namespaces of `createDatabase()` in deletions.ts. */
import { SeededRandom } from "../../sim/random.ts";
import { definitionOf } from "./deletions.ts";

const STEPS = 12;

/** Each mistake is one or more commands. `n` makes a new name. */
const MISTAKES: readonly ((id: string, n: number) => string[])[] = [
  (id) => [`delete --wait=false namespace ${id}`],
  (id) => [`delete --wait=false crd ${definitionOf(id)}`],
  (id) => [`delete --wait=false ${definitionOf(id)} main`],
  (id) => [`delete --wait=false --cascade=orphan ${definitionOf(id)} main`],
  () => ["delete --wait=false --cascade=foreground statefulset main-log"],
  () => ["delete --wait=false pvc main-data"],
  () => ["delete secret main-password", "create secret generic main-password --from-literal=password=other"],
  () => ["delete configmap settings", "create configmap settings"],
  () => ["delete clusterrole system:heapster"],
  () => ["scale deployment main --replicas=0"],
  () => ["scale statefulset main-log --replicas=0"],
  (_, n) => [`set image deployment/main db=bad:${n}`],
  () => ['patch service main --patch={"spec":{"type":"NodePort"}}'],
  (id) => [`patch ${definitionOf(id)} spare --type=merge --patch={"spec":{"ratio":0}}`],
  (id) => [`label namespace ${id} team-`],
  (_, n) => [`create deployment new-${n} --image=new`],
  (_, n) => [`create namespace new-${n}`, `create secret generic new --namespace=new-${n}`],
];

export function badScript(seed: number, ids: readonly string[]): string[][] {
  const random = new SeededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[random.integer(items.length)]!;
  return Array.from({ length: STEPS }, (_, n) => {
    const id = pick(ids);
    return pick(MISTAKES)(id, n).map((line) => [`--namespace=${id}`, ...line.split(" ")]);
  }).flat();
}
