/** Writes the decoder's tables from the Go modules that tools/kubernetes and its predecessors pin. Needs Go. */
import { writeFileSync } from "node:fs";
import { pinnedReleases } from "./releases.ts";
import { kubernetesTables } from "./tables.ts";

writeFileSync(
  new URL("../../src/apps/kubernetes/generated/tables.ts", import.meta.url),
  kubernetesTables(pinnedReleases()),
);
