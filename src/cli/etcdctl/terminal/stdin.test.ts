import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

test("a piped password is its whole line, with or without a prompt", () => {
  // The module under test: its TypeScript source or its compiled form.
  const module = import.meta.resolve("./stdin.ts");
  const script = `import { askPassword, readPipedPassword } from ${JSON.stringify(module)};
    const passwords = [readPipedPassword(), readPipedPassword(), await askPassword(""), await askPassword("")];
    process.stdout.write(JSON.stringify(passwords));`;
  const input = "\ufeffsecret\r\n \tsecret\u0085more \n\ufeffsecret\r\n two words ";
  const args = ["--input-type=module", "--eval", script];
  const output = execFileSync(process.execPath, args, { input, encoding: "utf8", stdio: "pipe" });
  assert.deepEqual(JSON.parse(output), ["secret", " \tsecret\u0085more ", "secret", " two words "]);
});
