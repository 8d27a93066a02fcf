/** The histories among which the user has to pick, because none of them continues the others. */

import type { VNode } from "preact";
import { changing } from "../../../base/text/printed-command.ts";
import type { BackupHistory } from "../../protocol.ts";
import { Button, Command } from "../components/controls.tsx";
import { Card, Notice } from "../components/layout.tsx";
import { bytesText, dateTimeText } from "../format.ts";

interface Props {
  /** Each has a restorable period. */
  histories: readonly BackupHistory[];
  shown: string | undefined;
  chooseCommand: readonly string[];
  onShow: (id: string) => void;
}

export function Candidates({ histories, shown, chooseCommand, onShow }: Props): VNode {
  return (
    <>
      <Notice tone="bad">
        The archive has no single newest state. An empty restart, an old volume or a second cluster causes this.
      </Notice>
      {histories.map(({ id, periods, bytes, origin }) => {
        const { from } = periods[0]!;
        const { to } = periods.at(-1)!;
        const show = (
          <Button disabled={id === shown} onClick={() => onShow(id)}>
            Show
          </Button>
        );
        return (
          <Card key={id} title={id} note={origin} actions={show}>
            <div class="padded step">
              <span>
                Revision {from.revision} at {dateTimeText(from.timeMs)} to revision {to.revision} at{" "}
                {dateTimeText(to.timeMs)}, {bytesText(bytes)}
              </span>
              <span class="muted">To make this the newest state for all restores:</span>
              <Command words={changing`${chooseCommand} --history=${id}`} />
            </div>
          </Card>
        );
      })}
    </>
  );
}
