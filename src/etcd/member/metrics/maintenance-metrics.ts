/** Metrics of the automatic maintenance that a member performs. etcd has none of these metric families. */
import type { MetricFamilies } from "../../../base/metric-families.ts";

const ACTIONS = ["defragment", "disarm", "compact", "join", "replace", "promote", "bootstrap", "restore"] as const;

export type MaintenanceAction = (typeof ACTIONS)[number];

/** A configuration problem that would keep a member from rejoining its cluster after losing its data. */
export type RejoinRisk = "initial-cluster" | "credentials" | "client-urls";

export class MaintenanceMetrics {
  readonly actions: Map<MaintenanceAction, number>;
  failures = 0;
  hashChecks = 0;
  hasHashMismatch = false;
  /** For each risk that was checked, whether it is present. */
  readonly rejoinRisks: Map<RejoinRisk, boolean> = new Map([["initial-cluster", false]]);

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
  families.gauge(
    "etcd_ts_maintenance_rejoin_risk",
    "1 if this member would start a second cluster, or fail to rejoin, after losing its data.",
    () => [...metrics.rejoinRisks].map(([reason, isPresent]) => ({ labels: { reason }, value: Number(isPresent) })),
  );
}

/** Registers the metric through which `etcdctl doctor` learns about a member's settings. */
export function adviceFamilies(families: MetricFamilies, configFile: string = ""): void {
  families.gauge(
    "etcd_ts_maintenance_configured_by",
    "Always 1. The form is file, with its path, or flags, which includes variables.",
    () => [{ labels: { form: configFile === "" ? "flags" : "file", path: configFile }, value: 1 }],
  );
}
