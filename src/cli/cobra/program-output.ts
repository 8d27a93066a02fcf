/** The stdout and stderr of a program. */
export interface ProgramOutput {
  stdout(text: string): void;
  stderr(text: string): void;
}
