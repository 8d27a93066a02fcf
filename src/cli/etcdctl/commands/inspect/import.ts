/** `etcdctl import`: compares a file of keys with the cluster, and writes the differences with --yes. */
import { createReadStream } from "node:fs";
import { requireWritable } from "../../../../apps/inspect/rewind/apply.ts";
import { applyImport, LEASE_POLICIES, planImport } from "../../../../apps/inspect/rewind/import.ts";
import { ImportFile } from "../../../../apps/inspect/transfer/import-file.ts";
import { withClosing } from "../../../../base/io/closing.ts";
import { readErrorText } from "../../../../base/io/node/file-error.ts";
import { systemPath } from "../../../../base/io/node/system-path.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { outputFormat, revisionFlag, rootsFlag } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { PlanPrinter } from "./write-plan.ts";

export async function runImport(invocation: Invocation): Promise<void> {
  const { flags, args } = invocation;
  const format = outputFormat(invocation);
  const leases = LEASE_POLICIES.find((each) => each === flags.text("leases"));
  if (leases === undefined) throw badArgs(`--leases must be one of: ${LEASE_POLICIES.join(" | ")}`);
  const [fromPrefix, toPrefix] = ["from-prefix", "to-prefix"].map((name) =>
    flags.changed(name) ? rawBytes(flags.text(name)) : undefined,
  );
  if (fromPrefix !== undefined && toPrefix === undefined) throw badArgs("--from-prefix needs --to-prefix");
  const unchangedSince = revisionFlag(flags, "unchanged-since");
  await Inspection.run(invocation, async (inspection) => {
    const { onProgress } = inspection;
    const file = await ImportFile.read(fileChunks(args[0]!), { fromPrefix, toPrefix, onProgress });
    await withClosing(file, async () => {
      const cluster = await inspection.cluster();
      const printer = new PlanPrinter(inspection, flags, format);
      const plan = await planImport(cluster, file, {
        roots: rootsFlag(flags),
        isRestarted: flags.bool("controllers-restarted"),
        leases,
        unchangedSince,
        onProgress,
        visit: (item) => printer.item(item),
      });
      printer.summary(plan);
      requireWritable(
        { refused: plan.counts.refuse, pauses: plan.pauses },
        { skipRefused: flags.bool("skip-refused") },
      );
      await printer.conclude(plan, (options) => applyImport(cluster.client, plan, { ...options, onProgress }));
    });
  });
}

async function* fileChunks(path: string): AsyncIterable<Uint8Array> {
  try {
    yield* path === "-" ? process.stdin : createReadStream(systemPath(path));
  } catch (error) {
    throw new CommandExit(ExitCode.Error, terminalText(readErrorText(path, error)));
  }
}
