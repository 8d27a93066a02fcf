/** The generated pages, by their path in the repository. */
import { commandsPage } from "./commands-page.ts";
import { flagsPage } from "./flags-page.ts";
import { metricsPage } from "./metrics-page.ts";

export const REFERENCE_PAGES: Readonly<Record<string, () => string | Promise<string>>> = {
  "docs/reference/flags.md": flagsPage,
  "docs/reference/commands.md": commandsPage,
  "docs/reference/metrics.md": metricsPage,
};
