/**
 * /health, /livez and /readyz with their sub-checks (etcd server/etcdserver/api/etcdhttp/health.go).
 */

import { type DamageError, withoutEntryNames } from "../../../base/errors/damage-error.ts";
import { DifferenceError } from "../../../base/errors/damage-refusal.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { AlarmType, AlarmTypeInfo } from "../../../base/proto/generated/rpc.ts";
import { httpError, isMethod } from "../../../wire/http/http-error.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import type { HttpRouter } from "./router.ts";

/** The member state that the health checks read. */
export interface HealthSource {
  hasLeader(): boolean;
  isLearner(): boolean;
  alarms(): readonly { readonly alarm: number }[];
  /** Returns the damage found on the member's disk, or how its data differs from that of other voters. */
  damage?(): DamageError | undefined;
  /** Returns whether the client port is serving yet. Omitted if the checks are served on the client port itself. */
  servesClients?(): boolean;
  /** Reads one key through the full read path. Resolves with the error message, or undefined on success. */
  probeRead(serializable: boolean): Promise<string | undefined>;
}

export interface HealthCounters {
  success: number;
  failures: number;
  /** The success and error counts and the last result of each check, keyed by "livez/name" or "readyz/name". */
  readonly checks: Map<string, { type: string; name: string; success: number; error: number; last: 0 | 1 }>;
}

const NOT_SERVING = "the client port does not serve yet";

type Check = () => Promise<string | undefined>;

/** The query parameters of a /health request. */
export interface HealthQuery {
  /** The names of alarms to ignore. */
  readonly excluded: ReadonlySet<string>;
  readonly serializable: boolean;
}

