/** The releases of Kubernetes whose kinds the decoder knows. */
import { goModuleDirectory } from "../../test/real/programs.ts";

/**
 * Newest first. A release stays listed, because stored objects outlive the kinds and fields that a later one removes.
 */
const MODULES = ["tools/kubernetes", "tools/kubernetes-1.37", "tools/kubernetes-1.36", "tools/kubernetes-1.35"];

/** The folders of a release's two Go modules. */
export interface Release {
  readonly api: string;
  readonly apimachinery: string;
}

export function pinnedReleases(): Release[] {
  return MODULES.map((module) => ({
    api: goModuleDirectory("k8s.io/api", module),
    apimachinery: goModuleDirectory("k8s.io/apimachinery", module),
  }));
}
