/** Tells operators who is connected to the member, and who loads it. */
import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import { certificateMethods, type MemberTls } from "./certificates/certificate-service.ts";
import { expiryFamilies } from "./certificates/expiry-families.ts";
import { OpenConnections } from "./open-connections.ts";

export function clientsFeature(
  member: Member,
  parts: { readonly services: MemberServices; readonly tls: MemberTls | undefined },
): Feature {
  const connections = new OpenConnections();
  return {
    ...jobGroup(),
    onConnect: (connection) => connections.add(connection),
    onDisconnect: (connection) => connections.delete(connection),
    methods: (methods) =>
      new Map([
        ...methods,
        ...certificateMethods(member, { gate: parts.services.gate, tls: parts.tls, open: connections }),
      ]),
    metrics: (families) => expiryFamilies(families, member, parts.tls),
  };
}
