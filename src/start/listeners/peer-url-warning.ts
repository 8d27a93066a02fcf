/**
 * Warns if --initial-advertise-peer-urls differs from the peer URLs in the member list. The flag takes effect only at
 * the first start, so after a move, or a restore with other URLs, peers keep dialing the stored URLs. DIVERGES: etcd
 * does not warn.
 */

import { idHex } from "../../base/bytes.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { remedyText, withLead } from "../../base/remedy/problem.ts";
import { recoverMovedCluster } from "../../base/remedy/procedures.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { memberPlace, type PlaceSettings } from "../../etcd/member/config/member-place.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import { etcdctlWords } from "../../recovery/login/printed-commands.ts";
import { asAdministrator } from "../../recovery/login/root-login.ts";

/** The parts of a running member that are needed to compare its peer URLs with the member list. */
type RegisteredMember = Pick<Member, "memberId" | "config" | "logger" | "state">;

const FLAG_DEFAULT = "http://localhost:2380";

const listText = (urls: readonly string[]): string => [...new Set(urls)].sort().join(",");

/**
 * Logs the warning with a hint. `etcdctl member update` needs a quorum, so without one the hint suggests `etcdutl
 * recover`.
 */
export function warnOfStalePeerUrls(member: RegisteredMember, { hasQuorum }: { readonly hasQuorum: boolean }): void {
  const { config, logger } = member;
  const stale = staleUrls(member);
  if (stale === undefined) return;
  const { stored, configured } = stale;
  logger.warn("the stored peer URLs differ from --initial-advertise-peer-urls; other members dial the stored ones", {
    "stored-peer-urls": stored,
    "initial-advertise-peer-urls": urlTexts(config.advertisePeerUrls),
    hint: hasQuorum ? updateHint(member, configured) : recoveryHint(member.config),
  });
}

function staleUrls({
  config,
  memberId,
  state,
}: RegisteredMember): { readonly stored: readonly string[]; readonly configured: string } | undefined {
  // A joining member is not in its own member list yet, and an embedded member may have no peer listener.
  const stored = state.cluster.member(memberId)?.peerURLs;
  if (stored === undefined || config.listenPeerUrls.length === 0) return undefined;
  const configured = listText(urlTexts(config.advertisePeerUrls));
  // A restart may omit the flag. Ignore the flag's default value if the member listens on other URLs.
  const isOmitted = configured === FLAG_DEFAULT && configured !== listText(urlTexts(config.listenPeerUrls));
  return isOmitted || configured === listText(stored) ? undefined : { stored, configured };
}

/** Tells `etcdctl doctor` of a member that is registered with the default peer URL instead of its own. */
export function peerUrlMetric(member: RegisteredMember): Feature {
  return {
    ...jobGroup(),
    metrics: (families) =>
      families.gauge(
        "etcd_ts_maintenance_peer_urls_unregistered",
        "1 if this member advertises these peer URLs, but is registered with the default one, as after a restore.",
        () => {
          const stale = staleUrls(member);
          const urls = listText(stale?.stored ?? []) === FLAG_DEFAULT ? stale?.configured : undefined;
          return [{ labels: { urls: urls ?? "" }, value: Number(urls !== undefined) }];
        },
      ),
  };
}

function updateHint(member: RegisteredMember, peerUrls: string): string {
  const { memberId } = member;
  const { config, needsLogin } = asAdministrator(member);
  const endpoint = urlTexts([...config.advertiseClientUrls, ...config.listenClientUrls])[0] ?? "CLIENT_URL";
  const etcdctl = etcdctlWords(config, { endpoint, needsLogin });
  const command = shellCommand(changing`${etcdctl} member update ${idHex(memberId)} --peer-urls=${peerUrls}`);
  return `correct the flag or, if this member has moved, run: ${command}`;
}

export function recoveryHint(config: PlaceSettings): string {
  return remedyText([
    {
      text: "There is no quorum, which a change of the stored URLs needs. Start the other members, or make the stored URLs reachable again.",
    },
    ...withLead("If most members have moved for good,", recoverMovedCluster(memberPlace(config))),
  ]);
}
