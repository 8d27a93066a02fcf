/**
 * Rules that types cannot check: the direction of imports, the purity of the code that decides, file sizes, dead files,
 * and the names in documents. Works on the sources as text, from the repository root.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, normalize, sep } from "node:path";
import { test } from "node:test";
import { repository as root } from "../support/repository.ts";

/** The parts of the source. Each may import only those before it. */
const PARTS = [
  ...["base", "wire", "etcd/raft", "etcd/state", "etcd/disk", "etcd/member", "etcd/api"],
  ...["recovery", "features", "start", "client", "apps", "cli"],
];
/** The subfolders ("rooms") of some folders. Each may import those before it; files outside them may import all. */
const ROOMS: Readonly<Record<string, readonly string[]>> = {
  wire: ["format", "socket", "tracing", "http2", "grpc", "http", "server", "client", "tls"],
  recovery: ["rules", "login", "markers", "survey", "offline", "backup", "recover"],
  apps: ["kubernetes", "doctor", "inspect", "console", "proxy"],
  "cli/etcdctl": ["terminal", "connection", "arguments", "commands"],
};
/**
 * Subfolders whose files form one state machine, such as Raft and its roles. Only these
 * may have import cycles, counting type imports.
 */
const TIED: readonly string[] = ["etcd/raft"];
const PURE = /^src\/(base\/(?!io\/)|etcd\/(raft|state)\/)|\/(rules|format)\//;
/** Runtime packages that pure code may import. */
const PURE_PACKAGES: readonly string[] = [];

interface Source {
  readonly path: string;
  readonly text: string;
  readonly code: string;
  readonly isTest: boolean;
}

/** Comments and string contents blanked, so that words in them do not count as code. */
function stripped(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, (m) => m.replace(/[^\n]/g, " "))
    .replace(/(^|[^:\\"'`])\/\/.*$/gm, "$1")
    .replace(/"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'/g, (m) => m[0] + " ".repeat(Math.max(0, m.length - 2)) + m[0]);
}

const sources: Source[] = readdirSync(join(root, "src"), { recursive: true })
  .map((name) => join("src", String(name)))
  .filter((path) => /\.tsx?$/.test(path))
  .map((path) => {
    const text = readFileSync(join(root, path), "utf8");
    return { path, text, code: stripped(text), isTest: path.endsWith(".test.ts") };
  });

const imports = (source: Source): string[] =>
  [
    ...source.text.matchAll(
      /^\s*(?:import|export)\b[^;]*?\bfrom\s+"([^"]+)"|\bimport\(\s*"([^"]+)"\s*\)|^import\s+"([^"]+)"/gm,
    ),
  ].map((m) => (m[1] ?? m[2] ?? m[3])!);

/** The imports between source files, without those of tests. */
const edges = sources
  .filter(({ isTest }) => !isTest)
  .flatMap((source) =>
    imports(source)
      .filter((name) => name.startsWith("."))
      .map((name) => ({ from: source.path, to: normalize(join(dirname(source.path), name)) })),
  );
const importsWhere = (isWrong: (from: string, to: string) => boolean): string[] =>
  edges.filter(({ from, to }) => isWrong(from, to)).map(({ from, to }) => `${from} imports ${to}`);
const partOf = (path: string): number => PARTS.findIndex((part) => path.startsWith(`src/${part}/`));

test("imports point one way through the parts", () => {
  assert.deepEqual(
    sources.map(({ path }) => path).filter((path) => partOf(path) < 0),
    [],
  );
  assert.deepEqual(
    importsWhere((from, to) => partOf(to) > partOf(from)),
    [],
  );
});

