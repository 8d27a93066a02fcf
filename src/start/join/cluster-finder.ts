/**
 * Finds the running cluster of a member without data, under --initial-cluster-state=auto. It probes the members of
 * --initial-cluster, the peers that dial this member, and this member's former peers. `cluster-recognition.ts` decides
 * which of the responding clusters is this member's.
 */
import { resolve } from "node:path";
import { idHex } from "../../base/bytes.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { parseUrls } from "../../etcd/state/membership/member-urls.ts";
import { markerPath } from "../../recovery/markers/marker-file.ts";
import { asidePath } from "../../recovery/markers/set-aside.ts";
import type { MemberRecord, RejoinRecord } from "../../recovery/rules/markers.ts";
import { probeAll } from "../repair/peer-search.ts";
import { type JoinEnvironment, otherPeerUrls, voterEndpoints } from "./join-environment.ts";
import type { PeerState } from "./rules/bootstrap-step.ts";
import { type Candidate, recognize } from "./rules/cluster-recognition.ts";

/**
 * For this long after Raft traffic arrives, no new cluster may be founded, and the sender is included in the probes.
 */
export const TRAFFIC_VETO_MS = 10_000;
const DIALERS_MAX = 32;

export type Finding =
  | { readonly kind: "own"; readonly cluster: Candidate }
  /** No cluster responds. `peers` holds the state of every other initial member, by name. */
  | { readonly kind: "none"; readonly peers: ReadonlyMap<string, PeerState> }
  | { readonly kind: "wait"; readonly reason: string };

export class ClusterFinder {
  readonly #environment: JoinEnvironment;
  /** The folder in `set-aside` with data of the cluster that this member is rejoining, if any. */
  readonly #asideFolder: string | undefined;
  /** When each peer URL last dialed this member. */
  readonly #dialers = new Map<string, number>();
  /** The cluster that was last recognized as this member's own. */
  #known: Pick<RejoinRecord, "clusterId" | "peerUrls"> | undefined;

  constructor(environment: JoinEnvironment, { rejoin, aside }: Pick<MemberRecord, "rejoin" | "aside"> = {}) {
    this.#environment = environment;
    this.#asideFolder = rejoin !== undefined && aside?.cause === "rejoin" ? aside.folder : undefined;
    this.#known = rejoin;
  }

  onDialed(peerUrls: readonly string[]): void {
    const parsed = parseUrls(peerUrls);
    for (const url of parsed.ok ? parsed.urls : [])
      if (this.#dialers.has(url) || this.#dialers.size < DIALERS_MAX)
        this.#dialers.set(url, this.#environment.clock.now());
  }

  /**
   * Probes all candidate peers once. `plannedId` is the ID of the new cluster that this member has agreed to found, if
   * any.
   */
  async find(plannedId: bigint | undefined): Promise<Finding> {
    const { config } = this.#environment;
    const others = [...config.initialCluster].filter(([name]) => name !== config.name);
    const urls = new Set([...others.flatMap(([, listed]) => listed), ...this.#unlistedUrls()]);
    const states = await probeAll(this.#environment, urls);
    const seeker = {
      name: config.name,
      peerUrls: urlTexts(config.advertisePeerUrls),
      initialCluster: config.initialCluster,
      token: config.initialClusterToken,
      knownIds: [plannedId, this.#known?.clusterId].filter((id) => id !== undefined),
    };
    const sightings = [...states.values()].filter((state) => state.kind === "member");
    const candidates = recognize(seeker, sightings);
    const own = candidates.filter(({ doubt }) => doubt === undefined);
    if (own.length === 1) {
      const cluster = own[0]!;
      this.#known = { clusterId: cluster.clusterId, peerUrls: otherPeerUrls(cluster.members, config) };
      return { kind: "own", cluster };
    }
    if (candidates.length > 0) {
      const lead = own.length > 1 ? "several clusters match --initial-cluster" : "no cluster that responds is its own";
      const texts = (own.length > 1 ? own : candidates).map((candidate) => this.#candidateText(candidate, states));
      return { kind: "wait", reason: `${lead}. ${texts.join(" ; ")}` };
    }
    const stateOf = (listed: readonly string[]): PeerState =>
      listed.map((url) => states.get(url)!).find(({ kind }) => kind === "empty") ?? states.get(listed[0]!)!;
    const reason = this.#reasonNotToFound(states);
    if (reason !== undefined) return { kind: "wait", reason };
    return { kind: "none", peers: new Map(others.map(([name, listed]) => [name, stateOf(listed)])) };
  }

  #unlistedUrls(): string[] {
    const { clock, config } = this.#environment;
    for (const [url, atMs] of this.#dialers) if (clock.now() - atMs > TRAFFIC_VETO_MS) this.#dialers.delete(url);
    const ownUrls = urlTexts(config.advertisePeerUrls);
    // Once the cluster is known, probe only its URLs. Search URLs that never respond would slow down each step of the
    // join.
    const searched = this.#known?.peerUrls.length ? this.#known.peerUrls : config.initialClusterSearchUrls;
    return [...this.#dialers.keys(), ...searched].filter((url) => !ownUrls.includes(url));
  }

  /**
   * Returns the reason why no new cluster may be founded even if all initial members are empty: this member's former
   * cluster may still have data. Undefined if there is no such reason.
   */
  #reasonNotToFound(states: ReadonlyMap<string, PeerState>): string | undefined {
    const { config } = this.#environment;
    if (this.#known === undefined) return undefined;
    const listed = [...config.initialCluster.values()].flat();
    const silent = this.#known.peerUrls.filter((url) => !listed.includes(url) && states.get(url)?.kind !== "empty");
    const folder = this.#asideFolder;
    if (silent.length === 0 && folder === undefined) return undefined;
    const evidence =
      folder === undefined
        ? `its members at ${silent.join(", ")} may have data`
        : `this member's earlier data is in ${asidePath(config.dataDir, folder)}`;
    const forget = shellCommand(changing`rm -f ${resolve(markerPath(this.#environment, "rejoin"))}`);
    return (
      `its cluster ${idHex(this.#known.clusterId)} does not respond, and ${evidence}. ` +
      `To allow a new cluster instead, stop this member and run: ${forget}`
    );
  }

  #candidateText({ clusterId, members, doubt }: Candidate, states: ReadonlyMap<string, PeerState>): string {
    const list = members.map(({ name, peerURLs }) => `${name}=${peerURLs.join("+")}`).join(", ");
    // A cluster may still list a member whose address belongs to another cluster by now. Do not suggest that address.
    const isOwnAddress = (url: string): boolean => {
      const state = states.get(url);
      return state?.kind !== "member" || state.clusterId === clusterId;
    };
    const present = members.filter(({ peerURLs }) => peerURLs.every(isOwnAddress));
    const endpoints = voterEndpoints(present, this.#environment.config.name);
    const text = `Cluster ${idHex(clusterId)} (${list})${doubt === undefined ? "" : `: ${doubt}`}`;
    if (endpoints.length === 0) return text;
    return `${text}. If it is the right one, restart this member with: ${shellCommand([`--join=${endpoints.join()}`])}`;
  }
}
