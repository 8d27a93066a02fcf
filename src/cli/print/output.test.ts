import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { test } from "node:test";

const MODULE = new URL(import.meta.url.replace(/output\.test(?=\.\w+$)/, "output")).href;
const LINES = 100_000;

function writer(program: string): string[] {
  const source = `import { writeError, writeOut } from ${JSON.stringify(MODULE)};\n${program}`;
  return [process.execPath, "--input-type=module", "--eval", source];
}

/** Runs a shell command in which "$@" stands for a Node process that runs `program`. */
function shell(line: string, program: string): string {
  return spawnSync("sh", ["-c", line, "sh", ...writer(program)], { encoding: "utf8" }).stdout;
}

test("writeOut() loses nothing with a slow pipe reader, even if the program exits at once", () => {
  const program = `
    writeOut("line\\n".repeat(${LINES}));
    writeOut(new Uint8Array(${LINES}));
    writeError("e".repeat(${LINES}));
    process.exit(3);
  `;
  const counted = shell('{ "$@" 2>/dev/null; echo "status $?"; } | (sleep 0.5; tail -c 9; wc -c)', program);
  assert.equal(counted.split("\n")[0], "status 3");
  const sizes =
    shell('{ "$@"; } 2>/dev/null | (sleep 0.5; wc -c)', program) +
    shell('{ "$@" >/dev/null; } 2>&1 | (sleep 0.5; wc -c)', program);
  assert.deepEqual(sizes.trim().split(/\s+/).map(Number), [LINES * 6, LINES]);
});

test("writeOut() exits quietly when the reader closes the pipe", () => {
  const program = `for (;;) writeOut("line\\n".repeat(${LINES}));`;
  // `head` closes the pipe before it prints, so the two lines may come in either order.
  const seen = shell('{ { "$@"; echo "status $?" >&2; } | head -c 5; } 2>&1 | sort', program);
  assert.equal(seen, "line\nstatus 141\n");
});

test("writeOut() exits with a one-line error if stdout cannot be written, while writeError() ignores failures", {
  skip: !existsSync("/dev/full"),
}, () => {
  const seen = shell('"$@" 2>&1 >/dev/full; echo "status $?"', 'writeOut("line"); writeError("not reached")');
  assert.equal(seen, "Error: cannot write to stdout: ENOSPC: no space left on device, write\nstatus 1\n");
  assert.equal(shell('"$@" 2>/dev/full; echo "status $?"', 'writeError("line"); writeOut("out ")'), "out status 0\n");
});
