/**
 * Tells operators who is connected to the member, and who loads it.
 *
 * - A *client* is a user or certificate name, an address without the port, and a user agent.
 * - A *meter* counts the calls of one connection and user in their client's *tally*.
 * - The *ledger* collects the tallies, and keeps the last seconds.
 */
import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { certificateMethods, type MemberTls } from "./certificates/certificate-service.ts";
import { expiryFamilies } from "./certificates/expiry-families.ts";
import { RecentClients } from "./certificates/recent-clients.ts";
import { LoadAccounting } from "./load-accounting.ts";
import { OpenConnections } from "./open-connections.ts";

export function clientsFeature(
  member: Member,
  parts: { readonly services: MemberServices; readonly tls: MemberTls | undefined },
): Feature {
  const connections = new OpenConnections();
  const recent = new RecentClients(member.clock);
  const load = new LoadAccounting(member, parts.services, connections);
  return {
    ...load.job,
    onConnect: (connection) => {
      connections.add(connection);
      recent.onConnect(connection);
    },
    onDisconnect: (connection) => {
      connections.delete(connection);
      recent.onDisconnect(connection);
    },
    methods: (methods) =>
      load.methods(
        new Map([
          ...methods,
          ...certificateMethods(member, { gate: parts.services.gate, tls: parts.tls, open: connections, recent }),
        ]),
      ),
    metrics: (families) => expiryFamilies(families, member, parts.tls),
  };
}
