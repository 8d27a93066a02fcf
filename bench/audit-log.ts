/**
 * The rate of puts with the audit log, as a ratio of the rate without it. Two servers take turns under etcd's
 * `benchmark`.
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
import { cpuSeconds } from "./figures.ts";
import { killAll, type Server, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    puts: { type: "string", default: "100000" },
    rounds: { type: "string", default: "5" },
    clients: { type: "string", default: "300" },
  },
});
const PORT = 23_880;

async function measure(server: Server): Promise<{ rate: number; cpuUs: number }> {
  const before = cpuSeconds(server);
  const { stdout } = await promisify(execFile)(reference("benchmark")!, [
    ...["put", `--endpoints=127.0.0.1:${server.port}`, `--total=${options.puts}`, `--clients=${options.clients}`],
    ...["--conns=10", "--key-size=8", "--val-size=256", "--key-space-size=100000"],
  ]);
  if (stdout.includes("Error distribution")) throw new Error(stdout);
  const rate = Math.round(Number(/Requests\/sec:\s*([\d.]+)/.exec(stdout)![1]));
  return { rate, cpuUs: Math.round(((cpuSeconds(server) - before) * 1e6) / Number(options.puts)) };
}

try {
  const program = [process.execPath, SERVER_PROGRAM];
  const plain = await start("plain", program, PORT);
  const audited = await start("audited", [...program, `--audit-log-path=${join(work, "audit.log")}`], PORT + 2);
  const rows: { off: number; on: number; ratio: number; offCpuUs: number; onCpuUs: number }[] = [];
  // Round 0 warms up both servers.
  for (let round = 0; round <= Number(options.rounds); round++) {
    const [off, on] = [await measure(plain), await measure(audited)];
    const ratio = Number((on.rate / off.rate).toFixed(3));
    if (round > 0) rows.push({ off: off.rate, on: on.rate, ratio, offCpuUs: off.cpuUs, onCpuUs: on.cpuUs });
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
