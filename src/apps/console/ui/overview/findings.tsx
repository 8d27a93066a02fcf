/** Doctor's findings with their remedies. */
import { Stethoscope } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { Finding, Health } from "../../protocol.ts";
import { Button, Command, Dialog } from "../components/controls.tsx";
import { Badge, Card, Table } from "../components/layout.tsx";
import { Loaded } from "../components/states.tsx";
import { counted } from "../format.ts";
import { useRead } from "../state/calls.ts";

const TONES = { passed: "good", failed: "bad", incomplete: "plain", critical: "bad", warning: "warn" } as const;

export function Findings({ health: { findings, checks } }: { health: Health }): VNode {
  const [isChecking, setChecking] = useState(false);
  const count = (wanted: string): number => checks.filter(({ status }) => status === wanted).length;
  const passed = counted(count("passed"), "check");
  const note = `${passed} passed, ${count("failed")} failed, ${count("incomplete")} not run in full`;
  return (
    <Card
      title="Doctor"
      note={note}
      actions={
        <Button icon={Stethoscope} onClick={() => setChecking(true)}>
          Run all checks
        </Button>
      }
    >
      {findings.map(findingItem)}
      {isChecking && (
        <Dialog title="All checks" isWide onClose={() => setChecking(false)}>
          <FullCheck />
        </Dialog>
      )}
    </Card>
  );
}

function findingItem({ severity, summary, evidence, remedy }: Finding): VNode {
  return (
    <article class="finding">
      <Badge tone={TONES[severity]}>{severity}</Badge>
      <div>
        <h3>{terminalText(summary)}</h3>
        {evidence.map((line) => (
          <p key={line} class="muted">
            {terminalText(line)}
          </p>
        ))}
        {remedy.map(({ text, command }) => (
          <div key={text} class="step">
            {terminalText(text)}
            {command && <Command words={command} />}
          </div>
        ))}
      </div>
    </article>
  );
}

function FullCheck(): VNode {
  return (
    <Loaded load={useRead("fullCheck", {})}>
      {({ findings, checks }) => (
        <div class="card">
          {findings.map(findingItem)}
          <Table
            rows={checks}
            rowKey={({ name }) => name}
            columns={[
              { title: "Check", cell: ({ name }) => name },
              { title: "Result", cell: ({ status }) => <Badge tone={TONES[status]}>{status}</Badge> },
              {
                title: "Notes",
                kind: "wide",
                cell: ({ skipped, notes = [] }) => terminalText([...notes, ...skipped].join("; ")),
              },
            ]}
          />
        </div>
      )}
    </Loaded>
  );
}
