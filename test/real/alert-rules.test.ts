/**
 * Every alert rule under promtool, with plain targets and with the labels that Kubernetes service discovery adds.
 * A new rule needs an entry in CASES.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { absent, repository, run, temporaryFolder } from "./reference.ts";

/** Series to values in promtool's notation, one sample a minute. A list has a value for each of the three members. */
type Series = Readonly<Record<string, string | readonly string[]>>;

interface Case {
  /** Raises exactly one alert. */
  readonly firing: Series;
  readonly quiet: Series;
}

const MINUTES = 120;
const level = (value: number): string => `${value}+0x${MINUTES}`;
const perMinute = (step: number): string => `0+${step}x${MINUTES}`;

/** The alert fires when one member has the `bad` values. */
function oneMember(name: string, good: string, bad: string, others: Series = {}): Case {
  return { firing: { ...others, [name]: [good, good, bad] }, quiet: { ...others, [name]: good } };
}

function slowHistogram(name: string): Case {
  const bucket = (le: string): string => `${name}_bucket{le="${le}"}`;
  const all = perMinute(100);
  return oneMember(bucket("0.01"), all, perMinute(50), { [bucket("2")]: all, [bucket("+Inf")]: all });
}

const day = (days: number): string => level(days * 86_400);
const certificate = (end: string): string =>
  `etcd_ts_certificate_not_${end}_timestamp_seconds{file="cert-file",sha256="01:02:03:04"}`;

const CASES: Readonly<Record<string, Case>> = {
  EtcdMemberDown: oneMember("up", level(1), level(0)),
  EtcdNoQuorum: { firing: { up: [1, 0, 0].map(level) }, quiet: { up: [1, 1, 0].map(level) } },
  EtcdNoLeader: oneMember("etcd_server_has_leader", level(1), level(0)),
  EtcdLeaderChangesOften: oneMember("etcd_server_leader_changes_seen_total", level(9), perMinute(1)),
  EtcdMemberBehind: {
    firing: { etcd_server_proposals_applied_total: [6000, 5900, 0].map(perMinute) },
    quiet: { etcd_server_proposals_applied_total: perMinute(600) },
  },
  EtcdMemberNotGaining: oneMember('etcd_ts_catch_up_not_gaining{member="7",cause="slow"}', level(0), level(1)),
  // All members report the same sick member, which must raise one alert.
  EtcdMemberSick: {
    firing: { 'etcd_ts_member_sick{member="7",cause="cpu-starved"}': level(1) },
    quiet: { 'etcd_ts_member_sick{member="7",cause="unreachable"}': level(1) },
  },
  EtcdSpaceLow: oneMember("etcd_mvcc_db_total_size_in_bytes", level(50), level(90), {
    etcd_server_quota_backend_bytes: level(100),
  }),
  EtcdQuotaForecast: oneMember('etcd_ts_quota_forecast_seconds{resource="/registry/pods/"}', level(9e5), level(600)),
  EtcdQuotaRestricted: {
    firing: {
      etcd_ts_quota_restricted: [0, 0, 1].map(level),
      'etcd_ts_quota_refused_resource{resource="/registry/pods/"}': [0, 0, 1].map(level),
    },
    quiet: { etcd_ts_quota_restricted: level(0) },
  },
  EtcdPrefixQuotaLow: oneMember('etcd_ts_prefix_quota_used_bytes{prefix="/a/"}', level(50), level(95), {
    'etcd_ts_prefix_quota_bytes{prefix="/a/"}': level(100),
  }),
  EtcdSpaceFragmented: oneMember("etcd_mvcc_db_total_size_in_use_in_bytes", level(9e8), level(1e8), {
    etcd_mvcc_db_total_size_in_bytes: level(1e9),
  }),
  EtcdAlarmRaised: oneMember('etcd_debugging_server_alarms{alarm_type="NOSPACE"}', level(0), level(1)),
  EtcdHashMismatch: oneMember("etcd_ts_maintenance_hash_mismatch", level(0), level(1)),
  EtcdDiskDamaged: oneMember('etcd_ts_disk_damaged{part="database"}', level(0), level(1)),
  EtcdDiskRepaired: oneMember('etcd_ts_disk_recent_repairs{method="peer"}', level(0), level(1)),
  EtcdMaintenanceFails: oneMember("etcd_ts_maintenance_failures_total", level(9), perMinute(1)),
  EtcdQuotaRescued: oneMember('etcd_ts_maintenance_actions_total{action="disarm"}', level(9), perMinute(1)),
  EtcdMemberReplaced: oneMember("process_start_time_seconds", level(-3600), perMinute(60), {
    'etcd_ts_maintenance_actions_total{action="replace"}': level(1),
  }),
  EtcdCannotRejoin: oneMember('etcd_ts_maintenance_rejoin_risk{reason="credentials"}', level(0), level(1)),
  EtcdBackupStale: {
    firing: { etcd_ts_backup_restorable_timestamp_seconds: level(60) },
    quiet: { etcd_ts_backup_restorable_timestamp_seconds: [0, 0, 60].map(perMinute) },
  },
  EtcdBackupEnded: oneMember("etcd_ts_backup_ended", level(0), level(1)),
  EtcdBackupFails: oneMember("etcd_ts_backup_failures_total", level(9), perMinute(1)),
  EtcdBackupRivalHistories: oneMember('etcd_ts_backup_rival_histories{history="h"}', level(0), level(1)),
  EtcdBackupClockAhead: oneMember("etcd_ts_backup_restorable_timestamp_seconds", perMinute(60), level(1e6)),
  EtcdFollowerStopped: oneMember('etcd_ts_follow_state{state="stopped"}', level(0), level(1), {
    'etcd_ts_follow_state{state="connecting"}': [1, 0, 0].map(level),
  }),
  // The lag of the stopped one is not reported again.
  EtcdFollowerLagging: {
    firing: {
      etcd_ts_follow_lag_seconds: [level(0.5), perMinute(60), perMinute(60)],
      'etcd_ts_follow_state{state="stopped"}': [0, 0, 1].map(level),
    },
    quiet: { etcd_ts_follow_lag_seconds: level(0.5), 'etcd_ts_follow_state{state="stopped"}': level(0) },
  },
  EtcdShortOfCpu: oneMember("etcd_ts_cpu_wait_ratio", level(0.1), level(0.5)),
  EtcdSyncSlow: slowHistogram("etcd_disk_wal_fsync_duration_seconds"),
  EtcdCommitSlow: slowHistogram("etcd_disk_backend_commit_duration_seconds"),
  EtcdProposalsFail: oneMember("etcd_server_proposals_failed_total", level(9), perMinute(1)),
  EtcdApplySlow: oneMember("etcd_server_slow_apply_total", perMinute(1), perMinute(60)),
  EtcdRequestsFail: oneMember(
    'grpc_server_handled_total{grpc_method="Put",grpc_code="Internal"}',
    level(0),
    perMinute(20),
    {
      'grpc_server_handled_total{grpc_method="Put",grpc_code="OK"}': perMinute(100),
    },
  ),
  EtcdPeerSlow: slowHistogram("etcd_network_peer_round_trip_time_seconds"),
  // A lifetime of a year with ten days left. A certificate of one day, half used, is no reason for an alert.
  EtcdCertificateExpiring: {
    firing: {
      [certificate("after")]: [300, 300, 10].map(day),
      [certificate("before")]: [-65, -65, -355].map(day),
    },
    quiet: { [certificate("after")]: [300, 40, 0.5].map(day), [certificate("before")]: [-65, -3600, -0.5].map(day) },
  },
  EtcdMemoryLow: oneMember("etcd_ts_memory_needed_bytes", level(80), level(95), {
    etcd_ts_memory_limit_bytes: level(100),
  }),
  EtcdDescriptorsLow: oneMember("process_open_fds", level(10), level(90), { process_max_fds: level(100) }),
};

