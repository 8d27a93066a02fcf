/**
 * Reads arguments and environment variables with their exact bytes. Node replaces bytes that are not UTF-8 with U+FFFD,
 * so such values are read again from /proc. This works only on Linux; elsewhere Node's values are used.
 */
import { readFileSync } from "node:fs";
import { rawText } from "../base/text/raw-text.ts";

const REPLACEMENT = "\ufffd";

/** Returns the arguments after the program name. Bytes that are not UTF-8 are represented as raw-text.ts describes. */
export function processArguments(): readonly string[] {
  return exactArguments(process.argv.slice(2), () => readProcFile("cmdline"));
}

/** Returns an environment variable. Bytes that are not UTF-8 are represented as raw-text.ts describes. */
export function environmentVariable(name: string): string | undefined {
  const value = process.env[name];
  if (value?.includes(REPLACEMENT) !== true) return value;
  const start = `${name}=`;
  return splitNulTerminated(readProcFile("environ"))
    .find((text) => text.startsWith(start))
    ?.slice(start.length);
}

function readProcFile(what: "cmdline" | "environ"): Uint8Array {
  try {
    return readFileSync(`/proc/self/${what}`);
  } catch {
    return new Uint8Array(0);
  }
}

/** Recovers the exact bytes of `args` from a command line of NUL-terminated words. Exported for tests. */
export function exactArguments(args: readonly string[], commandLine: () => Uint8Array): readonly string[] {
  if (!args.some((arg) => arg.includes(REPLACEMENT))) return args;
  const words = splitNulTerminated(commandLine());
  return words.length < args.length ? args : words.slice(words.length - args.length);
}

function splitNulTerminated(bytes: Uint8Array): string[] {
  const texts: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(0, at);
    if (end < 0) break;
    texts.push(rawText(bytes.subarray(at, end)));
    at = end + 1;
  }
  return texts;
}
