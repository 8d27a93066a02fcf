/**
 * The rate of puts with the audit log, as a ratio of the rate without it. Two servers take turns under etcd's `benchmark`.
 *
 *   npm run bench -- audit-log [--puts 100000] [--rounds 5] [--clients 300]
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { reference } from "../test/real/reference.ts";
import { metric } from "../test/support/http-client.ts";
import { SERVER_PROGRAM } from "../test/support/server-program.ts";
import { killAll, type Server, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    puts: { type: "string", default: "100000" },
    rounds: { type: "string", default: "5" },
    clients: { type: "string", default: "300" },
  },
});
const PORT = 23_880;

async function putsPerSecond({ port }: Server): Promise<number> {
  const { stdout } = await promisify(execFile)(reference("benchmark")!, [
    ...["put", `--endpoints=127.0.0.1:${port}`, `--total=${options.puts}`, `--clients=${options.clients}`],
    ...["--conns=10", "--key-size=8", "--val-size=256", "--key-space-size=100000"],
  ]);
  if (stdout.includes("Error distribution")) throw new Error(stdout);
  return Math.round(Number(/Requests\/sec:\s*([\d.]+)/.exec(stdout)![1]));
}

try {
  const program = [process.execPath, SERVER_PROGRAM];
  const plain = await start("plain", program, PORT);
  const audited = await start("audited", [...program, `--audit-log-path=${join(work, "audit.log")}`], PORT + 2);
  const rows: { off: number; on: number; ratio: number }[] = [];
  // Round 0 warms both up.
  for (let round = 0; round <= Number(options.rounds); round++) {
    const [off, on] = [await putsPerSecond(plain), await putsPerSecond(audited)];
    if (round > 0) rows.push({ off, on, ratio: Number((on / off).toFixed(3)) });
  }
  console.table(rows);
  const ratios = rows.map(({ ratio }) => ratio).sort((a, b) => a - b);
  const server = { clientUrl: `http://127.0.0.1:${audited.port}` };
  console.log({
    medianRatio: ratios[ratios.length >> 1],
    lines: await metric(server, "etcd_ts_audit_lines_total"),
    dropped: await metric(server, "etcd_ts_audit_dropped_lines_total"),
  });
} finally {
  await killAll();
  rmSync(work, { recursive: true });
}