/** The health endpoints and their shared counters. */
export class HealthPages {
  readonly counters: HealthCounters = { success: 0, failures: 0, checks: new Map() };
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Installs a member's /health, /livez and /readyz. */
  install(router: HttpRouter, source: HealthSource): void {
    this.installPage(router, "/health", (query) => healthReason(source, this.#logger, query));
    const reads: Readonly<Record<"serializable" | "linearizable", Check>> = {
      serializable: () => source.probeRead(true),
      linearizable: () => source.probeRead(false),
    };
    this.#installChecks(router, "livez", new Map([["serializable_read", reads.serializable]]));
    this.#installChecks(
      router,
      "readyz",
      new Map<string, Check>([
        [
          "data_corruption",
          async () => {
            if (source.alarms().some((a) => a.alarm === AlarmType.CORRUPT)) return "alarm activated: CORRUPT";
            const damage = source.damage?.();
            if (damage instanceof DifferenceError) return `this member serves no data: ${damage.reason}`;
            return damage === undefined ? undefined : `the disk is damaged: ${withoutEntryNames(damage.message)}`;
          },
        ],
        ["serializable_read", reads.serializable],
        ["linearizable_read", reads.linearizable],
        ["non_learner", async () => (source.isLearner() ? "not supported for learner" : undefined)],
      ]),
      // DIVERGES: etcd can report ready before its client port serves. This is not a named check, so that the list of
      // checks stays the same as etcd's.
      () => (source.servesClients?.() === false ? `[-]client_port failed: ${NOT_SERVING}\n` : ""),
    );
  }

  /** Installs an endpoint in the format of /health. `check` resolves with the failure reason, or "" if healthy. */
  installPage(router: HttpRouter, path: string, check: (query: HealthQuery) => Promise<string>): void {
    router.on(path, (exchange) => {
      if (!isMethod(exchange, "GET")) {
        this.#logger.warn("/health error", { "status-code": 405 });
        return;
      }
      const query = new URLSearchParams(exchange.query);
      void check({
        excluded: new Set(query.getAll("exclude")),
        serializable: query.get("serializable") === "true",
      }).then((reason) => {
        const body = JSON.stringify({ health: reason === "" ? "true" : "false", reason });
        if (reason === "") {
          this.counters.success++;
          exchange.respond(200, { "content-type": "text/plain; charset=utf-8" }, body);
          return;
        }
        this.counters.failures++;
        this.#logger.warn("/health error", { output: body, "status-code": 503 });
        httpError(exchange, 503, body);
      });
    });
  }

  /**
   * Installs /livez or /readyz, and a sub-path for each check. `veto` returns a line of output that fails the main
   * endpoint, or "".
   */
  #installChecks(
    router: HttpRouter,
    type: "livez" | "readyz",
    checks: ReadonlyMap<string, Check>,
    veto?: () => string,
  ): void {
    const serve = (exchange: HttpExchange, names: readonly string[]): void => {
      if (!isMethod(exchange, "GET")) {
        this.#logger.warn("Health request error", { path: exchange.path, "status-code": 405 });
        return;
      }
      void this.#run(type, names, checks).then((result) => {
        const vetoed = exchange.path === `/${type}` ? (veto?.() ?? "") : "";
        const text = result.text + vetoed;
        if (!result.ok || vetoed !== "") {
          this.#logger.error("Health check error", { path: exchange.path, reason: text, "status-code": 503 });
          httpError(exchange, 503, text);
          return;
        }
        const verbose = new URLSearchParams(exchange.query).has("verbose");
        exchange.respond(
          200,
          { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff" },
          `${verbose ? text : ""}ok\n`,
        );
      });
    };
    router.on(`/${type}`, (exchange) => {
      const excluded = new Set(new URLSearchParams(exchange.query).getAll("exclude"));
      serve(
        exchange,
        [...checks.keys()].filter((name) => !excluded.delete(name)),
      );
      excluded.delete("");
      if (excluded.size > 0)
        this.#logger.warn("some health checks cannot be excluded", {
          "missing-health-checks": [...excluded].map((n) => `"${n}"`).join(","),
        });
    });
    for (const name of checks.keys()) router.on(`/${type}/${name}`, (exchange) => serve(exchange, [name]));
  }

  async #run(
    type: string,
    names: readonly string[],
    checks: ReadonlyMap<string, Check>,
  ): Promise<{ text: string; ok: boolean }> {
    let text = "";
    let ok = true;
    for (const name of names) {
      const error = await checks.get(name)!();
      const key = `${type}/${name}`;
      const counter = this.counters.checks.get(key) ?? { type, name, success: 0, error: 0, last: 1 };
      this.counters.checks.set(key, counter);
      if (error === undefined) {
        counter.success++;
        counter.last = 1;
        text += `[+]${name} ok\n`;
      } else {
        counter.error++;
        counter.last = 0;
        text += `[-]${name} failed: ${error}\n`;
        ok = false;
      }
    }
    return { text, ok };
  }
}

/** Returns the reason why /health fails, or "" if the member is healthy. */
async function healthReason(source: HealthSource, logger: Logger, query: HealthQuery): Promise<string> {
  for (const { alarm } of source.alarms()) {
    // Alarms are excluded by their protobuf enum name, or by number if the type has no name.
    const name = AlarmTypeInfo.nameByValue.get(alarm) ?? String(alarm);
    if (query.excluded.has(name)) {
      logger.debug("/health excluded alarm", { alarm: name });
      continue;
    }
    logger.warn("serving /health false due to an alarm", { alarm: name });
    return `ALARM ${alarm === AlarmType.NOSPACE || alarm === AlarmType.CORRUPT ? name : "UNKNOWN"}`;
  }
  // Ignore damage for `serializable`, which liveness probes use. A damaged member still votes, and would fail to start
  // if the probe restarted it.
  const damage = query.serializable ? undefined : source.damage?.();
  if (damage instanceof DifferenceError) return `DATA DIFFERS:${damage.reason}`;
  if (damage !== undefined) return `DISK DAMAGED:${withoutEntryNames(damage.message)}`;
  if (!query.serializable && !source.hasLeader()) {
    logger.warn("serving /health false; no leader");
    return "RAFT NO LEADER";
  }
  const error = await source.probeRead(query.serializable);
  if (error === undefined)
    return query.serializable || source.servesClients?.() !== false ? "" : `NOT READY:${NOT_SERVING}`;
  logger.warn("serving /health false; Range fails", { error });
  return `RANGE ERROR:${error}`;
}
