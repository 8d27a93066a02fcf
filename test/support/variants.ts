/** Slow variants of a check that CI runs in another form. They exist only with ETCD_TS_NIGHTLY=1. */

/** The variants in the nightly run, and none otherwise. */
export function nightly<const T>(...variants: readonly T[]): readonly T[] {
  return process.env["ETCD_TS_NIGHTLY"] === "1" ? variants : [];
}
