/** Runs Kubernetes' conformance specs of sig-api-machinery on a control plane on three members. See USAGE. */
import { setMaxListeners } from "node:events";
import { mkdtempSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { build, installPrograms } from "../prepare.ts";
import { withCluster } from "./cluster.ts";
import { Ginkgo } from "./ginkgo.ts";
import { isSuccess, reasonNotToRun, resultLine, type Spec, type SpecResult, summary } from "./specs.ts";

const USAGE = `usage: npm run test:conformance -- [OPTION...]
  --run PATTERN    only the specs whose names match this regular expression
  --jobs N         specs at a time, except for serial ones (default: three per core)
  --etcd           use real etcd instead of a new build of dist/, to compare a failure`;

const OPTIONS = {
  run: { type: "string", default: "." },
  // Most specs wait longer than they compute.
  jobs: { type: "string", default: String(3 * availableParallelism()) },
  etcd: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => controller.abort(new Error("interrupted")));
  setMaxListeners(0, controller.signal);
  return controller.signal;
}

/** The slow specs start first, and the serial ones follow the others. No spec gets a second try. */
async function runAll(specs: readonly Spec[], jobs: number, run: (spec: Spec) => Promise<void>): Promise<void> {
  const work = async (queue: Spec[]): Promise<void> => {
    for (let spec = queue.shift(); spec !== undefined; spec = queue.shift()) await run(spec);
  };
  const rank = ({ name }: Spec): number => (name.includes("[Slow]") ? 0 : 1);
  const parallel = specs.filter(({ isSerial }) => !isSerial).sort((a, b) => rank(a) - rank(b));
  await Promise.all(Array.from({ length: Math.min(jobs, parallel.length) }, () => work(parallel)));
  await work(specs.filter(({ isSerial }) => isSerial));
}

async function main(): Promise<number> {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error(`--jobs must be a positive number, not "${values.jobs}"`);
  const pattern = new RegExp(values.run);

  const groups = ["kubernetes", "kubernetes-1.38", ...(values.etcd ? ["etcd"] : [])];
  if (!(await installPrograms(groups))) throw new Error("a program is missing");
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-conformance-"));
  const ginkgo = new Ginkgo(join(folder, "specs"));
  const chosen = ginkgo.list().filter(({ name }) => pattern.test(name));
  if (chosen.length === 0) throw new Error(`no spec matches "${values.run}"`);
  const results = chosen.flatMap(({ name }): SpecResult[] => {
    const note = reasonNotToRun(name);
    return note === undefined ? [] : [{ name, status: "not run", note }];
  });
  const runnable = chosen.filter(({ name }) => reasonNotToRun(name) === undefined);

  if (runnable.length > 0) {
    if (!values.etcd) await build("--no-types");
    console.log(`${runnable.length} specs, ${values.jobs} at a time; the logs are in ${folder}`);
    const signal = interruption();
    await withCluster({ kind: values.etcd ? "real" : "ours", folder }, (kubeconfig) =>
      runAll(runnable, Number(values.jobs), async (spec) => {
        signal.throwIfAborted();
        const [logName, startMs] = [`${runnable.indexOf(spec) + 1}.log`, performance.now()];
        const result = { name: spec.name, ...(await ginkgo.run(spec, { kubeconfig, logName, signal })) };
        signal.throwIfAborted();
        results.push(result);
        console.log(`${resultLine(result)} [${Math.round((performance.now() - startMs) / 1000)} s, specs/${logName}]`);
      }),
    );
  }
  console.log(`\n== Summary (${values.etcd ? "etcd" : "etcd-ts"}; logs in ${folder})`);
  console.log(`${summary(results)}\n${isSuccess(results) ? "OK" : "FAILED"}`);
  return isSuccess(results) ? 0 : 1;
}

process.exitCode = await main().catch((error: Error) => {
  console.error(`test:conformance: ${error.message}`);
  return 2;
});
