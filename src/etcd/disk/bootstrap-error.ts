/** The errors of a start that fails or is refused. */
import { ProblemError, remedyText, type Step } from "../../base/remedy/problem.ts";

/** The member cannot start. The message is a single line that says what is wrong and where. */
export class BootstrapError extends ProblemError {
  override readonly name = "BootstrapError";
}

/**
 * A refusal that etcd does not have. Its message includes the remedy, because a program that embeds the server may show
 * nothing else.
 */
export class StartRefusal extends BootstrapError {
  constructor(summary: string, remedy: readonly Step[]) {
    super(`${summary}. Next step: ${remedyText(remedy)}`, { problem: { summary, remedy } });
  }
}
