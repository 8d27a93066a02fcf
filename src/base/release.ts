/** The release of etcd-ts, as in package.json, which a bundled server cannot read. `npm run release` sets both. */
export const RELEASE: string = "0.4.0";

/** Follows etcd's own lines in the output of `version`. */
export const RELEASE_LINE: string = `etcd-ts: ${RELEASE}\n`;
