/**
 * Rewrites the server options that one of doctor's findings mentions, to match how the member is configured: by flags,
 * environment variables or a configuration file. Members report this "form" in their metrics.
 */
import { changing } from "../base/text/printed-command.ts";
import {
  isAllFlags,
  reworded,
  type ServerOptions,
  type SettingsForm,
  settingLines,
  type Wording,
} from "../base/text/settings-form.ts";
import { metricsOf, responding } from "./cluster-facts.ts";
import type { Finding, Step } from "./finding.ts";
import { activeLabels } from "./metrics.ts";
import type { RespondingMember, Survey } from "./survey.ts";

export interface RewordedFinding {
  readonly finding: Finding;
  /** A hint for the user. Set if the finding names an option and doctor does not know how the member is configured. */
  readonly note?: string;
}

const USUAL_FLAGS = "with its usual flags and:";
const ANY_FILE: SettingsForm = { usual: "file", path: "", exceptions: [] };
const NOTES = {
  flags:
    "Options are shown as flags. A member with a configuration file ignores flags: set the key in that file instead, " +
    "or the ETCD_ variable if the member uses those.",
  others: "A member that does not respond is taken to be configured like the others. If it has flags, use --KEY=VALUE.",
};

export function rewordForMemberConfig(survey: Survey, finding: Finding, options: ServerOptions): RewordedFinding {
  const members = responding(survey);
  const subject = members.find(({ id }) => id === finding.memberId);
  const form = commonForm(subject === undefined ? members : [subject]);
  const formed = form === undefined || isAllFlags(form) ? finding : rewordedFinding(finding, { form, options });
  const isKnown = form !== undefined && (subject !== undefined || finding.memberId === undefined);
  if (isKnown || !namesOption(finding, options)) return { finding: formed };
  return { finding: formed, note: form === undefined || form.usual === "flags" ? NOTES.flags : NOTES.others };
}

function namesOption(finding: Finding, options: ServerOptions): boolean {
  return JSON.stringify(rewordedFinding(finding, { form: ANY_FILE, options })) !== JSON.stringify(finding);
}

function formOf(member: RespondingMember): SettingsForm | undefined {
  const [labels] = activeLabels(metricsOf(member) ?? new Map(), "etcd_ts_maintenance_configured_by");
  const { form: usual, path = "", exceptions = "" } = labels ?? {};
  if (usual !== "flags" && usual !== "variables" && usual !== "file") return undefined;
  return { usual, path, exceptions: exceptions.split(",").filter(Boolean) };
}

/**
 * Returns the configuration form that the members share. Undefined if a member's form is unknown, or the forms differ
 * in more than the configuration file's path.
 */
function commonForm(members: readonly RespondingMember[]): SettingsForm | undefined {
  const forms = members.map(formOf);
  const [first] = forms;
  if (first === undefined || forms.some((form) => form?.usual !== first.usual)) return undefined;
  return {
    usual: first.usual,
    path: forms.every((form) => form!.path === first.path) ? first.path : "",
    exceptions: first.exceptions.filter((name) => forms.every((form) => form!.exceptions.includes(name))),
  };
}

function rewordedFinding(finding: Finding, wording: Wording): Finding {
  return {
    ...finding,
    summary: reworded(finding.summary, wording),
    evidence: finding.evidence.map((line) => reworded(line, wording)),
    remedy: finding.remedy.map((step) => rewordedStep(step, wording)),
  };
}

function rewordedStep(step: Step, wording: Wording): Step {
  const { usual, path } = wording.form;
  const { flags, lines } = settingLines(step.command?.[0] === "etcd" ? step.command.slice(1) : [], wording);
  if (lines.length === 0) {
    const text = reworded(step.text, wording);
    if (text === step.text || path === "") return { ...step, text };
    // A final sentence that ends with a colon introduces the step's command, so it must stay last.
    const [, advice, lead = ""] = (text.endsWith(":") ? /^(.*\.)( [A-Z].*)$/s.exec(text) : [text, text]) ?? [];
    return {
      ...step,
      text: advice === undefined ? `In ${path}: ${text}` : `${advice} The settings are in ${path}.${lead}`,
    };
  }
  const place = usual === "file" ? `these keys in ${path || "its configuration file"}` : "these variables";
  const lead = reworded(step.text.replace(USUAL_FLAGS, ""), wording).trimEnd();
  return {
    text: `${lead} after setting ${place}${flags.length === 0 ? "" : " and flags"}:`,
    settings: lines,
    ...(flags.length > 0 && { command: changing`etcd ${flags}` }),
  };
}
