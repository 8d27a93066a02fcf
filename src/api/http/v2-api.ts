/** Tells clients of the removed v2 API why they fail. DIVERGES: etcd responds with a bare 404. */
import type { Logger } from "../../io/logger.ts";
import { httpError } from "../../net/transport/http/http-answer.ts";
import type { HttpHandler } from "../../net/transport/http/http-exchange.ts";
import type { HttpRouter } from "./router.ts";

const STEP = "use a v3 client: etcd3 instead of etcd in Patroni's configuration, or ETCDCTL_API=3 for an old etcdctl";

/** Logs only the first request, since such clients retry without end. */
export function refuseV2Api(router: HttpRouter, logger?: Logger): void {
  let hasLogged = false;
  const refuse: HttpHandler = (exchange) => {
    if (!hasLogged) logger?.warn("a client requested the removed v2 API (/v2)", { "next-step": STEP });
    hasLogged = true;
    httpError(exchange, 404, `404 page not found: the v2 API was removed in etcd 3.6; ${STEP}`);
  };
  router.on("/v2", refuse);
  router.on("/v2/", refuse);
}
