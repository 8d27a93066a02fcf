import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ProgramSpec } from "./command.ts";
import { Flag, FlagSet } from "./flag-set.ts";
import { CommandExit, runProgram } from "./program.ts";

function flagSet(): FlagSet {
  return new FlagSet([
    new Flag({ name: "all", shorthand: "a", kind: "bool", default: "false", usage: "" }),
    new Flag({ name: "number", shorthand: "n", kind: "int64", default: "7", usage: "" }),
    new Flag({ name: "list", kind: "stringSlice", default: "[x,y]", usage: "" }),
    new Flag({ name: "wait", kind: "duration", default: "2s", usage: "" }),
  ]);
}

describe("FlagSet.parse()", () => {
  it("accepts flags between arguments, combined shorthands and every value syntax", () => {
    const flags = flagSet();
    const parsed = flags.parse(["w1", "-an5", "--wait=1m", "w2", "--", "--all=false"]);
    assert.deepEqual(parsed, { ok: true, args: ["w1", "w2", "--all=false"] });
    assert.equal(flags.bool("all"), true);
    assert.equal(flags.number("number"), 5);
    assert.equal(flags.durationMs("wait"), 60_000);
  });

  it("replaces a list's default with the first value and appends later values", () => {
    const flags = flagSet();
    assert.deepEqual(flags.list("list"), ["x", "y"]);
    flags.parse(["--list=a,b", '--list="c,d",e']);
    assert.deepEqual(flags.list("list"), ["a", "b", "c,d", "e"]);
  });

  it("parses every line of a list value, without its line ending", () => {
    for (const text of ["a\nb", "a\r\n\r\nb\r\n", "\n\r\na,b", '"a","b"\r']) {
      const flags = flagSet();
      flags.parse([`--list=${text}`]);
      assert.deepEqual(flags.list("list"), ["a", "b"]);
    }
  });

  it("reports errors with pflag's messages", () => {
    const refusals: [string[], string][] = [
      [["--nope"], "unknown flag: --nope"],
      [["-an"], "flag needs an argument: 'n' in -n"],
      [["-z"], "unknown shorthand flag: 'z' in -z"],
      [["--number"], "flag needs an argument: --number"],
      [["--=x"], "bad flag syntax: --=x"],
      [
        ["--number=1x"],
        'invalid argument "1x" for "-n, --number" flag: strconv.ParseInt: parsing "1x": invalid syntax',
      ],
      [["--wait=5"], 'invalid argument "5" for "--wait" flag: time: missing unit in duration "5"'],
    ];
    for (const [args, reason] of refusals) assert.deepEqual(flagSet().parse(args), { ok: false, reason });
  });
});

