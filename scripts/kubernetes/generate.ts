/** Writes the decoder's tables from the Go modules that tools/kubernetes/go.mod pins. Needs Go. */
import { writeFileSync } from "node:fs";
import { goModuleDirectory } from "../../test/real/programs.ts";
import { kubernetesTables } from "./tables.ts";

const modules = { api: goModuleDirectory("k8s.io/api"), apimachinery: goModuleDirectory("k8s.io/apimachinery") };
writeFileSync(new URL("../../src/kubernetes/generated/tables.ts", import.meta.url), kubernetesTables(modules));
