/**
 * A *standby* (--follow) is a member that keeps a read-only *copy* of another cluster, its *source*, until it is
 * promoted (docs/internals/following.md). Its *read budget* limits the expensive reads that it asks of the source.
 */

import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import type { FollowRecord } from "../../recovery/rules/markers.ts";
import { followFamilies } from "./follow-families.ts";
import { followMethods } from "./follow-service.ts";
import type { StandbyEnvironment } from "./standby.ts";
import { Standby } from "./standby.ts";
import { refuseCall, standbyProblem, statusError } from "./standby-calls.ts";

export interface StandbySetup {
  readonly record: FollowRecord;
  readonly environment: StandbyEnvironment;
}

interface Parts {
  /** Undefined unless the member runs as a standby. */
  readonly standby: StandbySetup | undefined;
  readonly services: Pick<MemberServices, "gate">;
}

export function standbyFeature(member: Member, { standby: setup, services }: Parts): Feature {
  const standby = setup && new Standby(setup.environment, member, setup.record);
  const current = (): Standby | undefined => (standby?.isPromoted === false ? standby : undefined);
  const everyMember: Feature = {
    ...jobGroup(standby),
    methods: (methods) => new Map([...methods, ...followMethods(services.gate, current)]),
    metrics: (families) => followFamilies(families, current),
  };
  if (standby === undefined) return everyMember;
  return {
    ...everyMember,
    get source() {
      return current();
    },
    // Clients, the backup and maintenance all wait for the publication, and must not see the member without its data.
    untilPublish: () => standby.copied,
    refuseCall: (method) => current() && refuseCall(standby, method),
    refuseProposal: (field) => current()?.refuse(field),
    unhealthyReason: () => current() && standbyProblem(standby),
    statusError: () => current() && statusError(standby),
  };
}
