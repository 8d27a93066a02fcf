/**
 * Keeps a member whose data was copied or moved from running until it has evidence that the cluster's peer URLs for it
 * lead to this process. Raft needs only outgoing connections, so a copy at another address would count towards the
 * quorum. The writes that it acknowledges would be lost once the original is back in its place.
 *
 * DIVERGES (ADR 0061): etcd runs at any address.
 */
import { idHex } from "../base/bytes.ts";
import { urlTexts } from "../base/go/go-url.ts";
import { sleep } from "../base/io/clock.ts";
import { ignoreFileError } from "../base/io/discard.ts";
import { remedyText, withLead } from "../base/remedy/problem.ts";
import { vouch } from "../base/remedy/procedures.ts";
import { changing } from "../base/text/printed-command.ts";
import { shellCommand } from "../base/text/shell-quote.ts";
import { memberPlace } from "../etcd/member/config/member-place.ts";
import { waitLog } from "../etcd/member/wait-log.ts";
import { quorumOf } from "../etcd/state/membership/reconfig-check.ts";
import { etcdctlWords } from "../recovery/login/printed-commands.ts";
import { isVouched, requestVouch } from "../recovery/markers/vouch.ts";
import { registeredUrls, sharesAddress } from "../recovery/rules/site.ts";
import { type JoinEnvironment, voterEndpoints } from "./join/join-environment.ts";
import type { ClusterSighting } from "./join/rules/cluster-recognition.ts";
import type { FormerIdentity } from "./join/set-aside.ts";
import { recoveryHint } from "./listeners/peer-url-warning.ts";
import { probeAll, whileListening } from "./repair/peer-search.ts";
import { isMemberAt, OLD_ADDRESS_TIMEOUT_MS } from "./running-quorum.ts";

const RETRY_MS = 200;
const LAST_COPY = "its old data directory will never run again";

/**
 * Waits for that evidence, or until the operator vouches for the member. Resolves to false if another process runs as
 * this member at those URLs.
 */
export function awaitOwnAddress(
  environment: JoinEnvironment,
  own: FormerIdentity & { readonly isAuthEnabled: boolean },
): Promise<boolean> {
  const { clock, config, activity } = environment;
  const advertised = urlTexts(config.advertisePeerUrls);
  const others = own.members.filter(({ id }) => id !== own.memberId);
  // With the sender's headers, a probe shows a peer that waits in the same way that its own address is right.
  const peers = { ...environment.peers, probe: (url: string) => environment.peers.probe(url, own) };
  const logWait = waitLog(environment, "waiting until the stored peer URLs lead to this member");
  activity?.noteData("stored");
  activity?.begin("waiting", "its data was copied or moved, and it checks its address");
  return whileListening(environment, async (dialers, instance) => {
    for (; ; await sleep(clock, RETRY_MS)) {
      const voterUrls = others.flatMap(({ isLearner, peerURLs }) => (isLearner ? [] : peerURLs.slice(0, 1)));
      const states = await probeAll({ clock, peers }, voterUrls, OLD_ADDRESS_TIMEOUT_MS);
      const running = [...states.values()].filter((state) => state.kind === "member");
      const voters = running.filter(({ clusterId }) => clusterId === own.clusterId);
      const stored = registeredUrls(
        own,
        voters.map(({ members }) => members),
      );
      // A member that the cluster does not list counts towards no quorum. It learns of its removal once it runs.
      if (stored.length === 0) return true;
      const there = [...(await probeAll(environment, stored, OLD_ADDRESS_TIMEOUT_MS))];
      if (there.some(([url, state]) => isMemberAt(url, state, own))) return false;
      if (there.some(([, state]) => state.kind === "empty" && state.status.instance === instance)) return true;
      if (await isVouched(environment)) return true;
      // Some networks cannot route a host's own address back to it. Peers dial only the stored URLs.
      const isAdvertised = sharesAddress(stored, advertised);
      if (isAdvertised && dialers.size > 0) return true;
      await requestVouch(environment).catch(ignoreFileError);
      const hint = isAdvertised
        ? remedyText([
            { text: "Check --listen-peer-urls, the name and the firewall." },
            { text: "To run a copy as a cluster of its own, start it once with --force-new-cluster." },
            ...withLead(`If those URLs lead only to a ready member, and ${LAST_COPY},`, vouch(memberPlace(config))),
          ])
        : movedHint(environment, own, voters);
      logWait(`member ${idHex(own.memberId)} has the peer URLs ${stored.join()}, which do not lead here`, hint);
    }
  });
}

function movedHint(
  { config }: JoinEnvironment,
  { memberId, members, isAuthEnabled }: FormerIdentity & { readonly isAuthEnabled: boolean },
  voters: readonly ClusterSighting[],
): string {
  const peerUrls = urlTexts(config.advertisePeerUrls).join();
  const missing = quorumOf(members.filter(({ isLearner }) => !isLearner).length) - voters.length;
  if (missing > 0 && voters.length === 0) return recoveryHint(config);
  if (missing > 0)
    return remedyText([
      { text: "Correct the flags, or start the other members." },
      ...withLead(`If one cannot return, this member has moved, and ${LAST_COPY},`, vouch(memberPlace(config))),
    ]);
  const others = voters[0]!.members.filter(({ id }) => id !== memberId);
  const needsLogin = isAuthEnabled && (config.joinUser !== "" || config.joinCert === "");
  const etcdctl = etcdctlWords(config, { endpoint: voterEndpoints(others, "").join(), needsLogin });
  const command = shellCommand(changing`${etcdctl} member update ${idHex(memberId)} --peer-urls=${peerUrls}`);
  return `correct the flags or, if this member has moved and ${LAST_COPY}, run: ${command}`;
}
