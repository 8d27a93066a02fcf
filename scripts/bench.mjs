// Lists the benchmarks, or sets one up and runs it.
// usage: bench.mjs [NAME [ARGUMENT...]]
// A benchmark is a file bench/NAME.ts, NAME.mjs or NAME/main.ts that no other one imports or forks. The first sentence
// of its header describes it. A header line "Programs: GROUP..." names the groups of test/real/programs.ts that it
// needs; the default is etcd.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { installPrograms, refreshDist } from "./prepare.ts";
import { root, runOrExit } from "./repository.mjs";

function findBenchmarks() {
  const files = readdirSync(join(root, "bench"), { recursive: true })
    .filter((path) => /^[\w-]+(\/main)?\.(ts|mjs)$/.test(path))
    .sort()
    .map((path) => ({ name: path.split(/[/.]/)[0], path, text: readFileSync(join(root, "bench", path), "utf8") }));
  const uses = ({ text }, { path }) => ['"', '"./', '"../'].some((start) => text.includes(`${start}${path}"`));
  return files.filter((file) => !files.some((other) => other !== file && uses(other, file)));
}

/** The comment at the start of a file, without comment markers. */
function headerOf({ text }) {
  const [comment = ""] = /^\/\*[\s\S]*?(?=\*\/)|^(\/\/.*\n)+/.exec(text) ?? [];
  return comment.replace(/^(\/\*+|\/\/| \*) ?/gm, "").trim();
}

function list(benchmarks) {
  console.log("usage: npm run bench -- NAME [ARGUMENT...]     NAME --help describes one\n");
  for (const benchmark of benchmarks) {
    const [sentence] = headerOf(benchmark)
      .replace(/\s+/g, " ")
      .split(/\.(?: |$)|: `?(?:node|npm) /);
    console.log(`${benchmark.name.padEnd(22)} ${sentence.length > 96 ? `${sentence.slice(0, 95)}…` : sentence}`);
  }
}

async function run(benchmark, args) {
  const header = headerOf(benchmark);
  const groups = /^Programs: (.+)$/m.exec(header)?.[1].split(" ") ?? ["etcd"];
  if (!(await installPrograms(groups))) console.error("continuing, but a comparison with a missing program will fail");
  await refreshDist({ quick: false });
  const options = header.includes("--expose-gc") ? ["--expose-gc"] : [];
  runOrExit(process.execPath, [...options, join("bench", benchmark.path), ...args]);
}

const [name = "--help", ...args] = process.argv.slice(2);
const benchmarks = findBenchmarks();
const chosen = benchmarks.find((benchmark) => benchmark.name === name);
if (name === "--help") list(benchmarks);
else if (chosen === undefined) {
  console.error(`unknown benchmark "${name}"; npm run bench lists them`);
  process.exitCode = 2;
} else if (args.includes("--help")) console.log(headerOf(chosen));
else await run(chosen, args);
