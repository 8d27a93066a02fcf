/** Finds the running members of a cluster for a member whose own list may be unreadable. */
import { idHex } from "../../base/bytes.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import type { FetchedCluster } from "../../net/peer/peer-requests.ts";
import type { JoinEnvironment } from "../join/join-environment.ts";

/** How long a stopped member waits for its peers before it exits with advice. */
export const PEER_PATIENCE_MS = 30_000;
export const PEER_RETRY_MS = 500;
const DIALERS_MAX = 32;

/** The member lists of all that respond, of any cluster. They may be stale. */
export async function memberLists(
  { config, peers, admin }: JoinEnvironment,
  peerUrls: Iterable<string>,
): Promise<FetchedCluster[]> {
  const own = urlTexts(config.advertisePeerUrls);
  const urls = new Set([...peerUrls, ...[...config.initialCluster.values()].flat()]);
  const lists = await Promise.all([
    ...[...urls]
      .filter((url) => !own.includes(url))
      .map((url) => peers.probe(url).then((state) => (state.kind === "member" ? state : undefined))),
    ...config.join.map((endpoint) => admin.list(endpoint).catch(() => undefined)),
  ]);
  return lists.filter((list) => list !== undefined);
}

/** Holds a stopped member's peer port while `use` runs. `peerUrls` grows by those of the members that dial it. */
export async function whileListening<T>(
  { config, peers, random }: JoinEnvironment,
  use: (peerUrls: Set<string>, instance: string) => Promise<T>,
): Promise<T> {
  const peerUrls = new Set<string>();
  // An empty configuration: this member has data, and takes no part in a new cluster.
  const status = { name: config.name, instance: idHex(random.u64()), configuration: "", proposal: undefined };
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
