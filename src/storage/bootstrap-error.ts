/** The member cannot start. The message is one clear line: what, where. */
export class BootstrapError extends Error {
  override readonly name = "BootstrapError";
}
