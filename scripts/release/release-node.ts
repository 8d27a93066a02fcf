/** The Node.js that the executable embeds. test/real/programs.ts pins its version. */
import { otherNodes } from "../../test/real/programs.ts";

/** Undefined if it is not installed. */
export function releaseNode(): string | undefined {
  return otherNodes().find((path) => path.includes("/26/node_modules/"));
}
