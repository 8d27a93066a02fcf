/** Builds member 1's link to peer 2, with the dependencies that a test overrides. */
import type { Clock } from "../../src/base/io/clock.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import type { PeerLink } from "../../src/etcd/member/peer/peer-link.ts";
import { PeerCounters } from "../../src/etcd/member/peer/peer-metrics.ts";
import { PeerStatus } from "../../src/etcd/member/peer/peer-status.ts";
import { DEFAULT_TIMEOUTS } from "../../src/etcd/member/peer/stall-watch.ts";
import { UrlPicker } from "../../src/etcd/member/peer/url-picker.ts";

export function peerLink(clock: Clock, parts: Partial<PeerLink>): PeerLink {
  const { logger = SILENT_LOGGER, counters = new PeerCounters() } = parts;
  return {
    local: { memberId: 1n, clusterId: 9n, peerUrls: ["http://self"] },
    peerId: 2n,
    dialer: {
      dial: () => {
        throw new Error("nothing is to be dialled");
      },
      close: () => undefined,
    },
    timeouts: DEFAULT_TIMEOUTS,
    picker: new UrlPicker(["http://one"]),
    clock,
    logger,
    status: new PeerStatus(2n, { clock, logger, counters }),
    counters,
    onUnreachable: () => undefined,
    onRemoved: () => undefined,
    ...parts,
  };
}
