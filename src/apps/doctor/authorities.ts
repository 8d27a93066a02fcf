/** Which CAs each port trusts, and who still depends on each. This answers whether a CA can be dropped. */
import type { CertificateSummary, ClientCertificate, PortKind } from "../../base/proto/certificate-methods.ts";
import { wrappedText } from "../../base/text/wrapped-text.ts";
import { timeText } from "./checks/expiry.ts";
import { nameOf } from "./cluster-facts.ts";
import { pastClients, type Use } from "./past-clients.ts";
import type { Survey } from "./survey.ts";

export interface Authority extends CertificateSummary {
  readonly port: PortKind;
  /** The names of the members that have it in that port's CA file. */
  readonly trustedBy: readonly string[];
  /** The members' certificates that depend on it. */
  readonly members: readonly { readonly name: string; readonly use: string }[];
  /** The connected clients' certificates that depend on it, as far as the members list them. */
  readonly clients: readonly ClientCertificate[];
  readonly connections: number;
  /** True if more clients depend on it than are listed. */
  readonly hasMoreClients: boolean;
  /** The clients that depend on it and are no longer connected, the latest first. */
  readonly pastClients: readonly (ClientCertificate & { readonly lastSeenMs: number })[];
  /** For the client port, the time since which all members that trust it remember their clients. */
  readonly clientsKnownSinceMs?: number;
}

/** The text names this many clients of a CA, and this many CAs that nothing needs. The JSON has the others. */
const NAMED_MAX = 10;

export function authoritiesOf(survey: Survey): Authority[] {
  const { trust, members, atMs } = survey;
  if (trust === undefined) return [];
  const lists = members.flatMap((member) => {
    const list = trust.lists.get(member.id);
    return list?.ok ? [{ name: nameOf(member), ...list.value }] : [];
  });
  const trials = [...trust.trials.values()].flatMap((trial) => (trial.ok ? trial.value : []));
  const trusted = lists.flatMap(({ name, ports, recentMs }) =>
    ports.flatMap(({ port, authorities }) => authorities.map((summary) => ({ name, port, summary, recentMs }))),
  );
  const recent = lists.flatMap(({ recentClients }) => recentClients);
  const past = Map.groupBy(pastClients(recent, ownUses(survey)), ({ anchor }) => anchor);
  const groups = Map.groupBy(trusted, ({ port, summary }) => `${port} ${summary.fingerprint}`);
  return [...groups.values()].map((group): Authority => {
    const { port, summary } = group[0]!;
    const offers = trust.offers.filter(
      (offer, at) => offer.port === port && trials.some(({ verdicts }) => verdicts[at]?.anchor === summary.fingerprint),
    );
    const connected = (port === "client" ? lists : [])
      .flatMap(({ clients }) => clients)
      .filter(({ anchor }) => anchor === summary.fingerprint);
    return {
      port,
      ...summary,
      trustedBy: [...new Set(group.map(({ name }) => name))],
      members: offers.map(({ memberId, use }) => ({ name: nameOf(members.find(({ id }) => id === memberId)!), use })),
      clients: distinct(connected.flatMap(({ listed }) => listed)),
      connections: connected.reduce((sum, { connections }) => sum + connections, 0),
      hasMoreClients: connected.some(({ certificates, listed }) => certificates > listed.length),
      pastClients: ((port === "client" && past.get(summary.fingerprint)) || []).map(
        ({ anchor: _, firstConnectAgeMs: _first, lastConnectAgeMs: _last, absentMs, ...client }) => ({
          ...client,
          lastSeenMs: Math.round(atMs - absentMs!),
        }),
      ),
      ...(port === "client" && {
        clientsKnownSinceMs: Math.round(atMs - Math.min(...group.map(({ recentMs }) => recentMs))),
      }),
    };
  });
}

/** A member is a client of the others when it joins, and may not connect again after it has got a new certificate. */
function ownUses({ trust, members, atMs }: Survey): Use[] {
  return members.flatMap(({ id, peerUrls, clientUrls }) => {
    const hosts = new Set([...peerUrls, ...clientUrls].flatMap((url) => URL.parse(url)?.hostname ?? []));
    const offers = trust?.offers.filter(({ memberId, port }) => memberId === id && port === "client") ?? [];
    return offers.flatMap(({ commonName, fingerprint, notBeforeMs }) =>
      [...hosts].map((host) => ({ commonName, fingerprint, host, firstConnectAgeMs: atMs - notBeforeMs })),
    );
  });
}

export function distinct<T extends CertificateSummary>(certificates: readonly T[]): T[] {
  return [...new Map(certificates.map((each) => [each.fingerprint, each])).values()];
}

export function isNeeded({ members, connections, pastClients: past }: Authority): boolean {
  return members.length > 0 || connections > 0 || past.length > 0;
}

export function quotedName({ commonName, serial }: CertificateSummary): string {
  return commonName === "" ? `with serial ${serial}` : `"${commonName}"`;
}

/** `isComplete` is false if a member or a client could not be checked. */
export function authorityLines(authorities: readonly Authority[], isComplete: boolean): string[] {
  const groups = Map.groupBy(authorities, ({ port, trustedBy }) => `${port} port of ${trustedBy.join(", ")}`);
  return [...groups].flatMap(([ports, all]) => {
    const unneeded = all.filter((each) => !isNeeded(each));
    const shown = [...all.filter(isNeeded), ...unneeded.slice(0, NAMED_MAX)];
    const more = all.length - shown.length;
    const sinceMs = all[0]!.clientsKnownSinceMs;
    const nobody = isComplete ? "no member or recent client" : "nothing that could be checked";
    return [
      wrappedText(`${ports}:`, "CAs of the "),
      ...shown.map((each) => wrappedText(`${datedName(each)}: needed by ${dependents(each) || nobody}`, "  - ")),
      ...(more > 0 ? [`  - ${more} more, needed by ${nobody}`] : []),
      ...(sinceMs === undefined ? [] : [`  Clients that last connected before ${timeText(sinceMs)} are not known.`]),
    ];
  });
}

/** A new CA often has the name of the old one, so the dates tell them apart. */
export function datedName(authority: CertificateSummary): string {
  const day = (ms: number): string => new Date(ms).toISOString().slice(0, 10);
  return `${quotedName(authority)} (${day(authority.notBeforeMs)} to ${day(authority.notAfterMs)})`;
}

function pastText({ pastClients: past }: Authority): string[] {
  if (past.length === 0) return [];
  const named = past
    .slice(0, NAMED_MAX)
    .map((client) => `${quotedName(client)} at ${client.host}, last seen ${timeText(client.lastSeenMs)}`);
  const more = past.length > named.length ? " and more" : "";
  return [`${past.length} recent client${past.length === 1 ? "" : "s"} (${named.join("; ")}${more})`];
}

function dependents(authority: Authority): string {
  const { port, members, clients, connections, hasMoreClients } = authority;
  const roles = Map.groupBy(members, ({ use }) => (port === "peer" ? "peer" : use));
  const own = [...roles].map(([role, all]) => {
    const names = new Set(all.map(({ name }) => name));
    return `the ${role} certificate${names.size === 1 ? "" : "s"} of ${[...names].join(", ")}`;
  });
  const named = clients.slice(0, NAMED_MAX).map((client) => `${quotedName(client)} at ${client.host}`);
  const more = hasMoreClients || clients.length > named.length ? " and more" : "";
  const connected = `${connections} client connection${connections === 1 ? "" : "s"} (${named.join(", ")}${more})`;
  return [...own, ...(connections > 0 ? [connected] : []), ...pastText(authority)].join("; ");
}
