/** Reads the file that `--encryption-provider-config` names, and makes its keys those of this process. */
import { readFile } from "node:fs/promises";
import type { Document } from "../../../../apps/kubernetes/document.ts";
import { keyringOf } from "../../../../apps/kubernetes/encryption-config.ts";
import { useKeyring } from "../../../../apps/kubernetes/stored-value.ts";
import { ToolError } from "../../../../base/errors/tool-error.ts";
import { readErrorText } from "../../../../base/io/node/file-error.ts";
import { systemPath } from "../../../../base/io/node/system-path.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { readYaml, yamlText } from "../../../config/yaml-document.ts";
import { keepOutputPrivate } from "../../../print/output.ts";
import { badArgs } from "../../connection/session.ts";

const FLAG = "encryption-provider-config";

/** For `get` and `watch`, which would otherwise ignore the file and print ciphertext. */
export function checkDecodesWithKeys(flags: FlagSet): void {
  if (flags.changed(FLAG) && !flags.bool("decode")) throw badArgs(`--${FLAG} needs --decode`);
}

export async function loadEncryptionKeys(flags: FlagSet): Promise<void> {
  if (!flags.lookup(FLAG)?.changed) return useKeyring(undefined);
  const path = flags.text(FLAG);
  if (path === "") throw badArgs(`--${FLAG} is empty`);
  const bytes = await readFile(systemPath(path)).catch((error: unknown) => {
    throw new CommandExit(ExitCode.Error, terminalText(`--${FLAG}: ${readErrorText(path, error)}`));
  });
  // Before the first warning, which may go to the same file.
  keepOutputPrivate();
  try {
    useKeyring(await keyringOf(documentOf(bytes)));
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    throw new CommandExit(ExitCode.Error, terminalText(`--${FLAG}: ${path}: ${error.message}`));
  }
}

function documentOf(bytes: Uint8Array): Document {
  const text = yamlText(bytes);
  if (!text.ok) throw new ToolError(text.reason);
  const yaml = readYaml(text.text);
  if (yaml.ok) return yaml.written as Document;
  // The parser's message may quote a secret.
  throw new ToolError(`${/\bline \d+/.exec(yaml.reason)?.[0] ?? "it"} is not valid YAML`);
}
