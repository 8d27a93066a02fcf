/** The error that a simulation's checkers throw or report when the server breaks a guarantee. */
export class Violation extends Error {
  override readonly name = "Violation";
}

/**
 * Collects violations from callbacks in which an exception would be caught elsewhere. Only the first one is reported.
 */
export class Findings {
  first: Violation | undefined = undefined;

  report(text: string): void {
    this.first ??= new Violation(text);
  }

  check(condition: boolean, text: () => string): void {
    if (!condition) this.report(text());
  }

  /** Throws the first finding. */
  raise(): void {
    if (this.first !== undefined) throw this.first;
  }
}
