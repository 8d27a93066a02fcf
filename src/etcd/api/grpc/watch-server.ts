/** The interface through which the Watch service uses its server. */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Random } from "../../../base/io/random.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import type { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import type { WatchHub } from "../../state/watch/watch-hub.ts";

export interface WatchServer {
  readonly hub: WatchHub;
  readonly header: ResponseHeaderEncoder;
  readonly clock: Clock;
  readonly random: Random;
  /** The size from which a response is split, for watches that set `fragment`: --max-request-bytes + 512 KiB. */
  readonly fragmentBytesMax: number;
  /** The value of --watch-progress-notify-interval. Each stream adds up to 10% of jitter. */
  readonly progressIntervalMs: number;
  /**
   * Returns an error if the caller may not read the range. Always undefined while authentication is off. `key` and
   * `rangeEnd` are in the form that the client sent.
   */
  checkWatch(identity: AuthInfo | undefined, key: Uint8Array, rangeEnd: Uint8Array): EtcdError | undefined;
}
