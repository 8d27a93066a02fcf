/**
 * The version of etcd-ts. It duplicates package.json, which a bundled server cannot read. `npm run release` sets both.
 */
export const RELEASE: string = "0.7.0";

/** The line that the `version` commands print after etcd's own lines. */
export const RELEASE_LINE: string = `etcd-ts: ${RELEASE}\n`;
