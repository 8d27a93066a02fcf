/** Creates the printer for a --write-out format. */
import { unreachable } from "../../base/assert.ts";
import { writeOut } from "./output.ts";
import type { Printer } from "./printer.ts";
import { SimplePrinter } from "./simple-printer.ts";

const FORMATS = ["simple", "fields", "json", "protobuf", "table"] as const;

/**
 * Returns undefined for an unknown format. All printers but the default one are imported lazily, because they load the
 * codecs of all messages.
 */
export async function createPrinter(format: string, isHex: boolean): Promise<Printer | undefined> {
  const known = FORMATS.find((name) => name === format);
  if (known === undefined) return undefined;
  switch (known) {
    case "simple":
      return new SimplePrinter(writeOut, isHex);
    case "fields":
      return new (await import("./fields-printer.ts")).FieldsPrinter(writeOut, isHex);
    case "json":
      return new (await import("./json-printer.ts")).JsonPrinter(writeOut, isHex);
    case "protobuf":
      return new (await import("./protobuf-printer.ts")).ProtobufPrinter(writeOut);
    case "table":
      return new (await import("./table-printer.ts")).TablePrinter(writeOut);
    default:
      return unreachable(known);
  }
}