test("the client imports only base, wire and byte formats", () => {
  assert.deepEqual(
    importsWhere((from, to) => from.startsWith("src/client/") && !/^src\/(base|wire|client)\/|\/format\//.test(to)),
    [],
  );
});

test("no feature imports another, and only the list creates one", () => {
  const featureOf = (path: string) => /^src\/features\/([^/]+)/.exec(path)?.[1];
  assert.deepEqual(
    importsWhere((from, to) => new Set([featureOf(from), featureOf(to), undefined]).size === 3),
    [],
  );
  const creators = sources.filter(({ code, isTest }) => !isTest && /^import \{[^}]*\b[a-z]+Feature\b/m.test(code));
  assert.deepEqual(
    creators.map(({ path }) => path),
    ["src/start/features.ts"],
  );
});

test("a member has no field that others can assign", () => {
  const { code } = sources.find(({ path }) => path === "src/etcd/member/member.ts")!;
  assert.ok(/^ {2}readonly features:/m.test(code));
  assert.deepEqual(code.slice(code.indexOf("export class")).match(/^ {2}(set \w+|\w+[?!]?(:| =)).*/gm), null);
});

test("the database and the protocols get their clock and file system as arguments", () => {
  assert.deepEqual(
    importsWhere((from, to) => /^src\/(etcd\/disk|wire\/(?!tls))/.test(from) && to.startsWith("src/base/io/node/")),
    [],
  );
});

test("imports point one way through the rooms of large folders", () => {
  const wrong: string[] = [];
  for (const [folder, rooms] of Object.entries(ROOMS)) {
    const within = join("src", folder) + sep;
    const roomOf = (path: string): number => {
      const [room, ...rest] = path.slice(within.length).split(sep);
      return rest.length === 0 ? rooms.length : rooms.indexOf(room!);
    };
    for (const source of sources.filter(({ path, isTest }) => path.startsWith(within) && !isTest)) {
      if (roomOf(source.path) < 0) wrong.push(`${source.path}: in none of the rooms`);
      for (const target of imports(source).filter((name) => name.startsWith("."))) {
        const path = normalize(join(dirname(source.path), target));
        if (path.startsWith(within) && roomOf(path) > roomOf(source.path)) wrong.push(`${source.path} imports ${path}`);
      }
    }
  }
  assert.deepEqual(wrong, []);
});

test("imports make no circles", () => {
  const targets = new Map<string, string[]>();
  for (const source of sources.filter(({ isTest }) => !isTest)) {
    const relative = imports(source).filter((name) => name.startsWith("."));
    targets.set(
      source.path,
      relative.map((name) => normalize(join(dirname(source.path), name))),
    );
  }
  const reaches = (from: string, to: string): boolean => {
    const seen = new Set<string>();
    const open = [...(targets.get(from) ?? [])];
    for (let path = open.pop(); path !== undefined; path = open.pop()) {
      if (path === to) return true;
      if (seen.has(path)) continue;
      seen.add(path);
      open.push(...(targets.get(path) ?? []));
    }
    return false;
  };
  const isTied = (path: string): boolean => TIED.some((room) => dirname(path) === join("src", room));
  assert.deepEqual(
    [...targets.keys()].filter((path) => !isTied(path) && reaches(path, path)),
    [],
  );
});

test("pure code uses no clock, randomness, platform module or async function", () => {
  const banned =
    /\b(Date\b|Math\.random|setTimeout|setInterval|setImmediate|queueMicrotask|process\.|Buffer\b|async\s|await\s|console\.)/;
  const wrong: string[] = [];
  for (const source of sources) {
    if (source.isTest || !PURE.test(source.path)) continue;
    source.code.split("\n").forEach((line, i) => {
      // The only file that may detect the platform.
      if (source.path === join("src", "base", "platform.ts")) return;
      const hit = banned.exec(line);
      if (hit) wrong.push(`${source.path}:${i + 1}: ${hit[0].trim()}`);
    });
    for (const name of imports(source)) {
      if (!name.startsWith(".") && !PURE_PACKAGES.includes(name)) wrong.push(`${source.path}: imports ${name}`);
    }
  }
  assert.deepEqual([...wrong, ...importsWhere((from, to) => PURE.test(from) && !PURE.test(to))], []);
});

test("callbacks of calls are not functions written into an assignment, which V8 makes old at once", () => {
  const assigning = sources.filter(
    ({ code, isTest }) => !isTest && /(call|exchange)\.on[A-Z]\w* = (async )?\([^\n]*=>/.test(code),
  );
  assert.deepEqual(
    assigning.map(({ path }) => path),
    [],
    "use setCallbacks()",
  );
});

test("no test logs its seed, which the report of a failure would leave out", () => {
  const logging = sources.filter(({ text, isTest }) => isTest && /console\.log\(.*seed/i.test(text));
  assert.deepEqual(
    logging.map(({ path }) => path),
    [],
    "use t.diagnostic()",
  );
});

test("a file over 500 lines gives its reason in the header", () => {
  const wrong = sources
    .filter((s) => !s.isTest && !s.path.includes(join("proto", "generated")))
    .filter((s) => s.text.split("\n").length > 500 && !/over 500 lines because/i.test(s.text.slice(0, 3000)))
    .map((s) => `${s.path}: ${s.text.split("\n").length} lines`);
  assert.deepEqual(wrong, []);
});

test("comments are wrapped at 120 columns", () => {
  const hasComment = /^\s*(\/\/|\/?\*)|[;,{] \/[/*]+ /;
  const wrong = ["src", "test", "bench", "scripts"]
    .flatMap((folder) => walk(join(root, folder)))
    .filter((path) => /\.(tsx?|mjs)$/.test(path) && !/\b(generated|golden)\b/.test(path))
    .flatMap((path) =>
      readFileSync(path, "utf8")
        .split("\n")
        .flatMap((line, i) => (line.length > 120 && hasComment.test(line) ? [`${path}:${i + 1}`] : [])),
    );
  assert.deepEqual(wrong, []);
});

test("every source file starts with a comment that says what it is", () => {
  const wrong = sources.filter((s) => !s.isTest && !/^(#!.*\n)?\s*\/[/*]/.test(s.text)).map((s) => s.path);
  assert.deepEqual(wrong, []);
});

test("no folder or file is named utils, helpers, common or misc", () => {
  assert.deepEqual(
    sources.filter((s) => /(^|[/-])(utils?|helpers?|common|misc)([/.-]|$)/.test(s.path)).map((s) => s.path),
    [],
  );
});

test("no source file is dead: each is reached from an entry point or a test", () => {
  const entries = [
    "src/client/index.ts",
    "src/start/index.ts",
    "src/start/library.ts",
    "src/etcd/raft/index.ts",
    "src/apps/kubernetes/index.ts",
    "src/cli/etcd.ts",
    "src/cli/launch.ts",
    "src/cli/executable/main.ts",
    "src/cli/proxy.ts",
    "src/cli/dev.ts",
    "src/apps/console/ui/main.tsx",
    "src/cli/etcdctl.ts",
    "src/cli/etcdctl-core.ts",
    "src/cli/etcdutl.ts",
  ];
  const byPath = new Map(sources.map((s) => [s.path, s]));
  const seen = new Set<string>();
  const visit = (path: string): void => {
    const source = byPath.get(path);
    if (!source || seen.has(path)) return;
    seen.add(path);
    for (const name of imports(source)) if (name.startsWith(".")) visit(normalize(join(dirname(path), name)));
    // Worker entry points and generated siblings are named as URLs.
    for (const m of source.text.matchAll(/new URL\("(\.[^"]+)\.js"/g))
      visit(normalize(join(dirname(path), `${m[1]}.ts`)));
  };
  for (const entry of entries) visit(entry);
  assert.ok(seen.size > 0, "no entry point found");
  const dead = sources.filter((s) => !s.isTest && !seen.has(s.path)).map((s) => s.path);
  assert.deepEqual(dead, []);
});

const docs = [
  ...["README.md", "CHANGELOG.md", "SECURITY.md"].map((name) => join(root, name)),
  ...walk(join(root, "docs")).filter((path) => path.endsWith(".md")),
];

test("links in documents lead to files that exist (TypeDoc takes no folders)", () => {
  const wrong = docs.flatMap((path) =>
    [...readFileSync(path, "utf8").matchAll(/\]\((?!https?:)([^)#]+)/g)]
      .filter((link) => !statSync(join(dirname(path), link[1]!), { throwIfNoEntry: false })?.isFile())
      .map((link) => `${path}: ${link[1]}`),
  );
  assert.deepEqual(wrong, []);
});

test("what the architecture pages name is a file, a folder or a word of the code", () => {
  const text = ["ARCHITECTURE.md", "internals/start.md", "internals/flows.md", "internals/words.md"]
    .map((page) => readFileSync(join(root, "docs", page), "utf8"))
    .join("\n");
  const words = new Set(sources.flatMap(({ path, code }) => [...path.split(sep), ...(code.match(/\w+/g) ?? [])]));
  const isMethod = (name: string): boolean => {
    const [owner, method] = name.split(".");
    const both = new RegExp(`\\b(class|interface) ${owner}\\b[^]*\\b${method}\\(`);
    return sources.some(({ code }) => both.test(code));
  };
  const wrong = [...text.matchAll(/`([\w./-]+)(\(\))?`/g)]
    .map((name) => ({ name: name[1]!, isCall: name[2] !== undefined }))
    .filter(({ name, isCall }) => !words.has(name) && !(isCall && isMethod(name)))
    .map(({ name }) => name)
    .filter((name) => !["", "src"].some((folder) => existsSync(join(root, folder, name))));
  assert.deepEqual(wrong, []);
});

test("source files that documents name exist", () => {
  const files = ["src", "test", "bench", "scripts"].flatMap((folder) => walk(join(root, folder)));
  const isThere = (name: string): boolean => files.some((path) => path.endsWith(join(sep, name)));
  const wrong = [...docs, ...files.filter((path) => path.endsWith(".md"))].flatMap((path) =>
    [...readFileSync(path, "utf8").matchAll(/`(?:\.\.\/)*([\w./-]+\.(?:ts|mjs))`/g)]
      .filter((name) => !isThere(name[1]!))
      .map((name) => `${path}: ${name[1]}`),
  );
  assert.deepEqual(wrong, []);
});

test("every document has exactly one title", () => {
  const wrong = docs.filter((path) => {
    let fenced = false;
    let titles = 0;
    for (const line of readFileSync(path, "utf8").split("\n")) {
      if (line.startsWith("```")) fenced = !fenced;
      else if (!fenced && line.startsWith("# ")) titles++;
    }
    return titles !== 1;
  });
  assert.deepEqual(wrong, []);
});

function walk(dir: string): string[] {
  if (!existsSync(dir)) return [];
  return readdirSync(dir, { withFileTypes: true }).flatMap((e) =>
    e.isDirectory() ? walk(join(dir, e.name)) : [join(dir, e.name)],
  );
}

test("the server is started without loading the proxies", () => {
  const etcd = sources.find(({ path }) => path === join("src", "cli", "etcd.ts"))!;
  const atStart = new Set<string>();
  const visit = (path: string): void => {
    const source = sources.find((each) => each.path === path);
    if (source === undefined || atStart.has(path)) return;
    atStart.add(path);
    for (const m of source.text.matchAll(/^\s*(?:import|export)\b[^;(]*?\bfrom\s+"(\.[^"]+)"/gm))
      visit(normalize(join(dirname(path), m[1]!)));
  };
  visit(etcd.path);
  assert.ok(atStart.size > 100);
  assert.deepEqual(
    [...atStart].filter((path) => path.includes(`${sep}proxy${sep}`)),
    [],
  );
});

test("keys are generated in the one place that keeps Node from waiting for itself", () => {
  const generating = sources.filter((s) => !s.isTest && /\bgenerateKeyPair(Sync)?\(/.test(s.code)).map((s) => s.path);
  assert.deepEqual(generating, [join("src", "wire", "tls", "ec-key.ts")]);
});