const RULES = join(repository, "contrib/prometheus-rules.yaml");

/** Without a namespace, the targets have only `job` and `instance`. */
function inputSeries(series: Series, namespace?: string): object[] {
  return Object.entries(series).flatMap(([name, values]) =>
    [0, 1, 2].map((at) => {
      const pod = namespace === undefined ? "" : `,namespace="${namespace}",pod="etcd-${at}",node="node-${at}"`;
      const labels = `job="etcd",instance="${namespace ?? "m"}${at}"${pod}`;
      return {
        series: name.includes("{") ? name.replace("{", `{${labels},`) : `${name}{${labels}}`,
        values: typeof values === "string" ? values : values[at],
      };
    }),
  );
}

function scenarios(alert: string, { firing, quiet }: Case): object[] {
  const scenario = (name: string, input: object[], alerts: number): object => ({
    name: `${alert}: ${name}`,
    interval: "1m",
    input_series: input,
    promql_expr_test: [
      {
        expr: `count(ALERTS{alertname="${alert}",alertstate="firing"}) or vector(0)`,
        eval_time: `${MINUTES}m`,
        exp_samples: [{ labels: "{}", value: alerts }],
      },
    ],
  });
  return [
    scenario("plain targets, firing", inputSeries(firing), 1),
    scenario("plain targets, quiet", inputSeries(quiet), 0),
    scenario("pods, quiet", inputSeries(quiet, "a"), 0),
    scenario("pods, firing beside a quiet cluster", [...inputSeries(firing, "a"), ...inputSeries(quiet, "b")], 1),
  ];
}

test("every alert rule has a case", () => {
  const { groups } = parse(readFileSync(RULES, "utf8")) as { groups: { rules: { alert: string }[] }[] };
  assert.deepEqual(Object.keys(CASES).sort(), groups.flatMap(({ rules }) => rules.map(({ alert }) => alert)).sort());
});

test("each alert fires only for its fault, with and without pod labels", { skip: absent("promtool") }, (t) => {
  const folder = temporaryFolder("alerts");
  t.after(folder.remove);
  const path = join(folder.path, "test.yaml");
  const tests = Object.entries(CASES).flatMap(([alert, each]) => scenarios(alert, each));
  writeFileSync(path, JSON.stringify({ rule_files: [RULES], evaluation_interval: "5m", tests }));
  const { code, stdout, stderr } = run(["promtool", "test", "rules", path]);
  assert.equal(code, 0, stdout + stderr);
});
