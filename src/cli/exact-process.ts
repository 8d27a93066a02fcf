/**
 * Arguments and environment as the program got them. Node replaces what is not UTF-8 in its own; elsewhere than on
 * Linux there is nothing better.
 */
import { readFileSync } from "node:fs";
import { rawText } from "../base/text/raw-text.ts";

const REPLACEMENT = "\ufffd";

/** The arguments behind the program's name, bytes that are not UTF-8 as base/text/raw-text.ts says. */
export function processArguments(): readonly string[] {
  return exactArguments(process.argv.slice(2), () => given("cmdline"));
}

/** A variable of the environment, likewise. */
export function environmentVariable(name: string): string | undefined {
  const value = process.env[name];
  if (value?.includes(REPLACEMENT) !== true) return value;
  const start = `${name}=`;
  return textsUpToZeros(given("environ"))
    .find((text) => text.startsWith(start))
    ?.slice(start.length);
}

function given(what: "cmdline" | "environ"): Uint8Array {
  try {
    return readFileSync(`/proc/self/${what}`);
  } catch {
    return new Uint8Array(0);
  }
}

/** The arguments with raw bytes kept, out of a command line whose words end with zeros. Exported for tests. */
export function exactArguments(args: readonly string[], commandLine: () => Uint8Array): readonly string[] {
  if (!args.some((arg) => arg.includes(REPLACEMENT))) return args;
  const words = textsUpToZeros(commandLine());
  return words.length < args.length ? args : words.slice(words.length - args.length);
}

function textsUpToZeros(bytes: Uint8Array): string[] {
  const texts: string[] = [];
  for (let at = 0; at < bytes.length; ) {
    const end = bytes.indexOf(0, at);
    if (end < 0) break;
    texts.push(rawText(bytes.subarray(at, end)));
    at = end + 1;
  }
  return texts;
}
