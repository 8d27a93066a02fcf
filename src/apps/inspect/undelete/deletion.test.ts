/** Which keys an undelete covers. Each story is written to a member, and planned from its history. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { jsonValue, ownedBy, TERMINATING } from "../../../../test/support/kubernetes-values.ts";
import { servedClient } from "../../../../test/support/served-client.ts";
import { utf8 } from "../../../base/bytes.ts";
import { op } from "../../../client/kv/operation.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { valueAt } from "../../kubernetes/document.ts";
import { applyPlan } from "../rewind/apply.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import type { Source } from "../source/source.ts";
import { manifestsOf } from "./manifests.ts";
import { planUndelete, type Selection, type UndeletePlan } from "./plan.ts";

const { client } = await servedClient();
const cluster = new ClusterSource(client);
const plan = (selection: Selection, revision?: number): Promise<UndeletePlan> =>
  planUndelete({ source: cluster, cluster, selection, revision });

/** Objects by their short names: the key under /registry/, the kind, the owner and other fields. */
const OBJECTS: Record<string, [key: string, kind: string, owner?: string | undefined, rest?: object]> = {
  shop: ["namespaces/shop", "Namespace"],
  bar: ["namespaces/bar", "Namespace"],
  cakes: ["apiextensions.k8s.io/customresourcedefinitions/cakes.example.com", "CustomResourceDefinition"],
  plum: ["example.com/cakes/shop/plum", "Cake"],
  lime: ["example.com/cakes/bar/lime", "Cake"],
  password: ["secrets/shop/password", "Secret", "plum", { data: { a: "YQ==" } }],
  data: ["persistentvolumeclaims/shop/data", "PersistentVolumeClaim", "plum", { spec: { volumeName: "disk" } }],
  web: ["deployments/shop/web", "Deployment"],
  rs1: ["replicasets/shop/rs1", "ReplicaSet", "web"],
  rs2: ["replicasets/shop/rs2", "ReplicaSet", "web"],
  pod: ["pods/shop/pod", "Pod", "rs2"],
  scratch: ["persistentvolumeclaims/shop/scratch", "PersistentVolumeClaim", "pod"],
  event: ["events/shop/event", "Event"],
  ca: ["configmaps/shop/kube-root-ca.crt", "ConfigMap"],
  a: ["configmaps/shop/a", "ConfigMap"],
  b: ["configmaps/shop/b", "ConfigMap"],
  c: ["configmaps/shop/c", "ConfigMap"],
  role: ["clusterroles/role", "ClusterRole"],
  hidden: ["secrets/shop/hidden", "encrypted"],
  other: ["secrets/bar/other", "encrypted"],
};
const keyOf = (name: string): string => (name in OBJECTS ? `/registry/${OBJECTS[name]![0]}` : `/app/${name}`);
const nameOf = (key: string): string => Object.keys(OBJECTS).find((name) => keyOf(name) === key) ?? key.slice(5);

function storedValue(name: string, metadata: object = {}): string {
  if (!(name in OBJECTS)) return "value";
  const [key, kind, owner, rest] = OBJECTS[name]!;
  if (kind === "encrypted") return "k8s:enc:aesgcm:v1:key:x";
  const owners = owner && ownedBy(`${OBJECTS[owner]![1]}/${owner}`);
  return jsonValue(`${kind}/${key.split("/").at(-1)}`, { labels: { name }, ...owners, ...metadata }, rest);
}

/**
 * `x` writes, `x'` creates again with a new UID, `~x` marks as terminating, `-x` deletes and `-x,y` deletes in one
 * request. A number is so many writes elsewhere, `@N` renews a control plane lease at second N, and `|` compacts after
 * another write, `|!` at once.
 */
