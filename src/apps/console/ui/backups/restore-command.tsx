/** The command that restores a moment of the backup, with a field for each value that only the user knows. */
import type { VNode } from "preact";
import { changing } from "../../../../base/text/printed-command.ts";
import { Command } from "../components/controls.tsx";
import { Field } from "../components/fields.tsx";
import { Store, useStore } from "../state/store.ts";

/** Kept while the user tries other moments, or looks at their keys. */
const filled = new Store({ name: "", dataDir: "", keyFile: "" });

interface Props {
  moment: { history: string; timeMs: number };
  /** The command's first words, from the server. */
  words: readonly string[];
  isEncrypted: boolean;
}

export function RestoreCommand({ moment, words, isEncrypted }: Props): VNode {
  const { name, dataDir, keyFile } = useStore(filled);
  const fill = (field: keyof typeof filled.value) => (text: string) => filled.set({ ...filled.value, [field]: text });
  const needsKey = isEncrypted && !words.some((word) => word.startsWith("--identity="));
  const identity = needsKey ? [`--identity=${keyFile || "KEY_FILE"}`] : [];
  return (
    <div class="padded stack">
      <span class="muted">
        To restore the whole cluster as it was then, stop all members and run this on the machine of one. NAME is that
        member's <code>--name</code>. DATA_DIR is its <code>--data-dir</code>, whose old data is moved aside.
        {needsKey && " KEY_FILE has the private key of the encrypted archive."} The output has the command for each
        other member.
      </span>
      <div class="restore-fields">
        <Field label="Member name" placeholder="NAME" value={name} onChange={fill("name")} />
        <Field label="Data directory" placeholder="DATA_DIR" value={dataDir} onChange={fill("dataDir")} />
        {needsKey && <Field label="Key file" placeholder="KEY_FILE" value={keyFile} onChange={fill("keyFile")} />}
      </div>
      <Command
        pathFlags={needsKey ? ["--data-dir", "--identity"] : ["--data-dir"]}
        words={changing`${words} ${identity} --history=${moment.history}
          --to-time=${new Date(moment.timeMs).toISOString()} --member=${name || "NAME"} --data-dir=${dataDir || "DATA_DIR"}`}
      />
    </div>
  );
}
