/** etcd's options for metrics, logs and traces, in the order of its help. */
import type { EtcdOptions } from "./fields.ts";

export const MONITORING_OPTIONS: EtcdOptions = {
  enablePprof: {
    name: "enable-pprof",
    kind: "bool",
    default: "false",
    help: 'Serve profiles below "/debug/pprof/" of the client URLs.',
  },
  metrics: {
    name: "metrics",
    kind: "string",
    default: "basic",
    help: "'extensive' adds latency histograms of gRPC methods.",
  },
  listenMetricsUrls: {
    name: "listen-metrics-urls",
    kind: "urls",
    default: "",
    help: "URLs to serve /metrics and /health on; https uses the certificates of the client URLs.",
  },
};

export const LOGGING_OPTIONS: EtcdOptions = {
  "program.log.logger": {
    name: "logger",
    kind: "string",
    default: "zap",
    help: "Kind of log: only 'zap', structured lines.",
  },
  "program.log.outputs": {
    name: "log-outputs",
    kind: "unique-strings",
    default: "default",
    help: "'stdout', 'stderr' or paths of files, comma-separated.",
  },
  "program.log.level": {
    name: "log-level",
    kind: "string",
    default: "info",
    help: "debug, info, warn, error, panic or fatal.",
  },
  "program.log.format": { name: "log-format", kind: "string", default: "json", help: "json or console." },
  "program.log.rotates": {
    name: "enable-log-rotation",
    kind: "bool",
    default: "false",
    help: "Rotate the log file; --log-outputs must have one file.",
  },
  "program.log.rotationJson": {
    name: "log-rotation-config-json",
    needs: "enable-log-rotation",
    kind: "string",
    default: '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    help: "Rotation: maxsize in MB, maxage in days (0: no limit), maxbackups (0: no limit), localtime, compress (gzip).",
  },
  warningUnaryRequestDurationMs: {
    name: "warning-unary-request-duration",
    kind: "duration",
    default: "300ms",
    help: "Warn of unary requests that take longer than this.",
  },
};

export const TRACING_OPTIONS: EtcdOptions = {
  "tracing.enabled": {
    name: "enable-distributed-tracing",
    kind: "bool",
    default: "false",
    help: "Send traces to a collector.",
  },
  "tracing.address": {
    name: "distributed-tracing-address",
    needs: "enable-distributed-tracing",
    kind: "string",
    default: "localhost:4317",
    help: "Address of the collector.",
  },
  "tracing.serviceName": {
    name: "distributed-tracing-service-name",
    needs: "enable-distributed-tracing",
    kind: "string",
    default: "etcd",
    help: "Service name, the same for all members.",
  },
  "tracing.instanceId": {
    name: "distributed-tracing-instance-id",
    needs: "enable-distributed-tracing",
    kind: "string",
    default: "",
    help: "Instance ID, different for each member.",
  },
  "tracing.samplingRatePerMillion": {
    name: "distributed-tracing-sampling-rate",
    needs: "enable-distributed-tracing",
    kind: "int",
    default: "0",
    help: "Spans to sample of a million.",
  },
};
