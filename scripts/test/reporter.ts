/** The reporter inside each test process: TAP, followed by the CPU time that the process has used. */
import { type TestEvent, tap } from "node:test/reporters";

export default async function* report(events: AsyncGenerator<TestEvent, void>): AsyncGenerator<string> {
  yield* tap(events);
  const { user, system } = process.cpuUsage();
  yield `# cpu_ms ${Math.round((user + system) / 1000)}\n`;
}
