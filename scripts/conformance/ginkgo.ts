/** Runs the Ginkgo program of test/real/go/conformance: one process for each spec, with its own log and report. */
import { execFileSync, spawn } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { KUBERNETES_BUILD_FLAGS } from "../../test/real/programs.ts";
import { type Suite, testProgram } from "../etcd-suites/suites.ts";
import { conformanceSpecs, judge, type Report, type Spec, type Verdict } from "./specs.ts";

const PACKAGE = "./conformance";
const SUITE: Suite = {
  module: "tools/kubernetes",
  ownPackage: "test/real/go/conformance",
  packages: [PACKAGE],
  buildFlags: KUBERNETES_BUILD_FLAGS,
  programs: [],
};

export interface RunOptions {
  readonly kubeconfig: string;
  readonly logName: string;
  /** Kills the spec. */
  readonly signal: AbortSignal;
}

/** Reads the report and deletes its file, which lists every spec of the program. */
function takeReport(path: string): Report | undefined {
  if (!existsSync(path)) return undefined;
  const [report] = JSON.parse(readFileSync(path, "utf8")) as Report[];
  rmSync(path);
  return report;
}

export class Ginkgo {
  readonly #program: string;
  readonly #folder: string;

  /** Compiles the program if necessary. Logs go to `folder`. */
  constructor(folder: string) {
    this.#program = testProgram(SUITE, PACKAGE);
    this.#folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  list(): Spec[] {
    const path = join(this.#folder, "list.json");
    // Without a kubeconfig, the framework tries the in-cluster configuration.
    const flags = ["-kubeconfig=/dev/null", "-ginkgo.dry-run", `-ginkgo.json-report=${path}`];
    execFileSync(this.#program, flags, { cwd: this.#folder, stdio: ["ignore", "ignore", "inherit"] });
    const report = takeReport(path);
    if (report === undefined) throw new Error(`${this.#program} wrote no list of specs`);
    return conformanceSpecs(report);
  }

  async run({ name }: Spec, { kubeconfig, logName, signal }: RunOptions): Promise<Verdict> {
    const path = join(this.#folder, logName);
    const flags = [
      `-kubeconfig=${kubeconfig}`,
      `-ginkgo.focus=${name.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}$`,
      `-ginkgo.json-report=${path}.json`,
      ...["-ginkgo.timeout=15m", "-ginkgo.v", "-ginkgo.no-color", "-ginkgo.silence-skips"],
    ];
    const log = openSync(path, "w");
    // Some specs run kubectl, which keeps a cache in the home directory.
    const env = { ...process.env, HOME: this.#folder };
    const child = spawn(this.#program, flags, { cwd: this.#folder, env, stdio: ["ignore", log, log] });
    closeSync(log);
    const kill = (): void => void child.kill("SIGKILL");
    signal.addEventListener("abort", kill);
    await new Promise((resolve, reject) => child.once("exit", resolve).once("error", reject));
    signal.removeEventListener("abort", kill);
    return signal.aborted ? { status: "failed", note: "interrupted" } : judge(name, takeReport(`${path}.json`));
  }
}
