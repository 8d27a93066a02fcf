/**
 * Logs the configured quota, and warns of sizes that are accepted but exceed etcd's recommendations (etcd
 * server/etcdserver/server.go, storage/quota.go).
 */

import type { Logger } from "../../../base/io/logger.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import type { ServerConfig } from "./config.ts";
import { DEFAULT_QUOTA_BYTES } from "./member-config.ts";

const RECOMMENDED_REQUEST_BYTES = 10 * 1024 * 1024;
const RECOMMENDED_QUOTA_BYTES = 8 * 1024 * 1024 * 1024;

/** Logs the backend quota. `bytes` is 0 for the default, and negative for no quota. */
export function logQuota(bytes: number, logger: Logger): void {
  const size = bytes === 0 ? DEFAULT_QUOTA_BYTES : bytes;
  const fields = { "quota-name": "v3-applier", "quota-size-bytes": size };
  if (bytes < 0) logger.info("disabled backend quota", fields);
  else
    logger.info(`enabled backend quota${bytes === 0 ? " with default value" : ""}`, {
      ...fields,
      "quota-size": humanBytes(size),
    });
}

export function warnOfSizes(
  { maxRequestBytes, quotaBackendBytes }: Pick<ServerConfig, "maxRequestBytes" | "quotaBackendBytes">,
  logger: Logger,
): void {
  if (maxRequestBytes > RECOMMENDED_REQUEST_BYTES) {
    logger.warn("exceeded recommended request limit", {
      "max-request-bytes": maxRequestBytes,
      "max-request-size": humanBytes(maxRequestBytes),
      "recommended-request-bytes": RECOMMENDED_REQUEST_BYTES,
      "recommended-request-size": humanBytes(RECOMMENDED_REQUEST_BYTES),
    });
  }
  if (quotaBackendBytes > RECOMMENDED_QUOTA_BYTES) {
    logger.warn("quota exceeds the maximum value", {
      "quota-name": "v3-applier",
      "quota-size-bytes": quotaBackendBytes,
      "quota-size": humanBytes(quotaBackendBytes),
      "quota-maximum-size-bytes": RECOMMENDED_QUOTA_BYTES,
      "quota-maximum-size": humanBytes(RECOMMENDED_QUOTA_BYTES),
    });
  }
}