async function tell(story: string): Promise<void> {
  for (const word of story.split(" ")) {
    const name = word.replace(/^[-~@]|'$/g, "");
    if (word === "|!") await client.compact((await client.range("x")).header.revision);
    else if (word === "|") await client.compact((await client.put("/elsewhere", "")).header.revision);
    else if (/^\d+$/.test(word))
      await Promise.all(Array.from({ length: Number(word) }, () => client.put("/elsewhere", "")));
    else if (word[0] === "-")
      await client
        .txn()
        .then(...name.split(",").map((each) => op.delete(keyOf(each))))
        .commit();
    else if (word[0] === "@") {
      const spec = { renewTime: new Date(Number(name) * 1000).toISOString() };
      await client.put("/registry/leases/kube-system/leader", jsonValue("Lease/leader", {}, { spec }));
    } else
      await client.put(
        keyOf(name),
        storedValue(name, word[0] === "~" ? TERMINATING : word.endsWith("'") ? { uid: "new" } : {}),
      );
  }
}

function restored({ items }: UndeletePlan): string {
  const shown = items.filter(({ action }) => action !== "skip");
  return shown
    .map(({ action, wanted }) => (action === "refuse" ? "!" : "") + nameOf(wanted.object.key))
    .sort()
    .join(" ");
}

/** The restored keys with `!` before refused ones, or `?` and those of each reading, or the outcome. */
async function summary(selection: Selection): Promise<string> {
  const planned = await plan(selection);
  if (planned.outcome === "found") return restored(planned);
  if (planned.outcome !== "ambiguous") return planned.outcome;
  assert.deepEqual(planned.items, []);
  const plans = await Promise.all(planned.readings.map((each) => plan(each.selection, each.revision)));
  assert.deepEqual(
    planned.readings.map(({ count }) => count),
    plans.map((each) => restored(each).split(" ").length),
  );
  return `? ${plans.map(restored).join(" | ")}`;
}

beforeEach(async () => {
  await client.delete({ prefix: "" });
  await client.put("/registry/secrets/elsewhere/clear", jsonValue("Secret/clear"));
  await tell("bar other |");
});

const key = (name: string): Selection => ({ key: utf8(keyOf(name)) });
const APP = { prefix: utf8("/app/") };
const SHOP = { namespaces: ["shop"] };
const MAPS = { objects: { ...SHOP, kinds: ["cm"] } };
const BOTH = { objects: { namespaces: ["shop", "bar"] } };
const WEB = "shop web rs1 rs2 pod";
const CAKE = "cakes shop plum password data";
const NAMESPACE = `${WEB} a b ca event 2 -b 2 ~shop -a -ca -event -web ~pod -rs1 -rs2 -pod ~shop -shop`;

const FOLDERS = "shop a b web -web 2 -a,b 9 -shop";

const STORIES: Record<string, [story: string, selection: Selection, expected: string]> = {
  "a loop": ["p q r -p -q -r", APP, "p q r"],
  "a loop, by one of its keys": ["p q r -p -q -r", key("q"), "p q r"],
  "a loop over some keys, by one of them": ["p q r -p -q", key("q"), "? q | p q"],
  "one request, by one of its keys": ["p q/1 r -p,q/1", key("q/1"), "p q/1"],
  "a loop of range deletions": ["p/1 p/2 q/1 q/2 -p/1,p/2 -q/1,q/2", APP, "p/1 p/2 q/1 q/2"],
  "a steady loop on a busy cluster": ["p q r s -p 5 -q 8 -r 4 -s", APP, "p q r s"],
  "an unsteady loop on a busy cluster": ["p q r -r 5 -q 9 -p", APP, "? p | p q | p q r"],
  "an unsteady loop, by one of its keys": ["p q r -r 5 -q 9 -p", key("q"), "? q | p q r"],
  "a loop after an older deletion": ["o p q -o 20 -p -q", APP, "? p q | o p q"],
  "a key after an older deletion": ["o p q -o 20 -p", key("p"), "p"],
  "a loop over keys that are newer than an older deletion": ["o -o p q -p -q", APP, "p q"],
  "a range deletion after an older deletion": ["o p q -o 1 -p,q", APP, "p q"],
  "a range deletion right after another deletion": ["o p q -o -p,q", APP, "? p q | o p q"],
  "a loop during which a key changes": ["p q r -p r -q -r", APP, "? q r | p q r"],
  "a loop of which some keys are back": ["p q r -p -q -r r", APP, "p q"],
  "a deletion before one that was undone": ["o p -o 9 -p p", APP, "? o"],
  "a deletion that was undone": ["p q -p -q p q", APP, ""],
  "a compacted deletion": ["p -p |", APP, "compacted"],
  "kubectl delete --all": ["shop a b c ca -a -b event -ca ca -c", MAPS, "a b c"],
  "kubectl delete --all, by one name": ["shop a b c -a -b -c", { objects: { ...SHOP, names: ["b"] } }, "a b c"],
  "kubectl delete --all, by labels": ["shop a b c -a -b -c", { objects: { labels: "name in (a,c)" } }, "a c"],
  "deletions a minute apart": ["shop a b -a @0 @60 -b", MAPS, "? b | a b"],
  "deletions an hour apart": ["shop a b -a @0 @3600 -b", MAPS, "b"],
  "an uninstall, by one object": [
    `${WEB} a b -a -b -web -rs1 -rs2 -pod`,
    key("web"),
    "? rs1 rs2 web | a b rs1 rs2 web",
  ],
  "a namespace": [NAMESPACE, { objects: SHOP }, "a rs1 rs2 shop web"],
  "a namespace, by its key": [NAMESPACE, key("shop"), "a rs1 rs2 shop web"],
  "a namespace, by a Pod": [NAMESPACE, key("pod"), "a rs1 rs2 shop web"],
  "a namespace, by a prefix": [NAMESPACE, { prefix: utf8("/registry/configmaps/") }, "a rs1 rs2 shop web"],
  "one kind of a namespace": [NAMESPACE, MAPS, "a shop"],
  "a namespace with exclusions": [NAMESPACE, { objects: { ...SHOP, excludedKinds: ["cm"] } }, "rs1 rs2 shop web"],
  "a namespace that was created again": [`${NAMESPACE} shop' web'`, key("shop"), "a rs1 rs2"],
  "a namespace that was created again, by a Pod": [`${NAMESPACE} shop'`, key("pod"), "a rs1 rs2 web"],
  "a namespace and a later deletion in it": [`${NAMESPACE} shop' c -c`, { objects: SHOP }, "? c | a rs1 rs2 web"],
  "a namespace after its contents": ["shop a b c -a -b ~shop -c -shop", { objects: SHOP }, "? c shop | a b c shop"],
  "a namespace that was never marked": ["shop a b c -c 1 -a -b -shop", key("shop"), "a b shop"],
  "a namespace after its folders": [FOLDERS, { objects: SHOP }, "? shop | a b shop | a b shop web"],
  "a namespace after its folders, by its key": [FOLDERS, key("shop"), "? shop | a b shop | a b shop web"],
  "a definition that was never marked": ["cakes lime -lime -cakes", key("cakes"), "cakes lime"],
  "a loop on a busy cluster that a compaction may have cut": ["p q r s -p | -q 1 -r 1 -s", APP, "? q r s"],
  "a loop without gaps, right after a compaction": ["p q | -p -q", APP, "p q"],
  "a loop on a busy cluster, well after a compaction": ["p q r | 3 -p 1 -q 1 -r", APP, "p q r"],
  "a loop that a compaction has cut": ["p q -p |! -q", APP, "compacted"],
  "a namespace that is still terminating": ["shop a b ~shop -a", { objects: SHOP }, "a shop"],
  "a namespace whose deletion began before the compaction": ["shop a b ~shop -a | -b -shop", key("shop"), "compacted"],
  "a namespace with an object that was terminating before": ["shop a b ~a 3 ~shop -b -a -shop", key("shop"), "b shop"],
  "a namespace that was written before the compaction": ["shop a | 1 ~shop -a -shop", key("a"), "a shop"],
  "an owner, by a Pod": [`${WEB} a -rs1 2 -web -rs2 ~pod -pod`, key("pod"), "rs2 web"],
  "an owner in the foreground": [`${WEB} ~web ~rs2 -pod -rs1 -rs2 -web`, key("rs1"), "rs1 rs2 web"],
  "an owner that went before the compaction": [`${WEB} -web | -rs1 -rs2`, { objects: SHOP }, "compacted"],
  "a Pod that owns a claim": [`${WEB} scratch -web -rs2 -pod -scratch -rs1`, key("web"), "pod rs1 rs2 scratch web"],
  "churn after the mistake": [`${WEB} a event -a 5 -rs1 -pod -event`, { objects: SHOP }, "a"],
  "only churn": [`${WEB} event -rs1 -pod -event`, { objects: SHOP }, "compacted"],
  "a ReplicaSet by name": [`${WEB} -rs1`, key("rs1"), "rs1"],
  "a definition": [
    `${CAKE} lime ~cakes -lime -plum -cakes -password -data`,
    key("cakes"),
    "cakes data lime password plum",
  ],
  "a definition, by a Secret": [
    `${CAKE} lime ~cakes -lime -plum -cakes -password -data`,
    key("password"),
    "cakes data lime password plum",
  ],
  "a definition, but for a namespace": [
    `${CAKE} lime ~cakes -lime -plum -cakes -password -data`,
    { objects: { kinds: ["crd"], excludedNamespaces: ["shop"] } },
    "cakes lime",
  ],
  "an owner of an encrypted Secret": [
    `${CAKE} hidden -plum -password -data -hidden`,
    key("plum"),
    "data hidden password plum",
  ],
  "a definition with an encrypted Secret": [
    `${CAKE} hidden lime ~cakes -plum -lime -hidden -password -data -cakes`,
    key("cakes"),
    "cakes data hidden lime password plum",
  ],
  "a definition whose encrypted Secret went after other writes": [
    `${CAKE} hidden ~cakes -plum -cakes -password -data 9 -hidden`,
    key("cakes"),
    "!hidden cakes data password plum",
  ],
  "an owner of only an encrypted Secret": ["shop a hidden -a 3 -hidden", key("a"), "!hidden a"],
  "an owner of only an encrypted Secret, but for Secrets": [
    "shop a hidden -a 3 -hidden",
    { objects: { ...SHOP, names: ["a"], excludedKinds: ["secret"] } },
    "a",
  ],
  "the first of two possible owners of an encrypted Secret": [
    "cakes shop plum web hidden -web 9 -plum -hidden",
    key("web"),
    "!hidden web",
  ],
  "a cluster-scoped owner of an encrypted Secret": ["shop role hidden -role 3 -hidden", key("role"), "!hidden role"],
  "an object an hour before an encrypted Secret": ["shop a hidden -a @0 @3600 -hidden", key("a"), "a"],
  "an object after an encrypted Secret": ["shop a hidden -hidden 3 -a", key("a"), "a"],
  "an object before an encrypted Secret elsewhere": ["shop a hidden -a 3 -other", key("a"), "a"],
  "an encrypted Secret after its possible owner is back": ["shop a hidden -a 3 -hidden a", key("hidden"), "hidden"],
  "two namespaces that went together": ["shop a ~bar ~shop -other -a -bar -shop", BOTH, "!other a bar shop"],
  "a namespace during whose deletion another key went": [
    "shop a lime cakes ~shop 9 -lime 9 -a -shop",
    { objects: {} },
    "? a lime shop",
  ],
  "a listed namespace that is mistyped": [
    "shop a ~shop -a -shop",
    { objects: { namespaces: ["shop", "bra"] } },
    "? a shop",
  ],
  "listed names that went an hour apart": ["shop a b -a @0 @3600 -b", { objects: { names: ["a", "b"] } }, "? b | a"],
  "a Secret whose owner stays": [`${CAKE} -password`, { objects: SHOP }, "password"],
};
for (const [name, [story, selection, expected]] of Object.entries(STORIES)) {
  test(`undelete covers ${name}`, async () => {
    await tell(story);
    assert.equal(await summary(selection), expected);
  });
}

test("a Namespace's key, its name and --namespace give the same plan, with or without a revision", async () => {
  await tell("shop a b web");
  const { revision } = (await client.range("x")).header;
  await tell("-a,b 2 -web -shop");
  for (const at of [undefined, revision]) {
    const outline = async (selection: Selection): Promise<unknown> => {
      const planned = await plan(selection, at);
      return [restored(planned), planned.leftOut, planned.warnings];
    };
    for (const selection of [key("shop"), { objects: { kinds: ["ns"], names: ["shop"] } }])
      assert.deepEqual(await outline(selection), await outline({ objects: SHOP }));
  }
});

const LEFT_OUT: Record<string, [story: string, selection: Selection, text: RegExp, keys: string]> = {
  "earlier deletions": ["shop a b c -a 2 -b 2 ~shop -c -shop", key("shop"), /^2 .* shop were deleted earlier/, "a b"],
  "other kinds": ["shop a web ~shop -a -web -shop", MAPS, /^1 .* outside the selection/, "web"],
  exclusions: [
    "shop a web ~shop -a -web -shop",
    { objects: { ...SHOP, excludedKinds: ["cm"] } },
    /^1 .* outside the selection/,
    "a",
  ],
  "a definition's earlier deletions": [
    "cakes lime -lime 2 ~cakes -cakes",
    key("cakes"),
    /^1 .* cakes.*earlier/,
    "lime",
  ],
};
for (const [name, [story, selection, text, keys]] of Object.entries(LEFT_OUT)) {
  test(`a plan counts what it leaves out once, with the undelete that gets it: ${name}`, async () => {
    await tell(story);
    const planned = await plan(selection);
    assert.match(planned.leftOut.map((each) => each.text).join("\n"), text);
    assert.doesNotMatch(planned.warnings.join(), /earlier|outside/);
    await applyPlan(client, planned);
    const [{ selection: rest, revision, count }] = planned.leftOut as [UndeletePlan["leftOut"][number]];
    assert.deepEqual([restored(await plan(rest, revision)), count], [keys, keys.split(" ").length]);
  });
}

test("a plan from a revision counts the namespace's later keys, and no old ReplicaSet or Event", async () => {
  await tell("shop web rs1 event -rs1 -event");
  const { revision } = (await client.range("x")).header;
  await tell("a ~shop -a -web -shop");
  assert.deepEqual(
    (await plan({ objects: SHOP }, revision)).leftOut.map(({ text }) => text),
    [`1 key(s) of namespace shop were created later and are left out, such as ${keyOf("a")}`],
  );
});

const CAKE_GONE = `${CAKE} ~shop -plum -password -data -shop shop'`;
const stored = async (storedKey: string, ...path: string[]): Promise<unknown> =>
  valueAt(decodeValue((await client.get(storedKey))!.valueBytes).object, ...path);
const DISK = "/registry/persistentvolumes/disk";
const putDisk = (claimRef: object, policy = "Retain"): Promise<unknown> => {
  const spec = { persistentVolumeReclaimPolicy: policy, claimRef: { namespace: "shop", name: "data", ...claimRef } };
  return client.put(DISK, jsonValue("PersistentVolume/disk", {}, { spec }));
};

test("dependents get the UID of an owner that was created again, and a new claim gets the retained volume", async () => {
  await putDisk({ uid: "PersistentVolumeClaim/data" });
  await tell(`${CAKE_GONE} plum' data'`);
  await applyPlan(client, await plan({ objects: SHOP }));
  assert.deepEqual(await stored(keyOf("password"), "metadata", "ownerReferences"), [
    { kind: "Cake", name: "plum", uid: "new", controller: true },
  ]);
  assert.equal(await stored(DISK, "spec", "claimRef", "uid"), "new");
});

test("a claim or Secret whose data cannot come back is refused", async () => {
  const refusals = async (): Promise<string> =>
    (await plan({ objects: SHOP })).items.flatMap(({ action, reason }) => (action === "refuse" ? reason : [])).join();
  await putDisk({ uid: "PersistentVolumeClaim/data" }, "Delete");
  await tell(CAKE_GONE);
  assert.equal(await refusals(), "");
  await putDisk({ name: "thief" }, "Delete");
  assert.match(await refusals(), /now belongs to claim shop\/thief/);
  await client.delete(DISK);
  assert.match(await refusals(), /reclaim policy was Delete/);
  await client.put(
    keyOf("data"),
    jsonValue("PersistentVolumeClaim/data", { uid: "new" }, { spec: { volumeName: "empty" } }),
  );
  await client.put(keyOf("password"), jsonValue("Secret/password", { uid: "new" }, { data: { a: "Yg==" } }));
  for (const reason of [/on another volume/, /with other data/]) assert.match(await refusals(), reason);
});

test("the write fails if a Secret was created after the plan was made", async () => {
  await tell(CAKE_GONE);
  const planned = await plan({ objects: SHOP });
  await client.put(keyOf("password"), jsonValue("Secret/password", { uid: "new" }, { data: { a: "Yg==" } }));
  await assert.rejects(applyPlan(client, planned), /refused now: \S+password .*2 of 3 keys/);
});

test("a revision inside a namespace's deletion fails the export, and the write after it was created again", async () => {
  await tell("shop a b ~shop -a");
  const { revision } = (await client.range("x")).header;
  await tell("-b -shop");
  assert.match(manifestsOf(await plan({ objects: SHOP }, revision)).failures[0]!.reason, /deletion had begun/);
  await tell("shop'");
  assert.equal(restored(await plan({ objects: SHOP }, revision)), "!shop b");
});

test("an object that was created again with other contents is refused by name, and else warned of", async () => {
  await tell("shop a b -a -b b'");
  await client.put(keyOf("a"), jsonValue("ConfigMap/a", { uid: "new" }, { data: { a: "" } }));
  assert.deepEqual([await summary(key("a")), await summary(key("b"))], ["!a", ""]);
  assert.match((await plan(MAPS)).warnings.join(), /1 object\(s\) were created again with other contents/);
});

test("a plan that compacted history may add to says so", async () => {
  await tell("shop a ~shop -a -shop | 9 shop' b -b");
  assert.match((await plan({ objects: SHOP })).warnings.join(), /deleted up to revision \d+ are not seen/);
});

/** The cluster as if it had been compacted at a revision, with a backup that has all before that. */
function splitAt(compactRevision: number): Source {
  const changes: Source["changes"] = async (span, options, visit) => {
    if ((options.revision ?? compactRevision) < compactRevision) return await cluster.changes(span, options, visit);
    await cluster.changes(span, options, (change) => change.modRevision >= compactRevision && visit(change));
    return { compactRevision, earlierRevision: compactRevision - 1 };
  };
  return Object.assign(new ClusterSource(client), { changes });
}

test("a faulty backup does not block what the cluster's own history can undo", async () => {
  await tell("shop a 2 ~shop -a -shop");
  const source = splitAt((await client.range("x")).header.revision - 4);
  const { changes } = source;
  source.changes = (span, options, visit) =>
    changes(span, options, visit).then((found) =>
      found.earlierRevision ? found : assert.fail("a segment is damaged"),
    );
  const planned = await planUndelete({ source, cluster, selection: key("shop") });
  assert.equal(restored(planned), "a shop");
  assert.match(planned.warnings.join(), /earlier deletions are not seen: a segment is damaged/);
});

test("a plan is the same wherever a compaction fell", async () => {
  const pool = ["a", "b", "c", "web", "rs2", "pod", "event", "p", "q", "r"];
  const step = fc.oneof(
    { arbitrary: fc.constantFrom(...pool).map((name) => `-${name}`), weight: 6 },
    fc.constantFrom("1", "3", "-a,b", "-p,q", "a", "p", "~web"),
  );
  const ending = fc.constantFrom("1", "-shop", "~shop -c", "~shop -a -b -c -shop");
  const selection = fc.constantFrom<Selection>({ objects: SHOP }, MAPS, APP, ...["shop", "a", "web", "q"].map(key));
  const outline = ({ outcome, revision, items, readings, leftOut, warnings }: UndeletePlan): unknown => {
    const keys = items.map(({ action, wanted }) => `${action} ${wanted.object.key}`);
    return { outcome, revision, keys, readings, leftOut, warnings };
  };
  const steps = fc.array(step, { minLength: 3, maxLength: 12 });
  const cuts = fc.array(fc.nat(), { minLength: 2, maxLength: 2 });
  const property = fc.asyncProperty(steps, ending, selection, cuts, async (words, end, selected, picks) => {
    await client.delete({ prefix: "" });
    await tell(`| shop ${pool.join(" ")}`);
    const { revision: first } = (await client.range("x")).header;
    // No object is created with a deletion mark.
    await tell([...words.filter((word, i) => word !== "~web" || !words.slice(0, i).includes("-web")), end].join(" "));
    const { revision: last } = (await client.range("x")).header;
    const whole = outline(await plan(selected));
    for (const at of picks.map((pick) => first + (pick % (last - first + 1))))
      assert.deepEqual(outline(await planUndelete({ source: splitAt(at), cluster, selection: selected })), whole);
  });
  const folders: [string[], string, Selection, number[]] = [["-a,b", "-web", "3"], "-shop", { objects: SHOP }, [1, 5]];
  await fc.assert(property, { seed: 20_270_110, numRuns: 20, examples: [folders] });
});
