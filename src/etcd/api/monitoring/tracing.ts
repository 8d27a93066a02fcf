/**
 * Sets up distributed tracing (--enable-distributed-tracing, --distributed-tracing-*): a tracer and its span exporter
 * (etcd server/embed/config_tracing.go). As in the OpenTelemetry Go SDK, environment variables add resource attributes,
 * and configure batching, request headers and an HTTP proxy.
 */

import { proxyFromEnvironment } from "../../../wire/client/proxy-from-environment.ts";
import { SpanExporter } from "../../../wire/client/span-exporter.ts";
import type { AttributeValue } from "../../../wire/tracing/span.ts";
import { Tracer } from "../../../wire/tracing/tracer.ts";
import type { TracingConfig } from "../../member/config/config.ts";
import type { Platform } from "../../member/member-environment.ts";

export interface Tracing {
  readonly tracer: Tracer;
  /** Exports the queued spans, waiting at most three seconds. */
  close(): Promise<void>;
}

/** Starts tracing, or returns undefined if it is disabled. */
export function startTracing(
  config: TracingConfig,
  { clock, random, logger }: Pick<Platform, "clock" | "random" | "logger">,
  environment: Readonly<Record<string, string | undefined>>,
): Tracing | undefined {
  if (!config.enabled) return undefined;
  const queueMax = positive(environment["OTEL_BSP_MAX_QUEUE_SIZE"], 2048);
  const batchMax = positive(environment["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"], 512);
  const exporter = new SpanExporter({
    clock,
    random,
    logger,
    address: config.address,
    proxyFor: proxyFromEnvironment(environment),
    headers: headersOf(environment["OTEL_EXPORTER_OTLP_TRACES_HEADERS"] || environment["OTEL_EXPORTER_OTLP_HEADERS"]),
    resource: tracingResource(config, environment),
    limits: {
      queueMax,
      batchMax: Math.min(batchMax, queueMax),
      delayMs: positive(environment["OTEL_BSP_SCHEDULE_DELAY"], 5000),
    },
  });
  const tracer = new Tracer({
    clock,
    random,
    samplingRatePerMillion: config.samplingRatePerMillion,
    onEnd: (span) => exporter.add(span),
  });
  logger.info("distributed tracing setup enabled");
  logger.debug("distributed tracing enabled", {
    address: config.address,
    "service-name": config.serviceName,
    "service-instance-id": config.instanceId,
    "sampling-rate": config.samplingRatePerMillion,
  });
  return { tracer, close: () => exporter.close() };
}

/** Returns the OpenTelemetry resource attributes, sorted by name. Flags override environment variables. */
function tracingResource(
  { serviceName, instanceId }: Pick<TracingConfig, "serviceName" | "instanceId">,
  environment: Readonly<Record<string, string | undefined>>,
): readonly (string | AttributeValue)[] {
  const attributes = new Map(pairsOf(environment["OTEL_RESOURCE_ATTRIBUTES"]));
  attributes.set("service.name", serviceName);
  if (instanceId !== "") attributes.set("service.instance.id", instanceId);
  return [...attributes].sort(([a], [b]) => (a < b ? -1 : 1)).flat();
}

/** Parses a header list, and drops the headers that are not valid in HTTP/2. */
function headersOf(list: string | undefined): Record<string, string> {
  const fit = pairsOf(list).filter(([name, value]) => /^[\w.-]+$/.test(name) && /^[ -~]*$/.test(value));
  return Object.fromEntries(fit.map(([name, value]) => [name.toLowerCase(), value.trim()]));
}

/** Parses `name=value,name=value`, where the values are percent-encoded. */
function pairsOf(list = ""): [string, string][] {
  return list.split(",").flatMap((pair) => {
    const equals = pair.indexOf("=");
    return equals < 0 ? [] : [[pair.slice(0, equals).trim(), unescaped(pair.slice(equals + 1).trim())]];
  });
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    // Text that is not valid percent-encoding is used literally.
    if (error instanceof URIError) return text;
    throw error;
  }
}

function positive(text: string | undefined, otherwise: number): number {
  const value = Number(text ?? "");
  return Number.isSafeInteger(value) && value > 0 ? value : otherwise;
}
