/** Finds the running members of a cluster, for a member whose own member list may be unreadable. */
import { idHex } from "../../base/bytes.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import type { FetchedCluster } from "../../etcd/member/peer/peer-requests.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import { type JoinEnvironment, otherPeerUrls } from "../join/join-environment.ts";
import type { EmptyStatus, PeerState } from "../join/rules/bootstrap-step.ts";

/** How long a stopped member waits for its peers before it exits with a hint for the operator. */
export const PEER_WAIT_MS_MAX = 30_000;
export const PEER_RETRY_MS = 500;
const DIALERS_MAX = 32;

/** Probes each peer URL, and returns its state. A URL that takes longer than `patienceMs` is reported as silent. */
export async function probeAll(
  { clock, peers }: Pick<JoinEnvironment, "clock" | "peers">,
  urls: Iterable<string>,
  timeoutMs: number = Number.POSITIVE_INFINITY,
): Promise<Map<string, PeerState>> {
  const late = Promise.withResolvers<PeerState>();
  const giveUp = (): void => late.resolve({ kind: "silent", reason: "request timed out" });
  const timer = Number.isFinite(timeoutMs) ? clock.setTimer(timeoutMs, giveUp) : undefined;
  const probes = [...urls].map(async (url) => [url, await Promise.race([peers.probe(url), late.promise])] as const);
  return new Map(await Promise.all(probes).finally(() => timer?.cancel()));
}

/** Probes each of these members, and returns their states by member name. */
export async function probeMembers(
  environment: JoinEnvironment,
  members: readonly Member[],
  timeoutMs?: number,
): Promise<Map<string, PeerState>> {
  const states = await probeAll(environment, otherPeerUrls(members, environment.config), timeoutMs);
  const stateOf = ({ peerURLs }: Member): PeerState => {
    const all = peerURLs.flatMap((url) => states.get(url) ?? []);
    return (
      all.find(({ kind }) => kind !== "silent") ?? all[0] ?? { kind: "silent", reason: "it has this member's URL" }
    );
  };
  return new Map(members.map((member) => [member.name || idHex(member.id), stateOf(member)]));
}

/** Returns the member lists of all peers that respond, whichever cluster they belong to. The lists may be stale. */
export async function memberLists(environment: JoinEnvironment, peerUrls: Iterable<string>): Promise<FetchedCluster[]> {
  const { config, admin } = environment;
  const urls = new Set([...peerUrls, ...[...config.initialCluster.values()].flat()]);
  for (const own of urlTexts(config.advertisePeerUrls)) urls.delete(own);
  const [states, ...lists] = await Promise.all([
    probeAll(environment, urls),
    ...config.join.map((endpoint) => admin.list(endpoint).catch(() => undefined)),
  ]);
  const sightings = [...states.values()].filter((state) => state.kind === "member");
  return [...sightings, ...lists.filter((list) => list !== undefined)];
}

/**
 * Listens on a stopped member's peer port while `use` runs. The URLs of members that dial the port are added to
 * `peerUrls`.
 */
export async function whileListening<T>(
  { config, peers, random }: JoinEnvironment,
  use: (peerUrls: Set<string>, instance: string) => Promise<T>,
  // `offer` is part of the status that probing peers see. Its default, an empty configuration, tells them that this
  // member has data and will not help to found a new cluster.
  offer: Pick<EmptyStatus, "configuration" | "proposal"> = { configuration: "", proposal: undefined },
): Promise<T> {
  const peerUrls = new Set<string>();
  const status = { name: config.name, instance: idHex(random.u64()), ...offer };
  const stopListening = await peers.listen({
    status: () => status,
    onRaftTraffic(urls) {
      for (const url of urls) if (peerUrls.size < DIALERS_MAX) peerUrls.add(url);
    },
  });
  try {
    return await use(peerUrls, status.instance);
  } finally {
    await stopListening();
  }
}
