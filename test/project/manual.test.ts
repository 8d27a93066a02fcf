/** Checks of the manual that need only Node.js. `test/real/manual/` runs its shell commands. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { codeBlocks, inlineCommands } from "../support/manual.ts";
import { readRepositoryFile, repository } from "../support/repository.ts";

const pages = readdirSync(join(repository, "docs"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".md"))
  .map((name) => join("docs", name))
  .concat("README.md", "CHANGELOG.md");

/** The matches of a pattern, in all pages, that are not valid. */
function invalid(pattern: RegExp, isValid: (match: RegExpMatchArray, page: string) => boolean): string[] {
  return pages.flatMap((page) =>
    [...readRepositoryFile(page).matchAll(pattern)]
      .filter((match) => !isValid(match, page))
      .map(([text]) => `${page}: ${text}`),
  );
}

function anchorsOf(page: string): string[] {
  const titles =
    readRepositoryFile(page)
      .toLowerCase()
      .match(/(?<=^#+ ).+/gm) ?? [];
  return titles.map((title) => title.replace(/[^\w -]/g, "").replaceAll(" ", "-"));
}

test("the README's snippets run on Node without a compiler, and exit", () => {
  assert.doesNotMatch(readRepositoryFile("README.md"), /```(ts|typescript)|await using/);
  for (const code of codeBlocks("README.md", { language: "js" })) {
    // In the repository, "etcd-ts" resolves to the package's own exports.
    const options = { cwd: repository, input: code, encoding: "utf8", timeout: 120_000 } as const;
    const output = execFileSync(process.execPath, ["--input-type=module"], options);
    assert.deepEqual(output.trimEnd().split("\n"), code.match(/(?<=\/\/ prints: ).*/g));
  }
});

test("links to sections lead to headings", () => {
  const wrong = invalid(/\]\(([\w./-]+\.md)?#([^)]+)\)/g, ([, path, anchor], page) =>
    anchorsOf(path === undefined ? page : join(dirname(page), path)).includes(anchor!),
  );
  assert.deepEqual(wrong, []);
});

test("the benchmarks that pages name exist", () => {
  const wrong = invalid(/npm run bench -- ([a-z][\w-]*)/g, ([, name]) =>
    [".ts", ".mjs", "/main.ts"].some((ending) => existsSync(join(repository, "bench", `${name}${ending}`))),
  );
  assert.deepEqual(wrong, []);
});

test("the monitoring guide names only metrics of the generated reference", () => {
  const reference = readRepositoryFile("docs/reference/metrics.md");
  const names = readRepositoryFile("docs/guide/monitoring.md").match(/`(etcd|nodejs|process)_\w+`/g)!;
  const unknown = names.filter((name) => !reference.includes(name));
  assert.deepEqual(unknown, []);
});

test("every alert links to the section of the runbook that names it, and the runbook names no others", () => {
  const page = "docs/guide/runbook.md";
  const anchors = anchorsOf(page);
  const sections = readRepositoryFile(page).split(/^#+ /m).slice(1);
  const entries = sections.flatMap((text, at) =>
    (text.match(/(?<=`)Etcd[A-Z]\w+(?=`)/g) ?? []).map((alert) => `${alert} ${page}#${anchors[at]}`),
  );
  const { groups } = parse(readRepositoryFile("contrib/prometheus-rules.yaml")) as {
    groups: { rules: { alert: string; annotations: { runbook?: string } }[] }[];
  };
  const links = groups.flatMap(({ rules }) => rules.map(({ alert, annotations }) => `${alert} ${annotations.runbook}`));
  assert.deepEqual(links.sort(), entries.sort());
});

test("the commands in the sentences of the emergency and migration guides have a test that runs them", () => {
  const tests = ["procedures", "production"]
    .map((name) => readRepositoryFile(`test/real/manual/${name}.test.ts`))
    .join("");
  const untested = ["runbook", "restore", "members", "migration"].flatMap((name) =>
    inlineCommands(`docs/guide/${name}.md`).filter((command) => !tests.includes(`inline("${name}", "${command}")`)),
  );
  assert.deepEqual(
    [...new Set(untested)],
    [
      "etcdutl recover", // A link to recover.md, whose steps are run.
      "etcdctl doctor", // production.test.ts runs it after each procedure.
      "etcdutl migrate", // The guide advises against it.
      "etcdctl downgrade enable 3.7", // Needs a cluster of etcd 3.8.
    ],
  );
});
