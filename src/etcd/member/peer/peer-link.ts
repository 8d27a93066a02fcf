/**
 * The dependencies shared by everything that talks to one peer: its Raft streams, its pipeline of POST requests and its
 * snapshot sender.
 */
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { PeerDialer } from "./dialer.ts";
import type { LocalPeer } from "./peer-headers.ts";
import type { PeerCounters } from "./peer-metrics.ts";
import type { PeerStatus } from "./peer-status.ts";
import type { ConnectionTimeouts } from "./stall-watch.ts";
import type { UrlPicker } from "./url-picker.ts";

export interface PeerLink {
  readonly local: LocalPeer;
  readonly peerId: bigint;
  readonly dialer: PeerDialer;
  readonly timeouts: ConnectionTimeouts;
  readonly picker: UrlPicker;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly status: PeerStatus;
  readonly counters: PeerCounters;
  /** Called when messages to the peer were lost. */
  readonly onUnreachable: () => void;
  /** Called when the peer reports that this member was removed from the cluster. */
  readonly onRemoved: () => void;
}
