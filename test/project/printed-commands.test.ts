/**
 * The commands that we print (CONTRIBUTING.md, "Printing a command"). Works on the sources as text.
 * `REWRITE=1` rewrites the list of changing commands; review each new line of it.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, sep } from "node:path";
import { test } from "node:test";
import { inlineCommands } from "../support/manual.ts";
import {
  beginsCommand,
  isOurs,
  mentionedPath,
  parsedPath,
  templatesIn,
  withoutComments,
  withoutTemplates,
  wordsOf,
} from "../support/printed-commands.ts";
import { readRepositoryFile, repository } from "../support/repository.ts";

const REVIEWED = join(repository, "test/golden/changing-commands.txt");
/** These make the first words of a command, the process's own arguments, or a file name. */
const NOT_COMMANDS: readonly string[] = [
  "src/cli/etcd.ts",
  "src/cli/etcdctl/connection/pasted-etcdctl.ts",
  "src/cli/proxy.ts",
  "src/apps/console/ui/keys/export.tsx",
  "src/apps/doctor/report.ts",
  "src/recovery/login/printed-commands.ts",
];
/** Commands that change nothing, unless they have --yes. */
const READING = new RegExp(
  `^(${[
    "etcdctl (get|watch|doctor|follow status|du|top|diff|history|export|console|options|completion|undelete|revert|import)",
    "etcdctl (endpoint \\w+|auth status|(alarm|member|user|role|lease) list|(user|role) get|lease timetolive)",
    "etcdutl (recover|verify|hashkv|snapshot status|backup (list|verify|prune))",
    "kubectl (get|describe)",
    "df|iostat|lsof|ping|ss|top -b|openssl x509 -noout",
  ].join("|")})( |$)`,
);
/** Other commands do nothing without arguments, so a sentence may name them. */
const ACTS_WITHOUT_ARGUMENTS = /^etcdctl (alarm disarm|defrag|auth (en|dis)able|downgrade cancel|check \w+)$/;

const filesIn = (folder: string, pattern: RegExp): string[] =>
  readdirSync(join(repository, folder), { recursive: true, encoding: "utf8" })
    .map((name) => join(folder, name).replaceAll(sep, "/"))
    .filter((path) => pattern.test(path))
    .sort();
const sources = filesIn("src", /(?<!\.test)\.tsx?$/)
  .filter((path) => !path.includes("/generated/"))
  .map((path) => ({ path, code: withoutComments(readRepositoryFile(path)) }));
const templates = sources.flatMap(({ path, code }) => templatesIn(code).map((each) => ({ path, ...each })));

function isReading(words: readonly string[]): boolean {
  // The words of a sentence may follow the command.
  const command = isOurs(words[0]) ? parsedPath(words, { mayRunOn: true }) : words.join(" ");
  return READING.test(command ?? "") && !words.includes("--yes");
}

/** Help texts show examples, which no finding recommends. */
function withoutHelp(code: string): string {
  return code.replace(
    /\b(example|long|short|usage):\s*("[^"\n]*"|'[^'\n]*'|`[^`]*`)|^const [A-Z_]+ = `[^`]*\n[^`]*`/gm,
    "",
  );
}