describe("runProgram()", () => {
  const ran: string[] = [];
  const program: ProgramSpec = {
    use: "prog",
    short: "A program.",
    prefixMatching: true,
    persistentFlags: [{ name: "where", kind: "string", default: "", usage: "somewhere" }],
    commands: [
      {
        use: "lease <sub>",
        short: "Leases",
        commands: [
          {
            use: "grant <ttl>",
            args: { max: 1 },
            short: "Grants",
            run: ({ args, flags }) => void ran.push(`grant ${args.join(" ")} at ${flags.text("where")}`),
          },
        ],
      },
      {
        use: "mend",
        short: "Mends",
        flags: [
          { name: "dir", kind: "string", default: "", usage: "", required: true, isDirectory: true },
          { name: "form", shorthand: "f", kind: "string", default: "", usage: "", choices: ["json", "table"] },
        ],
        run: () => undefined,
      },
      { use: "lock <name>", short: "Locks", run: () => Promise.reject(new CommandExit(9, "no")) },
    ],
  };
  const run = async (...args: string[]): Promise<{ code: number; out: string; err: string }> => {
    let out = "";
    let err = "";
    const code = await runProgram(program, args, {
      stdout: (text) => void (out += text),
      stderr: (text) => void (err += text),
    });
    return { code, out, err };
  };

  it("finds a command by unique prefixes, skipping flags and their values", async () => {
    ran.length = 0;
    assert.equal((await run("--where", "lock", "lea", "gr", "60")).code, 0);
    assert.deepEqual(ran, ["grant 60 at lock"]);
  });

  it("refuses more arguments than a command declares, without running it or quoting them", async () => {
    ran.length = 0;
    const { code, err } = await run("lease", "grant", "60", "secret");
    assert.deepEqual([code, ran], [128, []]);
    assert.match(err, /^Error: wrong number of arguments: prog lease grant takes at most 1, but got 2\nHint: /);
    assert.doesNotMatch(err, /secret/);
    assert.match((await run("mend", "--dir=d", "x")).err, /prog mend takes none, but got 1/);
  });

  it("fails for -h among arguments, where it may not be meant as the flag, and for an unknown help topic", async () => {
    ran.length = 0;
    const codes = [];
    for (const line of ["lease grant 60 -h", "help nope", "lease grant 60 --help", "lease grant -h"])
      codes.push((await run(...line.split(" "))).code);
    assert.deepEqual([codes, ran], [[1, 1, 0, 0], []]);
  });

  it("suggests names for an ambiguous or misspelled command", async () => {
    const { code, err } = await run("l");
    assert.equal(code, 1);
    assert.equal(
      err,
      'Error: unknown command "l" for "prog"\n\nDid you mean this?\n\tlease\n\tlock\n\nRun \'prog --help\' for usage.\n',
    );
  });

  it("exits with the code and reason that a command throws", async () => {
    assert.deepEqual(await run("lock"), { code: 9, out: "", err: "Error: no\n" });
  });

  it("shows help for a command without run(), and usage after an invalid flag", async () => {
    assert.match(
      (await run("lease")).out,
      /^Leases\n\nUsage:\n {2}prog lease \[command\]\n\nAvailable Commands:\n {2}grant {7}Grants\n/,
    );
    const refused = await run("lease", "grant", "--nope");
    assert.match(refused.err, /^Error: unknown flag: --nope\nUsage:\n {2}prog lease grant <ttl> \[flags\]\n/);
  });

  it("treats the word after --help as its value while looking for the command", async () => {
    assert.match((await run("lease", "-h", "grant")).out, /^Leases\n/);
    assert.match((await run("--help", "lease", "grant")).err, /^Error: unknown command "grant" for "prog"/);
  });

  it("measures edit distance in bytes, and quotes an unknown help topic as Go does", async () => {
    assert.doesNotMatch((await run("lea😀")).err, /Did you mean/);
    assert.match((await run("help", "a`b", "c")).err, /^Unknown help topic \["a`b" `c`\]\n/);
  });

  it("completes according to the flags and arguments already typed", async () => {
    const cases: [line: string, out: string][] = [
      ["--where=there __completeNoDesc le", "lease :4"],
      ["__completeNoDesc mend ", "--dir :0"],
      ["__completeNoDesc mend --dir ", ":16"],
      ["__completeNoDesc mend --dir=x -f json --", "--where --help :4"],
      ["__completeNoDesc mend -f=j", "json :0"],
      ["__completeNoDesc lease nope ", ":0"],
      ["__completeNoDesc lease -h ", ":4"],
      ["__completeNoDesc lock -- -", ":0"],
      ["__completeNoDesc --nope ", ":0"],
      ["__completeNoDesc --nope=", ":0"],
    ];
    for (const [line, out] of cases)
      assert.equal((await run(...line.split(" "))).out, `${out.replaceAll(" ", "\n")}\n`, line);
  });

  it("completes names for shells", async () => {
    assert.equal((await run("__complete", "le")).out, "lease\tLeases\n:4\n");
    assert.equal((await run("__completeNoDesc", "lease", "")).out, "grant\n:4\n");
  });
});
