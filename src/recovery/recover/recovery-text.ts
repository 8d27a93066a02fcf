/** What `etcdutl recover` prints: the plan, and the steps that follow it. */

import { idHex } from "../../base/bytes.ts";
import { changing } from "../../base/text/printed-command.ts";
import { OTHER_FORMS_NOTE } from "../../base/text/settings-form.ts";
import { wrappedCommand, wrappedText } from "../../base/text/wrapped-text.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import type { NamedByFlags, RestoreOptions } from "../backup/restore/restore-options.ts";
import { lossSentences } from "../offline/salvage/loss-report.ts";
import { knownLoss } from "./chosen-sources.ts";
import type { ReachedState } from "./member-state.ts";
import type { ArchiveSource, RecoveryPlan } from "./recovery-plan.ts";
import type { MemberFiles } from "./stopped-member.ts";

export function planText(plan: RecoveryPlan, member: RestoreOptions): string {
  const { directories, archive, chosen, clusterId } = plan;
  const sources = directories.map(directoryText);
  if (archive !== undefined) sources.push(archiveText(archive));
  sources.push(...(plan.findings ?? []));
  const loss = knownLoss(plan);
  const directory = directories.find((each) => each === chosen);
  return [
    section(clusterId === undefined ? "Sources" : `Sources of cluster ${idHex(clusterId)}`, sources),
    section("Plan", [
      directory === undefined
        ? "Use the backup archive, which has the newest state."
        : `Use ${directory.dataDir}, which has the newest state. WAL entries to replay: ${chosen.entries.length}.`,
      "seats" in member
        ? `Write member ${member.name} to ${member.dataDir}, and set any old data there aside. The cluster gets a new ID. ` +
          (member.seats === undefined
            ? "It keeps its members, and needs a majority of them: if their machines are gone, add --initial-cluster."
            : `Its members are ${member.seats.map(({ name }) => name).join(", ")}.`)
        : `Write member ${member.name} (${member.peerURLs.join(",")}) to ${member.dataDir}, ` +
          "as a cluster of one with a new ID.",
      member.revisionBump === 0
        ? "Keep the revision and the history. Clients that watch need a restart."
        : "Raise the revision and compact the history, so that watchers list again.",
    ]),
    section("What may be lost", risks(plan)),
    loss === undefined ? "" : section("What the damage has cost", lossSentences(loss)),
  ].join("");
}

function section(heading: string, items: readonly string[]): string {
  return `${heading}:\n${items.map((item) => `${wrappedText(item, "  - ")}\n`).join("")}\n`;
}

function nameOf({ name, id }: Member): string {
  return name || idHex(id);
}

function directoryText({ dataDir, members, identity, last, commitIndex, repair }: MemberFiles): string {
  const own = members.find(({ id }) => id === identity?.memberId);
  const owner = own === undefined ? "" : ` (${own.isLearner ? "learner" : "member"} ${nameOf(own)})`;
  return `${dataDir}${owner}: term ${last.term}, last entry ${last.index}, committed ${commitIndex}${repair ? `; ${repair}` : ""}`;
}

function archiveText({ history, index, timeMs, state }: ArchiveSource): string {
  const term = state === undefined ? "" : `term ${state.last.term}, `;
  return `backup archive (${history}): ${term}last entry ${index}, ${new Date(timeMs).toISOString()}`;
}

function risks({ archive, chosen, directories, absentVoters, isComplete }: RecoveryPlan): string[] {
  const absent = absentVoters.map(nameOf).join(", ") || "other members";
  const items = [
    isComplete
      ? "No acknowledged write, unless these directories are older copies: every majority includes one of them."
      : `Acknowledged writes after entry ${chosen.last.index}, if ${absent} committed any. ` +
        "Add every directory that is still readable.",
    ...(archive?.warnings ?? []).map((warning) => `In the backup archive: ${warning}`),
  ];
  const history = directories.find((each) => each.history !== undefined)?.history;
  if (archive === undefined && (history !== undefined || !isComplete))
    items.push(
      history === undefined
        ? "Newer writes in a backup. If the cluster had one, add --backup-url."
        : `Newer writes in the backup that these directories name (history ${history}). Add --backup-url to compare.`,
    );
  for (const { dataDir, logProblem, corruptIds, identity, entries, last, loss } of directories) {
    const from = entries.length === 0 ? "" : ` after entry ${last.index}`;
    if (chosen.loss !== undefined && loss === undefined)
      items.push(`Keys that ${dataDir} still has. It is older but intact: to use it, leave out the damaged directory.`);
    if (logProblem !== undefined)
      items.push(
        `The last writes in ${dataDir}, because its WAL is unusable${from} (${logProblem}). ` +
          "If the member had a --wal-dir, give it as --source-wal-dir.",
      );
    if (identity !== undefined && corruptIds.includes(identity.memberId))
      items.push(`Any data in ${dataDir}: a CORRUPT alarm names its member. Leave it out if you have another source.`);
  }
  if (chosen.last.index > chosen.commitIndex)
    items.push(
      `Entries after ${chosen.commitIndex} are kept but not known to be committed: writes that timed out may appear.`,
    );
  return [...items, "Whatever clients write to the old cluster from now on. Keep its members down."];
}

export function nextStepsText({ chosen }: RecoveryPlan, member: NamedByFlags, reached: ReachedState): string {
  const hasSameUrl = ({ peerURLs }: Member): boolean => peerURLs.some((url) => member.peerURLs.includes(url));
  const predecessor = chosen.members.find(hasSameUrl);
  const login = reached.isAuthEnabled ? ["--join-user=root", "--join-password-file=PASSWORD_FILE"] : [];
  const joining = ["--data-dir=EMPTY_DIR", `--join=${predecessor?.clientURLs.join(",") || "CLIENT_URL"}`, ...login];
  // If this member's address has changed, the stored addresses of the other members may be out of date too.
  const present = (old: Member) => (predecessor === undefined ? { name: old.name, peerURLs: ["PEER_URL"] } : old);
  const others = chosen.members.filter((old) => old.name !== "" && old.name !== member.name && !hasSameUrl(old));
  const walDir = member.walDir === "" ? [] : [`--wal-dir=${member.walDir}`];
  const lines = [
    wrappedText(`Recovered the data of revision ${reached.revision} into ${member.dataDir}.`),
    "",
    "Start the member with its usual listen and TLS flags, without its old --wal-dir, and with:",
    startCommand(member, [`--data-dir=${member.dataDir}`, ...walDir]),
  ];
  if (others.length > 0)
    lines.push(
      "Then start the others in the same way, each on an empty data directory:",
      ...others.map((old) => startCommand(present(old), joining)),
      "Stock etcd has no --join: add such a member with `etcdctl member add --learner`.",
    );
  if (others.length > 0 && reached.isAuthEnabled)
    lines.push("If root has no password, give its certificate and key as --join-cert and --join-key instead.");
  lines.push(wrappedText(OTHER_FORMS_NOTE));
  return `${lines.join("\n")}\nKeep the old directories until \`etcdctl doctor\` finds no problem.\n`;
}

function startCommand({ name, peerURLs }: Pick<Member, "name" | "peerURLs">, flags: readonly string[]): string {
  return wrappedCommand(
    changing`etcd --name=${name} --initial-advertise-peer-urls=${peerURLs.join(",")} ${flags}`,
    "    ",
  );
}
