/** Words why a member cannot show that it holds the same state as its cluster, and what the operator can do. */
import { resolve } from "node:path";
import { NO_MAJORITY_TEXT } from "../../base/errors/damage-refusal.ts";
import { inlineCommand, reading } from "../../base/text/printed-command.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Comparison, ProofVerdict } from "./rules/state-proof.ts";

export interface Obstacle {
  readonly reason: string;
  readonly nextStep: string;
}

interface Voter {
  readonly name: string;
  readonly comparison: Comparison | undefined;
}

type Settings = Pick<MemberConfig, "autoMaintenance" | "dataDir" | "name" | "walDir">;

/** `voters` lists the other voters. */
export function obstacleOf(verdict: ProofVerdict, voters: readonly Voter[], config: Settings): Obstacle {
  const missing = voters
    .flatMap(({ name, comparison }) => (comparison === undefined ? [name] : []))
    .sort()
    .join(", ");
  if (verdict === "incomplete")
    return {
      reason: `its data was restored, copied or replaced, and is not yet compared with that of ${missing}`,
      nextStep: "start those members. If they run, wait while they read their databases, and check their peer URLs",
    };
  const differing = voters.flatMap(({ name, comparison }) =>
    comparison?.kind === "different" ? [`${name} (${comparison.parts.join(", ")})`] : [],
  );
  const differs = `its data differs from that of ${differing.sort().join(" and ")}`;
  if (verdict === "outvoted")
    return {
      reason: `${differs}, who are a majority`,
      nextStep: config.autoMaintenance
        ? "none: it sets its database aside, and takes a copy of theirs"
        : "restart it with --auto-maintenance: it then sets its database aside, and takes a copy of theirs",
    };
  const root = resolve(dataDir(config.dataDir, config.walDir).root);
  const walDir = config.walDir === "" ? [] : [`--wal-dir=${resolve(config.walDir)}`];
  const recover = inlineCommand(reading`etcdutl recover ${root} --member=${config.name} --data-dir=${root} ${walDir}`);
  const choose = `stop all members, and choose the one whose data to keep. If it is this one, run ${recover}`;
  return {
    reason: `${differs}, ${NO_MAJORITY_TEXT}`,
    nextStep: missing === "" ? choose : `start ${missing}, which may give a majority. Otherwise ${choose}`,
  };
}
