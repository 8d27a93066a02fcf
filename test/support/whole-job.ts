/** Runs a sliced job to completion in one call. `between` is called after each slice but the last. */
export function wholeJob<T>(job: Generator<void, T, void>, between: () => void = () => undefined): T {
  for (;;) {
    const slice = job.next();
    if (slice.done === true) return slice.value;
    between();
  }
}
