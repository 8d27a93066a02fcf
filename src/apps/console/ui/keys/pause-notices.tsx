/** Names the pauses of Kubernetes' controllers that a plan needs, and offers the way out if one is impossible. */
import type { VNode } from "preact";
import type { PauseNote } from "../../protocol.ts";
import { Checkbox } from "../components/fields.tsx";
import { Notice } from "../components/layout.tsx";

interface Props {
  pauses: readonly PauseNote[];
  isRestarted: boolean;
  onChange: (isRestarted: boolean) => void;
}

export function PauseNotices({ pauses, isRestarted, onChange }: Props): VNode {
  return (
    <>
      {pauses.map(({ text, isPossible }) => (
        <Notice key={text} tone={isPossible ? "warn" : "bad"}>
          {text}
        </Notice>
      ))}
      {(isRestarted || !canPause(pauses)) && (
        <Checkbox
          label="I have stopped kube-controller-manager, and start it afterwards (--controllers-restarted)"
          value={isRestarted}
          onChange={onChange}
        />
      )}
    </>
  );
}

export function canPause(pauses: readonly PauseNote[]): boolean {
  return pauses.every(({ isPossible }) => isPossible);
}
