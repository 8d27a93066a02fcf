/** Reduces a member's configuration to the values that `core/start` decides on. */
import type { Facts } from "../../core/start/facts.ts";
import { repairsLeft, type Settings } from "../../core/start/findings.ts";
import type { Flags } from "../../core/start/start-table.ts";
import { mayReplace } from "../cluster/join/join-environment.ts";
import { mayBeReadmitted } from "../cluster/join/readmission.ts";
import { placeOf } from "../cluster/join/rejoin.ts";
import type { MemberConfig } from "../config/member-config.ts";

export function startSettings(config: MemberConfig): Settings {
  return {
    forcesNewCluster: config.forceNewCluster,
    replaces: mayReplace(config),
    listsOnlyItself: listsOnlyItself(config),
    hasBackup: config.backupUrl !== "",
    place: placeOf(config),
    follows: config.follow.length > 0,
    incarnation: mayBeReadmitted(config) ? config.joinIncarnation : undefined,
  };
}

export function startFlags(config: MemberConfig, { markers }: Facts, nowMs: number): Flags {
  return {
    state: stateOf(config),
    force: config.forceNewCluster,
    repairs: config.autoMaintenance ? repairsLeft(markers.repairs, nowMs) : "off",
    replaces: mayReplace(config),
    restores: config.autoBootstrap === true && config.initialClusterFromBackup && listsOnlyItself(config),
    guarded: config.backupRefuseEmptyStart && config.backupUrl !== "",
  };
}

function stateOf(config: MemberConfig): Flags["state"] {
  if (config.follow.length > 0) return "follow";
  return searchesForCluster(config) ? "search" : isLoneFounder(config) ? "lone" : config.initialClusterState;
}

export function searchesForCluster(config: MemberConfig): boolean {
  return config.join.length > 0 || config.autoBootstrap === true;
}

/**
 * Returns true for a "lone founder": a member configured to found a one-member cluster, which may have grown since (ADR
 * 0056). While it rejoins under a new ID, it behaves as with --initial-cluster-state=auto.
 */
export function isLoneFounder(config: MemberConfig): boolean {
  const isStatic = config.discoverySrv === "" && config.discovery.endpoints.length === 0 && config.follow.length === 0;
  const isPlain = config.initialClusterState === "new" && !searchesForCluster(config) && !config.forceNewCluster;
  return isStatic && isPlain && listsOnlyItself(config) && config.listenPeerUrls.length > 0;
}

function listsOnlyItself({ initialCluster, join, name }: MemberConfig): boolean {
  return join.length === 0 && initialCluster.size === 1 && initialCluster.has(name);
}
