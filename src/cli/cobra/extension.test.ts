import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdPart } from "../../../test/support/etcd-part.ts";
import { etcdutl } from "../../../test/support/etcdutl.ts";
import { ETCDCTL } from "../etcdctl/etcdctl-program.ts";
import { ETCDCTL_EXTENSIONS } from "../etcdctl/extensions.ts";
import { RELATED_TO_ETCDCTL, RELATED_TO_ETCDUTL } from "../related-commands.ts";
import { Command, type ProgramSpec } from "./command.ts";
import { withExtensions } from "./extension.ts";
import { runProgram, validInvocation } from "./program.ts";

const FULL = withExtensions({ ...ETCDCTL, ...RELATED_TO_ETCDCTL }, ETCDCTL_EXTENSIONS);
const full = new Command(FULL, FULL, undefined);

async function run(
  program: ProgramSpec,
  args: readonly string[],
): Promise<{ code: number; stdout: string; stderr: string }> {
  let [stdout, stderr] = ["", ""];
  const code = await runProgram(program, args, {
    stdout: (text) => void (stdout += text),
    stderr: (text) => void (stderr += text),
  });
  return { code, stdout, stderr };
}

function runLine(line: string): ReturnType<typeof run> {
  const [program, ...args] = line.split(" ");
  return program === "etcdutl" ? etcdutl(...args) : run(FULL, args);
}

test("extensions change neither the abbreviations nor the help lines of etcd's commands", async () => {
  const core = new Command(ETCDCTL, ETCDCTL, undefined);
  const visit = async (command: Command, path: readonly string[]): Promise<void> => {
    const help = [...path, "--help"];
    assert.equal(etcdPart((await run(FULL, help)).stdout), (await run(ETCDCTL, help)).stdout);
    for (const child of command.commands) {
      for (let length = 1; length <= child.name.length; length++) {
        const args = [...path, child.name.slice(0, length)];
        if (core.find(args).command === child) assert.equal(full.find(args).command.path, child.path);
      }
      await visit(child, [...path, child.name]);
    }
  };
  await visit(core, []);
});

test("an extension runs instead of a command only when its flag is given", async () => {
  const ran: number[] = [];
  const core: ProgramSpec = { use: "p", short: "", commands: [{ use: "get", short: "", run: () => void ran.push(0) }] };
  const flags = [{ name: "max", kind: "size", default: "0", usage: "limit" }] as const;
  const program = withExtensions(core, [
    { under: "get", flags, run: (call) => void ran.push(call.flags.number("max")) },
  ]);
  await run(program, ["get"]);
  await run(program, ["get", "--max=2Ki"]);
  assert.deepEqual(ran, [0, 2048]);
  assert.match((await run(program, ["get", "-h"])).stdout, /\netcd-ts flags:\n +--max size +limit\n/);
  assert.equal(validInvocation(core, ["get", "--max=2Ki"]), undefined);
  assert.equal(validInvocation(core, ["get"])?.command.name, "get");
});

for (const [line, suggestion] of Object.entries({
  "etcdutl snapshot save b.db --endpoints=a:1": "`etcdctl snapshot save`",
  "etcdutl member list": "`etcdctl member`",
  "etcdutl restore b.db": "`etcdutl snapshot restore`",
  "etcdutl snapshot restore b.db --datadir x": "`--data-dir`",
  "etcdutl snapshot status b.db --cacert x": "needs no --cacert",
  "etcdctl migrate": "`etcdutl migrate`",
  "etcdctl snapshot retsore b.db --data-dir x": "`etcdctl snapshot restore`",
  "etcdctl endpoint healthy": "`etcdctl endpoint health`",
  "etcdctl member delete 1": "`etcdctl member remove`",
  "etcdctl alarm clear": "`etcdctl alarm disarm`",
  "etcdctl auth zzzzzz": "disable, enable, status",
  "etcdctl cluster-health": "`etcdctl endpoint health`",
  "etcdctl rm a": "`etcdctl del`",
  "etcdctl get a --prefx": "`--prefix`",
  "etcdctl get a -prefix": "`--prefix`",
  "etcdctl get a --only-keys": "`--keys-only`",
  "etcdctl --endpoint a:1 get a": "`--endpoints`",
  "etcdctl get a --cert-file x": "`--cert`",
  "etcdctl get a -o json": "`--write-out`",
  "etcdctl defrag --data-dir x": "`etcdutl defrag",
}))
  test(`${line} fails and suggests ${suggestion}`, async () => {
    const { code, stdout, stderr } = await runLine(line);
    assert.deepEqual([code, stdout], [1, ""]);
    assert.ok(/^Hint: .*/m.exec(stderr)?.[0].includes(suggestion), stderr);
  });

test("--help succeeds, including for every command that one program suggests from the other", async () => {
  const related = [...RELATED_TO_ETCDCTL.relatedCommands, ...RELATED_TO_ETCDUTL.relatedCommands];
  for (const line of ["etcdctl member", "etcdctl member help", ...related.map((path) => `${path} --help`)])
    assert.equal((await runLine(line)).code, 0, line);
});
