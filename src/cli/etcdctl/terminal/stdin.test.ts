import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

test("a password keeps the byte order mark of its file and loses what Go takes for spaces, so that both programs log in with it", () => {
  // The source, or what was compiled from it.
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
