/**
 * Formats the results of `snapshot status` and `hashkv` for --write-out: simple, json, fields or table
 * (etcdutl/printer*.go). `protobuf` is a valid format name, but neither command supports it.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { ExitCode } from "../cobra/program.ts";
import { renderTable } from "../print/table.ts";

/** One result value, with its label in the json, fields and table formats. */
interface ResultField {
  readonly json: string;
  readonly field: string;
  readonly heading: string;
  readonly value: number | string;
  /** The text for the simple and table formats, if it differs from `value`. */
  readonly short?: string;
}

export type OutputForm = "simple" | "json" | "fields" | "table" | "protobuf";
const FORMS: readonly string[] = ["simple", "json", "fields", "table", "protobuf"];

/** Validates the --write-out value. Throws ToolError for an unknown format. */
export function outputForm(text: string): OutputForm {
  if (!FORMS.includes(text)) throw new ToolError("unsupported output format", ExitCode.BadFeature);
  return text as OutputForm;
}

/** Throws ToolError if --write-out asks a command that prints only sentences for a format that programs parse. */
export function requireTextOutput(flags: FlagSet): void {
  if (!["simple", "table"].includes(flags.text("write-out")))
    throw new ToolError("unsupported output format: use simple", ExitCode.BadFeature);
}

/** Returns the text for stdout. Throws ToolError for the protobuf format. */
export function resultText(form: OutputForm, fields: readonly ResultField[]): string {
  const short = fields.map((field) => field.short ?? String(field.value));
  switch (form) {
    case "simple":
      return `${short.join(", ")}\n`;
    case "json":
      return `{${fields.map(({ json, value }) => `${JSON.stringify(json)}:${JSON.stringify(value)}`).join(",")}}\n`;
    case "fields":
      return fields.map(({ field, value }) => `"${field}" : ${value}\n`).join("");
    case "table":
      return renderTable(
        fields.map(({ heading }) => heading),
        [short],
      );
    case "protobuf":
      throw new ToolError("protobuf not supported as output format", ExitCode.BadFeature);
  }
}
