/** The benchmarks that the report runs, and their arguments. If time runs out, the last ones are left out. */

export interface Section {
  readonly name: string;
  /** A path under bench/. */
  readonly file: string;
  readonly args: readonly string[];
  /** Appended in a smoke run. The last value of an option counts. */
  readonly smokeArgs: readonly string[];
  /** The duration on two idle cores. */
  readonly expectedSeconds: number;
  /** For a benchmark that also exits with 1 when it misses a target of its own. */
  readonly ignoresExitCode?: boolean;
}

const words = (text: string): string[] => text.split(" ");

function rented(machine: string, expectedSeconds: number): Section {
  return {
    name: `rented-${machine}`,
    file: "rented-machines.ts",
    args: words(`--machines ${machine} --seconds 5 --keys 20000`),
    smokeArgs: words("--seconds 1 --keys 400"),
    expectedSeconds,
  };
}

export const SECTIONS: readonly Section[] = [
  {
    name: "kubernetes",
    file: "kubeload/main.ts",
    // "node" is the first in the PATH, which the report makes Node 26.
    args: words("--node node --pods 30000 --seconds 7 --idle-seconds 10 --rounds 3 --skip-cold"),
    smokeArgs: words("--pods 600 --seconds 2 --idle-seconds 1 --rounds 1"),
    expectedSeconds: 260,
  },
  rented("iops", 35),
  rented("cpu", 65),
  rented("distance", 40),
  {
    name: "one-member",
    file: "compare.mjs",
    args: ["--only", "^(put|linearizable get), (1|100) clients?$|^list|^watch,", ...words("--rounds 3")],
    smokeArgs: words("--scale 0.01 --rounds 2"),
    expectedSeconds: 60,
  },
  {
    name: "three-members",
    file: "compare.mjs",
    args: ["--only", "^(put|linearizable get), (1|100) clients?$", ...words("--members 3 --scale 0.5 --rounds 3")],
    smokeArgs: words("--scale 0.01 --rounds 1"),
    expectedSeconds: 60,
  },
  {
    name: "restart",
    file: "many-keys.ts",
    args: words("--keys 1000000 --seconds 3 --bulk-keys 0"),
    smokeArgs: words("--keys 2000 --seconds 1"),
    expectedSeconds: 60,
  },
  {
    name: "large-operations",
    file: "stalls.ts",
    args: ["--only", "^nothing|and values$|^HashKV$|^snapshot|compact|^defragment|^delete", ...words("--keys 1000000")],
    smokeArgs: words("--keys 2000"),
    expectedSeconds: 60,
  },
  {
    name: "backup",
    file: "continuous-backup.ts",
    args: words("--puts 10000 --rounds 3"),
    smokeArgs: words("--puts 200 --rounds 1"),
    expectedSeconds: 35,
  },
  { name: "index", file: "key-index.ts", args: ["300000"], smokeArgs: [], expectedSeconds: 10 },
  {
    name: "etcdctl",
    file: "tools.ts",
    args: words("--megabytes 1 --rounds 1"),
    smokeArgs: [],
    expectedSeconds: 5,
    ignoresExitCode: true,
  },
  {
    name: "follower",
    file: "follow.ts",
    // The follower rewrites its first copy to add checksums, which must end before the lag is measured.
    args: words("--only load --pods 10000 --seconds 8 --start-seconds 35"),
    smokeArgs: words("--pods 300 --seconds 2"),
    expectedSeconds: 85,
  },
  {
    name: "sick-member",
    file: "sick-member/main.ts",
    args: [],
    smokeArgs: words("--seconds 0.2 --warm-up-seconds 0"),
    expectedSeconds: 660,
    ignoresExitCode: true,
  },
];

/** The command that runs the section's benchmark by itself. */
export function commandOf({ file, args }: Section): string {
  const quoted = args.map((arg) => (/^[\w.-]+$/.test(arg) ? arg : `'${arg}'`));
  return ["npm run bench --", file.split(/[/.]/)[0], ...quoted].join(" ");
}
