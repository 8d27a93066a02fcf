/** Tells operators who is connected to the member, and who loads it. */
import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import { OpenConnections } from "./open-connections.ts";

export function clientsFeature(_member: Member, _parts: { readonly services: MemberServices }): Feature {
  const connections = new OpenConnections();
  return {
    ...jobGroup(),
    onConnect: (connection) => connections.add(connection),
    onDisconnect: (connection) => connections.delete(connection),
  };
}
