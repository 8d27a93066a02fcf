/** Metrics of the automatic maintenance that a member performs. etcd has none of these metric families. */
import type { MetricFamilies } from "../../../base/metric-families.ts";

const ACTIONS = ["defragment", "disarm", "compact", "join", "replace", "promote", "bootstrap", "restore"] as const;

export type MaintenanceAction = (typeof ACTIONS)[number];

/** A configuration problem that would keep a member from rejoining its cluster after losing its data. */
export type RejoinRisk = "initial-cluster" | "credentials" | "client-urls";

/** How a joining member can authenticate with the root role. */
export interface RootLogin {
  /**
   * - `password`: root has a password.
   * - `certificate`: root has no password, and client certificates identify users.
   * - `certificate-alone`: like `certificate`, but --join-user is set and would be used instead of the certificate.
   * - `other-user`: root can log in with neither a password nor a certificate.
   */
  readonly method: "password" | "certificate" | "certificate-alone" | "other-user";
  /**
   * The common name in the member's certificate, if creating a user of that name with the root role would let the
   * member join. Otherwise empty.
   */
  readonly newUser: string;
}

export class MaintenanceMetrics {
  readonly actions: Map<MaintenanceAction, number>;
  failures = 0;
  hashChecks = 0;
  hasHashMismatch = false;
  /** For each risk that was checked, whether it is present. */
  readonly rejoinRisks: Map<RejoinRisk, boolean> = new Map([["initial-cluster", false]]);
  isAuthEnabled: () => boolean = () => false;
  rootLogin: () => RootLogin | undefined = () => undefined;
  admitsClientsAsPeers: () => boolean = () => false;
  /** Returns the member's configured peer URLs if the cluster has registered the default peer URL for it instead. */
  unregisteredPeerUrls: () => string | undefined = () => undefined;
  /** Returns the names in --initial-cluster that have never been members of the cluster. */
  absentMembers: () => readonly string[] = () => [];

  constructor() {
    this.actions = new Map(ACTIONS.map((action) => [action, 0]));
  }

  count(action: MaintenanceAction): void {
    this.actions.set(action, this.actions.get(action)! + 1);
  }
}

export function maintenanceFamilies(families: MetricFamilies, metrics: MaintenanceMetrics): void {
  families.counter("etcd_ts_maintenance_actions_total", "Automatic actions that this member has completed.", () =>
    [...metrics.actions].map(([action, value]) => ({ labels: { action }, value })),
  );
  families.counter(
    "etcd_ts_maintenance_failures_total",
    "Automatic space maintenance that failed, or that lacked free disk space.",
    () => metrics.failures,
  );
  families.counter(
    "etcd_ts_maintenance_hash_checks_total",
    "Comparisons of a compaction hash with the other members that reached a verdict.",
    () => metrics.hashChecks,
  );
  families.gauge(
    "etcd_ts_maintenance_hash_mismatch",
    "1 if the members' compaction hashes differed when they were last compared.",
    () => Number(metrics.hasHashMismatch),
  );
  families.gauge(
    "etcd_ts_maintenance_rejoin_risk",
    "1 if this member would start a second cluster, or fail to rejoin, after losing its data.",
    () => [...metrics.rejoinRisks].map(([reason, isPresent]) => ({ labels: { reason }, value: Number(isPresent) })),
  );
  families.gauge(
    "etcd_ts_maintenance_join_needs_root",
    "1 if authentication is enabled, so that joining needs the root role.",
    () => Number(metrics.isAuthEnabled()),
  );
  families.gauge(
    "etcd_ts_maintenance_peer_urls_unregistered",
    "1 if this member advertises these peer URLs, but is registered with the default one, as after a restore.",
    () => {
      const urls = metrics.unregisteredPeerUrls();
      return [{ labels: { urls: urls ?? "" }, value: Number(urls !== undefined) }];
    },
  );
}

/** Registers the metrics through which `etcdctl doctor` learns about a member's settings. */
export function adviceFamilies(families: MetricFamilies, metrics: MaintenanceMetrics, configFile: string = ""): void {
  families.gauge(
    "etcd_ts_maintenance_configured_by",
    "Always 1. The form is file, with its path, or flags, which includes variables.",
    () => [{ labels: { form: configFile === "" ? "flags" : "file", path: configFile }, value: 1 }],
  );
  families.gauge(
    "etcd_ts_maintenance_initial_cluster_absent",
    "1 if --initial-cluster is not in force. The label has the listed names that are not members.",
    () => {
      const names = metrics.absentMembers();
      return [{ labels: { names: names.join(",") }, value: Number(names.length > 0) }];
    },
  );
  families.gauge(
    "etcd_ts_maintenance_root_login",
    "1 if authentication is enabled. The labels say how a joining member can get the root role.",
    () => {
      const login = metrics.rootLogin();
      const labels = { method: login?.method ?? "", new_user: login?.newUser ?? "" };
      return [{ labels, value: Number(login !== undefined) }];
    },
  );
  families.gauge(
    "etcd_ts_maintenance_clients_pass_as_peers",
    "1 if authentication is enabled, and a client's certificate would pass at the peer port.",
    () => Number(metrics.admitsClientsAsPeers()),
  );
}
