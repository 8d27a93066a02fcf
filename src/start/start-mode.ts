/** Derives a member's mode (`recovery/rules/mode.ts`) from its flags. The start table sees nothing else of them. */
import { urlTexts } from "../base/go/go-url.ts";
import type { MemberConfig } from "../etcd/member/config/member-config.ts";
import type { Platform } from "../etcd/member/member-environment.ts";
import { memberId } from "../etcd/state/membership/member.ts";
import type { Facts } from "../recovery/rules/facts.ts";
import { type Observed, repairsLeft } from "../recovery/rules/findings.ts";
import type { Mode, Site } from "../recovery/rules/mode.ts";
import { addressOf } from "../recovery/rules/site.ts";
import { mayReplace } from "./join/join-environment.ts";
import { mayBeReadmitted } from "./join/readmission.ts";
import { placeOf } from "./join/rejoin.ts";
import { leftoverForce } from "./rules/leftover-force.ts";

/**
 * Returns the mode, and the configuration that is in effect. That lacks a leftover --force-new-cluster. And a lone
 * founder that is rejoining or was removed acts as under --initial-cluster-state=auto, so that it founds no second
 * cluster.
 */
export function startMode(
  { config: given, clock, logger }: Pick<Platform, "clock" | "logger"> & { readonly config: MemberConfig },
  facts: Facts,
  observed: Observed,
): { readonly mode: Mode; readonly config: MemberConfig } {
  const { markers, database, log } = facts;
  const leftover = given.forceNewCluster ? leftoverForce(facts) : undefined;
  if (leftover !== undefined) logger.warn("ignoring --force-new-cluster", LEFTOVER_TEXTS[leftover]);
  const unforced = leftover === undefined ? given : { ...given, forceNewCluster: false };
  const isRemoved = observed.isRemoved === true || database.removedIds.has(log.owner?.memberId ?? 0n);
  const isRejoining = isLoneFounder(unforced) && (markers.rejoin.state === "intact" || isRemoved);
  const config = isRejoining ? { ...unforced, autoBootstrap: true } : unforced;
  const restores = config.autoBootstrap && config.initialClusterFromBackup && listsOnlyItself(config);
  const mode: Mode = {
    state: stateOf(config),
    force: config.forceNewCluster,
    repairs: config.autoMaintenance ? repairsLeft(markers.repairs, clock.wallNow()) : "off",
    renews: restores ? "restore" : mayReplace(config) ? "rejoin" : "never",
    self: siteOf(config),
    listsOnlyItself: listsOnlyItself(config),
    hasBackup: config.backupUrl !== "",
    incarnation: mayBeReadmitted(config) ? config.joinIncarnation : undefined,
  };
  return { mode, config };
}

const LEFTOVER_TEXTS = {
  empty: { reason: "this member has no data", "next-step": "remove the flag" },
  restored: {
    reason: "this member was just restored as one of several",
    "next-step": "remove the flag. For a cluster of one, restore again with only this member in --initial-cluster",
  },
  spent: {
    reason: "the last start had this flag too, and other members have joined since",
    "next-step": "remove the flag. To remove those members on purpose, start once without the flag, and then with it",
  },
};

export function siteOf(config: MemberConfig): Site {
  const addresses = [config.listenPeerUrls, config.advertisePeerUrls].map((urls) =>
    urlTexts(urls).map(addressOf).sort(),
  );
  const place = placeOf(config);
  const foundingId = searchesForCluster(config)
    ? undefined
    : memberId(place.peerUrls, config.initialClusterToken, undefined);
  return { ...place, address: addresses.join(" "), listedUrls: [...config.initialCluster.values()].flat(), foundingId };
}

function stateOf(config: MemberConfig): Mode["state"] {
  if (config.follow.length > 0) return "follow";
  return searchesForCluster(config) ? "search" : isLoneFounder(config) ? "lone" : config.initialClusterState;
}

export function searchesForCluster(config: MemberConfig): boolean {
  return config.join.length > 0 || config.autoBootstrap;
}

/**
 * True for a "lone founder": a member configured to found a one-member cluster, which may have grown since (ADR 0056).
 */
function isLoneFounder(config: MemberConfig): boolean {
  const isStatic = config.discoverySrv === "" && config.discovery.endpoints.length === 0 && config.follow.length === 0;
  const isPlain = config.initialClusterState === "new" && !searchesForCluster(config) && !config.forceNewCluster;
  return isStatic && isPlain && listsOnlyItself(config) && config.listenPeerUrls.length > 0;
}

function listsOnlyItself({ initialCluster, join, name }: MemberConfig): boolean {
  return join.length === 0 && initialCluster.size === 1 && initialCluster.has(name);
}