/** Commands that are neither built by `reading` or `changing`, nor valid and harmless as they stand in a sentence. */
function strayCommands(source: string): string[] {
  const code = withoutHelp(withoutTemplates(source));
  const programs = "etcd|etcdctl|etcdutl|kubectl|helm|systemctl|rm|mv|cp|chown|chmod|mkdir";
  const byHand = new RegExp(
    [
      `\\[\\s*"(${programs})",\\s*["\`.\\w].*`,
      "\\[\\s*\\.\\.\\.etcdctl\\b.*",
      "\\bcommand: \\[[^\\]].*",
      "\\b(rm|mv|cp|chown|chmod|mkdir) (-\\w|\\$\\{|/).*",
      "\\b(kubectl|helm|systemctl) (?!get|describe)[a-z]+ [-$A-Z].*",
      "\\bkubectl (delete|patch|apply|replace|drain) \\w.*",
    ].join("|"),
    "g",
  );
  const inSentences = (code.match(/\b(etcdctl|etcdutl|(?<=`)etcd) [-a-z](\$\{[^}]*\}|[^`'"\\\n,;])*/g) ?? []).filter(
    (text) => {
      const words = wordsOf(text.replace(/\.( .*)?$/, ""));
      if (!beginsCommand(words)) return false;
      const path = mentionedPath(words);
      return path === undefined ? !isReading(words) : ACTS_WITHOUT_ARGUMENTS.test(path);
    },
  );
  return [...(code.match(byHand) ?? []), ...inSentences];
}

test("our parsers accept every command of our own programs", () => {
  const ours = templates.filter(({ words }) => isOurs(words[0]));
  assert.ok(ours.length > 40);
  assert.deepEqual(
    ours.filter(({ words }) => parsedPath(words) === undefined).map(({ path, text }) => `${path}: ${text}`),
    [],
  );
});

test("a command that is marked read-only is known to change nothing", () => {
  const wrong = templates.filter(({ effect, words }) => effect === "reading" && !isReading(words));
  assert.deepEqual(
    wrong.map(({ path, text }) => `${path}: ${text}`),
    [],
  );
});

test("every mutating command is in the reviewed list", () => {
  const changing = templates.filter(({ effect }) => effect === "changing");
  const list = changing.map(({ path, text }) => `${path}: ${text}\n`).join("");
  if (process.env.REWRITE === "1") writeFileSync(REVIEWED, list);
  assert.deepEqual(list.split("\n"), readFileSync(REVIEWED, "utf8").split(/\r?\n/), "review it, then use REWRITE=1");
});

test("no command is printed without printed-command.ts", () => {
  const stray = sources
    .filter(({ path }) => !NOT_COMMANDS.some((start) => path.startsWith(start)))
    .flatMap(({ path, code }) => strayCommands(code).map((text) => `${path}: ${text}`));
  assert.deepEqual(stray, []);
});

test("the checks notice a wrong or a stray command", () => {
  for (const text of [
    "etcdctl member lst",
    "etcdctl defrag --all",
    "etcdctl defrag host",
    "etcdutl backup list",
    "etcd --joins=a",
  ])
    assert.equal(parsedPath(wordsOf(text)), undefined, text);
  for (const code of [
    'shellCommand(["rm", "-rf", path])',
    '({ command: [...etcdctl(url), "defrag"] })',
    '"then run `etcdctl alarm disarm`"',
    '"run etcdctl del --prefix /"',
    '"run `etcdctl undelete KEY --yes`"',
    '"run `etcdctl endpoint status --clutser`"',
    '"run kubectl delete secrets --all"',
  ])
    assert.notDeepEqual(strayCommands(code), [], code);
  assert.deepEqual(strayCommands('"see `etcdctl endpoint status -w json`, or use `etcdctl member add`"'), []);
});

test("our parsers accept the commands in the guides and in the examples of --help", () => {
  const pages = ["README.md", ...filesIn("docs/guide", /\.md$/)];
  const blocks = (page: string): string[] =>
    (readRepositoryFile(page).match(/```sh\n.*?```/gs) ?? []).flatMap(
      (block) => block.replaceAll("\\\n", " ").match(/(?<=^ *)etcd(ctl|utl)? .*/gm) ?? [],
    );
  const texts = [
    ...pages.flatMap((page) => [...inlineCommands(page), ...blocks(page)].map((text) => ({ path: page, text }))),
    ...sources.flatMap(({ path, code }) =>
      [...code.matchAll(/\bexample:\s*(["'])(.*)\1/g)].flatMap(([, , all]) =>
        all!.split("\\n").map((text) => ({ path, text })),
      ),
    ),
  ];
  const wrong = texts.filter(({ text }) => {
    const words = wordsOf(text.replace(/\s+([#|&]|\d?>|<).*/, "").replaceAll(" ...", ""));
    return isOurs(words[0]) && mentionedPath(words) === undefined && parsedPath(words) === undefined;
  });
  assert.deepEqual(
    wrong.map(({ path, text }) => `${path}: ${text}`),
    [],
  );
});
