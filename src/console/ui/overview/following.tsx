/** The copy of a member with --follow. Doctor's findings say why it has stopped or lags. */
import type { VNode } from "preact";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { Follow } from "../../protocol.ts";
import { Stat } from "../components/layout.tsx";
import { bytesText, dateTimeText, durationText, numberText, percentText } from "../format.ts";

const STATES = {
  following: { tone: "good", text: "Following" },
  copying: { tone: "warn", text: "Copying" },
  connecting: { tone: "warn", text: "Connecting" },
  stopped: { tone: "bad", text: "Stopped" },
} as const;

export function Following(follow: Follow): VNode {
  const { lagSeconds, lastEqual: equal, snapshot } = follow;
  const { tone, text } = STATES[follow.state];
  return (
    <div class="stats">
      <Stat label="State" value={text} tone={tone}>
        Source {terminalText(follow.endpoint || follow.source.join(", "))}
      </Stat>
      {snapshot === undefined ? (
        <Stat label="Lag" value={lagSeconds < 10 ? `${lagSeconds.toFixed(1)} s` : durationText(lagSeconds)}>
          Source last seen at revision {follow.sourceRevision}
        </Stat>
      ) : (
        <Stat label="Snapshot" value={percentText(snapshot.receivedBytes / Math.max(1, snapshot.totalBytes))}>
          {bytesText(snapshot.receivedBytes)} of {bytesText(snapshot.totalBytes)} received
        </Stat>
      )}
      <Stat label="Revisions copied" value={numberText(follow.revisionsCopied)}>
        Since the member started
      </Stat>
      <Stat label="Last equal hash" value={equal === undefined ? "None" : String(equal.hash ?? "Keys compared")}>
        {equal ? `Revision ${equal.revision}, ${dateTimeText(equal.timeMs)}` : "Since the member started"}
      </Stat>
    </div>
  );
}
