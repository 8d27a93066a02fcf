/**
 * `--initial-advertise-peer-urls` counts only at the first start. After a move, or a restore with other URLs, the other
 * members keep dialing the stored ones. DIVERGES: etcd does not mention it.
 */
import { idHex } from "../base/bytes.ts";
import { urlTexts } from "../base/go/go-url.ts";
import type { Member } from "../core/membership/member.ts";
import type { Logger } from "../io/logger.ts";
import type { ServerConfig } from "./config.ts";

const FLAG_DEFAULT = "http://localhost:2380";

const listText = (urls: readonly string[]): string => [...new Set(urls)].sort().join(",");

/** `stored`: this member's record in the member list, which a joining member does not have yet. */
export function warnOfStalePeerUrls(
  stored: Member | undefined,
  config: Pick<ServerConfig, "advertisePeerUrls" | "listenPeerUrls">,
  logger: Logger,
): void {
  // An embedded member may have no peer listener at all.
  if (stored === undefined || config.listenPeerUrls.length === 0) return;
  const configured = listText(urlTexts(config.advertisePeerUrls));
  if (configured === listText(stored.peerURLs)) return;
  // A restart may omit the flag, and its default says nothing about a member that listens elsewhere.
  if (configured === FLAG_DEFAULT && configured !== listText(urlTexts(config.listenPeerUrls))) return;
  const command = `etcdctl member update ${idHex(stored.id)} --peer-urls=${configured}`;
  logger.warn("the stored peer URLs differ from --initial-advertise-peer-urls; other members dial the stored ones", {
    "stored-peer-urls": stored.peerURLs,
    "initial-advertise-peer-urls": urlTexts(config.advertisePeerUrls),
    hint: `correct the flag or, if this member has moved, run: ${command}`,
  });
}
