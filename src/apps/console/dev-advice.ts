/**
 * Advice under `etcd dev`. That program is the console and the cluster at once, and deletes the data when it exits. So
 * nothing may tell its user to restart it.
 */
import type { Step } from "../../base/remedy/problem.ts";
import type { Health } from "./protocol.ts";

const MEMBER_STEP: Step = {
  text: "Leave etcd dev running: it deletes the data when it exits. Its members' settings are fixed, but each has Stop and Start under Members.",
};
const RESTART = /\brestart (it|them|the|each|every|all|this|that|with)\b|\bstart (it|the member)( once)? with\b/i;
const WARNING = /\b(not|never|before you) restart\b/i;

/** Replaces the sentences of doctor's remedies that ask for a restart. Warnings against one stay. */
export function withoutRestarts(health: Health): Health {
  return { ...health, findings: health.findings.map((finding) => ({ ...finding, remedy: devRemedy(finding.remedy) })) };
}

export function devRemedy(remedy: readonly Step[]): readonly Step[] {
  if (!remedy.some(({ text }) => sentencesOf(text).some(asksForRestart))) return remedy;
  const kept = remedy.flatMap((step) => {
    const sentences = sentencesOf(step.text);
    const at = sentences.findIndex(asksForRestart);
    // The later sentences of a step, and its command, build on the restart.
    return at < 0 ? [step] : at === 0 ? [] : [{ text: sentences.slice(0, at).join(" ") }];
  });
  return [...kept, MEMBER_STEP];
}

function sentencesOf(text: string): string[] {
  return text.split(/(?<=\.) /);
}

function asksForRestart(sentence: string): boolean {
  return RESTART.test(sentence) && !WARNING.test(sentence);
}
