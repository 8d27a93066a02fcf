/** etcd's defaults as a complete configuration, for programs that embed a member. It has no listen URLs. */

import type { ServerConfig, TlsConfig } from "./config.ts";
import { embeddedDefault, OPTIONS, settingsFrom } from "./options/option-table.ts";

/** TLS settings with no certificate files and no client verification. */
export const NO_TLS: TlsConfig = {
  certFile: "",
  keyFile: "",
  clientCertFile: "",
  clientKeyFile: "",
  clientCertAuth: false,
  trustedCaFile: "",
  crlFile: "",
  autoTls: false,
  allowedCNs: [],
  allowedHostnames: [],
  skipClientSanVerification: false,
};

const FROM_TABLE = settingsFrom(
  OPTIONS.filter(({ field }) => !field.startsWith("program.")),
  embeddedDefault,
) as ServerConfig;

export const DEFAULT_SERVER_CONFIG: ServerConfig = {
  ...FROM_TABLE,
  autoBootstrap: false,
  backendCacheBytes: 0,
  clientMemoryBytes: 0,
  features: {
    CompactHashCheck: false,
    FastLeaseKeepAlive: true,
    InitialCorruptCheck: false,
    LeaseCheckpoint: false,
    LeaseCheckpointPersist: false,
    PriorityRequest: false,
    SetMemberLocalAddr: false,
    StopGRPCServiceOnDefrag: false,
    TxnModeWriteWithSharedBuffer: true,
  },
  featuresText: "",
  clientTls: { ...NO_TLS, ...FROM_TABLE.clientTls },
  logging: { level: "info", format: "json", outputs: ["stderr"], rotation: undefined },
};
