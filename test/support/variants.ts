/** Slow variants of a check that the gate runs in another form. `npm run test:extended` sets their variable. */

export const IS_EXTENDED: boolean = process.env["ETCD_TS_EXTENDED"] === "1";

/** The variants in the extended run, and none otherwise. */
export function extended<const T>(...variants: readonly T[]): readonly T[] {
  return IS_EXTENDED ? variants : [];
}
