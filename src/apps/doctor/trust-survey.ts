/**
 * Asks the members what a new handshake would do (base/proto/certificate-methods.ts). Open connections outlive a change
 * of the TLS files, so a working cluster proves nothing about them.
 */
import { X509Certificate } from "node:crypto";
import type { MemberCertificates } from "../../base/proto/certificate-methods.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { summaryOf } from "../../wire/tls/certificate-summary.ts";
import { isStockEtcd, responding } from "./cluster-facts.ts";
import {
  failure,
  type MemberSurvey,
  type Offer,
  type Probe,
  type RespondingMember,
  type Survey,
  type TrustSurvey,
} from "./survey.ts";

type Call = <T>(url: string, call: (client: EtcdClient) => Promise<T>) => Promise<Probe<T>>;

export function usesTls({ endpoints, members }: Survey): boolean {
  const urls = members.flatMap(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls]);
  return endpoints.some(({ port }) => port.isTls) || urls.some((url) => /^(https|unixs):/.test(url));
}

/** `timeoutMs` is that of one call. */
export async function surveyTrust(survey: Survey, call: Call, timeoutMs: number): Promise<TrustSurvey> {
  const askEach = async <T extends { readonly memberId: string }>(
    members: readonly RespondingMember[],
    ask: (client: EtcdClient) => Promise<T>,
  ): Promise<Map<string, Probe<T>>> => {
    const askOne = async (member: RespondingMember): Promise<Probe<T>> => {
      // Stock etcd would count the unknown RPC as an error.
      if (isStockEtcd(member)) return failure("other", "stock etcd does not show them");
      const probe = member.endpoint.statusFailure ?? (await call(member.endpoint.url, ask));
      const isOther = probe.ok && probe.value.memberId !== member.id;
      return isOther ? failure("other", `member ${probe.value.memberId} responded in its place`) : probe;
    };
    return new Map(await Promise.all(members.map(async (member) => [member.id, await askOne(member)] as const)));
  };
  const members = responding(survey);
  const lists = await askEach(members, (client) => client.maintenance.listCertificates({ budgetMs: timeoutMs / 2 }));
  const offers = survey.members.flatMap((member) => offersOf(member, lists.get(member.id)));
  const chains = offers.map(({ port, use, chain }) => ({ port, isServer: use === "server", chain }));
  const trials = await askEach(
    members.filter(({ id }) => lists.get(id)!.ok),
    (client) => client.maintenance.tryCertificates({ chains }),
  );
  return { offers, lists, trials };
}

/** Of a member that does not list its certificates, only those that its ports present are known. */
function offersOf(
  { id, endpoint, state, peerPorts }: MemberSurvey,
  list: Probe<MemberCertificates> | undefined,
): Offer[] {
  if (list?.ok)
    return list.value.ports.flatMap(({ port, own }) => own.map((each) => ({ ...each, memberId: id, port })));
  const probes = { client: state && endpoint?.port, peer: peerPorts.find(({ chain }) => chain !== undefined) };
  return (["client", "peer"] as const).flatMap((port): Offer[] => {
    const chain = probes[port]?.chain;
    if (chain === undefined) return [];
    const leaf = new X509Certificate(Buffer.from(chain[0]!, "base64"));
    return [{ ...summaryOf(leaf), memberId: id, port, use: "server", chain }];
  });
}
