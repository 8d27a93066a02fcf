/** `etcdctl doctor` as data for the command-line parser. */
import type { Extension } from "../../../cobra/extension.ts";

export const DOCTOR: Extension = {
  commands: [
    {
      use: "doctor",
      short: "Checks the whole cluster and suggests a fix for each problem",
      long: `Checks all members of the cluster that --endpoints belong to, and changes nothing.
Works with stock etcd and without a quorum. --write-out=json prints the report for scripts.

Exit codes: 0 no problem found, 4 warnings only, 5 a critical problem.
`,
      flags: [
        {
          name: "backup-url",
          kind: "string",
          default: "",
          usage: "Check the age of this backup archive, as written by 'etcdctl backup run'",
        },
        {
          name: "backup-max-age",
          kind: "longDuration",
          default: "2h",
          usage: "Greatest acceptable age of --backup-url",
        },
        {
          name: "migration",
          kind: "bool",
          default: "false",
          usage: "Also report what stands in the way of switching this cluster to etcd-ts, and the next steps",
        },
        {
          name: "skip-hashes",
          kind: "bool",
          default: "false",
          usage: "Do not compare key hashes, for which each member reads its whole database",
        },
      ],
      formats: () => ["simple", "table", "json"],
      run: async (invocation) => (await import("./doctor.ts")).runDoctor(invocation),
    },
  ],
};
