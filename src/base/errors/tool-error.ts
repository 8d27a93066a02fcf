/** The error by which a command fails with a message, an exit status and a hint. */
import { remedyLines, type Step } from "../remedy/problem.ts";
import { ExitCode } from "./exit-code.ts";

/** Makes the program print `Error: <message>` and exit with `status`. */
export class ToolError extends Error {
  override readonly name = "ToolError";
  readonly status: ExitCode;
  /** Advice on what to do next, printed after the message. */
  hint: string | undefined;

  constructor(message: string, status: ExitCode = ExitCode.Error, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.status = status;
  }

  withHint(hint: string): this {
    this.hint = hint;
    return this;
  }

  withRemedy(remedy: readonly Step[]): this {
    return this.withHint(remedyLines(remedy, "  ").join("\n").trimStart());
  }
}
