/** The Node.js that the executable embeds. test/real/programs.ts pins its version, and this file its contents. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Packages, PROGRAMS } from "../../test/real/programs.ts";

export const RELEASE_NODE_VERSION: string = (PROGRAMS["node-26"] as Packages).packages[0]!.split("@")[1]!;

/** The SHA-256 of `bin/node`, by `process.arch`. check-node.ts explains how to update them. */
export const NODE_SHA256: Readonly<Record<string, string>> = {
  x64: "6ed25b3b5f44fc7cc4802bd4e71535b0a55a0b693f4d60c7f134b0ee06042a33",
  arm64: "62ef2e996f2243b00e542354359321a1fad6325906847ae49f6df1db3c2b5f5b",
};

export function sha256Of(path: string): string {
  return createHash("sha256").update(readFileSync(path)).digest("hex");
}

/** Throws unless the file `node` is the pinned Node.js for that processor. */
export function verifyNode({ arch, node }: Record<"arch" | "node", string>): void {
  const digest = sha256Of(node);
  if (digest === NODE_SHA256[arch]) return;
  throw new Error(
    `${node} has the SHA-256 ${digest}, but scripts/release/release-node.ts pins ${NODE_SHA256[arch] ?? "none"} ` +
      `for Node.js ${RELEASE_NODE_VERSION} on ${arch}. If you raised the version, see ` +
      `"Updating Node.js" in docs/internals/executable.md. Otherwise do not use this file.`,
  );
}
