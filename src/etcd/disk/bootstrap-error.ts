/** The member cannot start. The message is a single line that says what is wrong and where. */
export class BootstrapError extends Error {
  override readonly name = "BootstrapError";
}
