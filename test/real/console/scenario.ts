/** What each browser scenario gets. Everything that it opens is closed when its test ends. */
import type { ConsoleProcess } from "../../support/console-process.ts";
import type { ConsolePage } from "./browser.ts";

export interface Scenario {
  readonly folder: string;
  /** The path of an installed program. */
  readonly bin: (program: string) => string;
  /** Runs an installed program that prints a console's address, and opens that. */
  readonly open: (program: string, args: readonly string[]) => Promise<{ ui: ConsolePage; running: ConsoleProcess }>;
  readonly defer: (close: () => Promise<unknown>) => void;
}
