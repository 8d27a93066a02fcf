/**
 * Responds to requests for removed or disabled APIs with a 404 that explains the cause.
 * DIVERGES: etcd responds with a bare 404.
 */
import type { Logger } from "../../../base/io/logger.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpHandler } from "../../../wire/http/http-exchange.ts";
import type { HttpRouter } from "./router.ts";

interface AbsentApi {
  readonly paths: readonly string[];
  readonly warning: string;
  readonly cause: string;
  readonly step: string;
}

const V2: AbsentApi = {
  paths: ["/v2", "/v2/"],
  warning: "a client requested the removed v2 API (/v2)",
  cause: "the v2 API was removed in etcd 3.6",
  step: "use a v3 client: etcd3 instead of etcd in Patroni's configuration, or ETCDCTL_API=3 for an old etcdctl",
};

const V3_ALPHA: AbsentApi = {
  paths: ["/v3alpha", "/v3alpha/"],
  warning: "a client requested the removed prefix /v3alpha",
  cause: "the prefix /v3alpha was removed in etcd 3.4",
  step: "use /v3 instead, as in /v3/kv/range. Many clients have a setting for it, such as api_path",
};

const GATEWAY: AbsentApi = {
  paths: ["/v3", "/v3/"],
  warning: "a client requested the JSON gateway (/v3), which is off",
  cause: "the JSON gateway is off",
  step: "set enable-grpc-gateway to true, or use gRPC",
};

export function refuseV2Api(router: HttpRouter, logger?: Logger): void {
  refuse(router, V2, logger);
}

export function refuseV3Alpha(router: HttpRouter, logger: Logger): void {
  refuse(router, V3_ALPHA, logger);
}

export function refuseGateway(router: HttpRouter, logger: Logger): void {
  refuse(router, GATEWAY, logger);
}

/** Installs the 404 handler. It logs only the first request, because such clients retry forever. */
function refuse(router: HttpRouter, { paths, warning, cause, step }: AbsentApi, logger: Logger | undefined): void {
  let hasLogged = false;
  const handler: HttpHandler = (exchange) => {
    if (!hasLogged) logger?.warn(warning, { "next-step": step });
    hasLogged = true;
    httpError(exchange, 404, `404 page not found: ${cause}; ${step}`);
  };
  for (const path of paths) router.on(path, handler);
}
