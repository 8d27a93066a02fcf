/** The flags that select Kubernetes objects. The names follow kubectl, and the aliases Velero. */
import type { FlagSpec } from "../../../cobra/flag-set.ts";
import { bool } from "../key-value/flag-specs.ts";

const list = (name: string, aliases: readonly string[], usage: string): FlagSpec => ({
  name,
  aliases,
  kind: "stringSlice",
  default: "[]",
  usage,
});
const selector = (name: string, aliases: readonly string[], usage: string): FlagSpec => ({
  ...list(name, aliases, usage),
  refusesSecondValue: true,
  kind: "string",
  default: "",
});
/** For completion. Any other kind is accepted too. */
const COMMON_KINDS: readonly string[] = [
  ...["all", "clusterrole", "clusterrolebinding", "configmap", "cronjob", "customresourcedefinition", "daemonset"],
  ...["deployment", "horizontalpodautoscaler", "ingress", "job", "namespace", "networkpolicy", "node"],
  ...["persistentvolume", "persistentvolumeclaim", "pod", "replicaset", "role", "rolebinding", "secret", "service"],
  ...["serviceaccount", "statefulset", "storageclass"],
];

export const OBJECT_FLAGS: readonly FlagSpec[] = [
  {
    ...list(
      "namespace",
      ["include-namespaces"],
      "Select these Kubernetes namespaces and their objects; * is a wildcard",
    ),
    shorthand: "n",
  },
  { ...bool("all-namespaces", "Select the Kubernetes objects of the whole cluster"), shorthand: "A" },
  {
    ...list("kind", ["include-resources"], "Select these kinds, written as for kubectl: deploy, Secret, KIND.GROUP"),
    choices: COMMON_KINDS,
  },
  list("name", [], "Select the objects with these names; * is a wildcard"),
  { ...selector("selector", ["labels"], "Select by labels, as in kubectl: 'app=web,tier in (a,b)'"), shorthand: "l" },
  list("exclude-namespace", ["exclude-namespaces"], "Leave out these namespaces"),
  { ...list("exclude-kind", ["exclude-resources"], "Leave out these kinds"), choices: COMMON_KINDS },
  list("exclude-name", [], "Leave out the objects with these names"),
  selector("exclude-selector", ["exclude-labels"], "Leave out the objects that match this label selector"),
];
