/** The Node.js that the executable embeds. test/real/programs.ts pins its version. */
import { otherNodes, type Packages, PROGRAMS } from "../../test/real/programs.ts";

export const RELEASE_NODE_VERSION: string = (PROGRAMS["node-26"] as Packages).packages[0]!.split("@")[1]!;

/** Undefined if it is not installed. */
export function releaseNode(): string | undefined {
  return otherNodes().find((path) => path.includes("/26/node_modules/"));
}
