/** What the Watch service needs of the server that it stands in. */
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import type { ResponseHeaderEncoder } from "../../core/kv/response-header.ts";
import type { WatchHub } from "../../core/watch/watch-hub.ts";
import type { Clock } from "../../io/clock.ts";
import type { Random } from "../../io/random.ts";

export interface WatchServer {
  readonly hub: WatchHub;
  readonly header: ResponseHeaderEncoder;
  readonly clock: Clock;
  readonly random: Random;
  /** From this size on a response is split for watches that asked for fragments: max-request-bytes + 512 KiB. */
  readonly fragmentBytesMax: number;
  /** Flag watch-progress-notify-interval. Each stream adds up to a tenth of it. */
  readonly progressIntervalMs: number;
  /**
   * Undefined when the caller may read the range (always, while authentication is off). Bytes are as the client sent
   * them.
   */
  checkWatch(identity: AuthInfo | undefined, key: Uint8Array, rangeEnd: Uint8Array): EtcdError | undefined;
}
