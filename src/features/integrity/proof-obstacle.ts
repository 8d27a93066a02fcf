/** Words why a member cannot show that it holds the same state as its cluster, and what the operator can do. */
import { NO_MAJORITY_TEXT } from "../../base/errors/damage-refusal.ts";
import { remedyText, withLead } from "../../base/remedy/problem.ts";
import { recoverCluster } from "../../base/remedy/procedures.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import { memberPlace, type PlaceSettings } from "../../etcd/member/config/member-place.ts";
import type { Comparison, ProofVerdict } from "./rules/state-proof.ts";

export interface Obstacle {
  readonly reason: string;
  readonly nextStep: string;
}

interface Voter {
  readonly name: string;
  readonly comparison: Comparison | undefined;
}

type Settings = PlaceSettings & Pick<MemberConfig, "autoMaintenance">;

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
  const start = missing === "" ? [] : [{ text: `Start ${missing}, which may give a majority.` }];
  const recover = recoverCluster({ member: memberPlace(config), isChosen: true });
  const choose = `${missing === "" ? "Choose" : "Otherwise choose"} the member whose data to keep. If it is this one,`;
  return {
    reason: `${differs}, ${NO_MAJORITY_TEXT}`,
    nextStep: remedyText([...start, ...withLead(choose, recover)]),
  };
}
