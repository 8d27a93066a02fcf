import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

test("a piped password keeps its byte order mark and loses Go's white space, as in etcd's etcdctl", () => {
  // The module under test: its TypeScript source or its compiled form.
  const module = import.meta.url.replace(/\.test(\.[jt]s)$/, "$1");
  const rules = module.replace("cli/etcdctl/terminal/stdin", "base/text/saved-password");
  const script = `import { askPassword, readPipedLine } from ${JSON.stringify(module)};
    import { firstWord } from ${JSON.stringify(rules)};
    const readWord = () => firstWord(readPipedLine()[0]);
    const passwords = [readWord(), readWord(), (await askPassword(""))[0], (await askPassword(""))[0]];
    process.stdout.write(JSON.stringify(passwords));`;
  const input = "\ufeffsecret\r\n \tsecret\u0085more\n\ufeffsecret\r\n two words\u0085\n";
  const args = ["--import", "tsx", "--input-type=module", "--eval", script];
  const output = execFileSync(process.execPath, args, { input, encoding: "utf8", stdio: "pipe" });
  assert.deepEqual(JSON.parse(output), ["\ufeffsecret", "secret", "\ufeffsecret", "two words"]);
});
