/** Every place that states the product's version. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const NUMBER = "(?:0|[1-9]\\d*)";
const IDENTIFIER = `(?:${NUMBER}|\\d*[A-Za-z-][\\dA-Za-z-]*)`;
/** Semantic Versioning without build metadata, which an image's tag cannot hold. */
const VERSION = `${NUMBER}\\.${NUMBER}\\.${NUMBER}(?:-${IDENTIFIER}(?:\\.${IDENTIFIER})*)?`;

/** A file, and patterns for the text before and after the version. */
const PLACES: readonly (readonly [file: string, before: string, after: string])[] = [
  ["package.json", '^  "version": "', '"'],
  ["package-lock.json", '"name": "etcd-ts",\\s+"version": "', '"'],
  ["src/base/release.ts", 'RELEASE: string = "', '"'],
  ["contrib/helm/etcd-ts/Chart.yaml", "^version: ", "$"],
  ["contrib/helm/etcd-ts/Chart.yaml", "^appVersion: ", "$"],
  ["README.md", "/etcd-ts-", "\\.tgz"],
  ["docs/guide/helm.md", "REGISTRY/etcd-ts:", "(?![\\w.-])"],
];

export const VERSIONED_FILES: readonly string[] = [...new Set(PLACES.map(([file]) => file))];

export function isVersion(text: string): boolean {
  return new RegExp(`^${VERSION}$`).test(text);
}

/**
 * The text of one of VERSIONED_FILES with the version replaced. Throws if one of the file's patterns does not match.
 */
function withVersion(root: string, { file, version }: Record<"file" | "version", string>): string {
  let text = readFileSync(join(root, file), "utf8");
  for (const [, before, after] of PLACES.filter(([each]) => each === file)) {
    const pattern = new RegExp(`(?<=${before})${VERSION}(?=${after})`, "gm");
    if (text.search(pattern) < 0)
      throw new Error(`${file} has no version after /${before}/. Update PLACES in scripts/release/version.ts`);
    text = text.replace(pattern, version);
  }
  return text;
}

/** The files below `root` that state another version. */
export function filesWithOtherVersion(root: string, version: string): string[] {
  return VERSIONED_FILES.filter(
    (file) => withVersion(root, { file, version }) !== readFileSync(join(root, file), "utf8"),
  );
}

/** Returns the files that changed. Changes none if any pattern does not match. */
export function setVersion(root: string, version: string): string[] {
  const files = filesWithOtherVersion(root, version);
  for (const file of files) writeFileSync(join(root, file), withVersion(root, { file, version }));
  return files;
}
