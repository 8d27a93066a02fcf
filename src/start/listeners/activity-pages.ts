/**
 * Serves `GET /etcd-ts/activity`, the page that reports a member's activity: what it is doing while it starts or
 * repairs itself, and what blocks it (`member-activity.ts`). On a peer port, the page has this member's report. On a
 * client port, it also has the reports of all peers, fetched for that request, because the caller may lack a peer
 * certificate and the peers' client ports may be closed.
 */
import { readFileSync } from "node:fs";
import { idHex, utf8Text } from "../../base/bytes.ts";
import { withoutEntryNames } from "../../base/errors/damage-error.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { sleep } from "../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import {
  ACTIVITY_ALPN,
  ACTIVITY_PATH,
  type Activity,
  type ActivityReport,
  type ListedMember,
  parseActivityPage,
} from "../../base/member-activity.ts";
import { RELEASE } from "../../base/release.ts";
import type { ActivityBoard } from "../../etcd/member/activity-board.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { redactUrls } from "../../etcd/member/config/options/secrets.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { DialError, type PeerDialer } from "../../etcd/member/peer/dialer.ts";
import type { PeerNetwork } from "../../etcd/member/peer/peer-network.ts";
import { parseUrlsMap } from "../../etcd/state/membership/member-urls.ts";
import { isMethod } from "../../wire/http/http-error.ts";
import type { HttpExchange, HttpHandler } from "../../wire/http/http-exchange.ts";
import type { ServerTls } from "../../wire/tls/server-tls.ts";
import { readCertificates } from "../../wire/tls/shared-authority.ts";
import { peerDialer } from "./peers.ts";

/** The parts of a running member that the activity pages report on. */
type ReportingMember = Pick<Member, "clusterId" | "memberId" | "config" | "state" | "leader">;

/** Shorter than the dial timeout of `etcdctl doctor`, which waits for the whole page. */
const PEER_TIMEOUT_MS = 1200;
/** The delay before a second dial. A starting member closes its peer port briefly when it switches listeners. */
const REDIAL_MS = 100;
const PAGE_BYTES_MAX = 64 * 1024;

export interface Run {
  readonly member: ReportingMember;
  readonly network: PeerNetwork;
  readonly isRestarted: boolean;
}

export class ActivityPages {
  /** The running member and its peer network. Undefined while no member runs. */
  run: Run | undefined;
  readonly #config: ServerConfig;
  readonly #platform: Platform;
  readonly #board: ActivityBoard;
  readonly #tls: ServerTls;
  /** The pending fetch of the peers' reports. Concurrent requests share it. */
  #pendingReports: Promise<ActivityReport[]> | undefined;

  constructor(config: ServerConfig, platform: Platform, parts: { board: ActivityBoard; tls: ServerTls }) {
    this.#config = config;
    this.#platform = platform;
    this.#board = parts.board;
    this.#tls = parts.tls;
  }

  readonly forPeers: HttpHandler = (exchange) => {
    if (isMethod(exchange, "GET")) this.#respond(exchange, []);
  };

  readonly forClients: HttpHandler = (exchange) => {
    if (!isMethod(exchange, "GET")) return;
    this.#pendingReports ??= this.#fetchPeerReports().finally(() => (this.#pendingReports = undefined));
    void this.#pendingReports.then((peers) => this.#respond(exchange, peers, this.#listWithoutLeader()));
  };

  #listWithoutLeader(): ListedMember[] | undefined {
    if (this.run?.member.leader !== 0n) return undefined;
    return this.run.member.state.cluster.members().map(({ id, name, isLearner, peerURLs, clientURLs }) => ({
      id: idHex(id),
      name,
      isLearner,
      peerUrls: peerURLs,
      clientUrls: clientURLs,
    }));
  }

  #respond(exchange: HttpExchange, peers: readonly ActivityReport[], memberList?: readonly ListedMember[]): void {
    const { name, advertisePeerUrls, advertiseClientUrls } = this.#config;
    const urls = { peerUrls: urlTexts(advertisePeerUrls), clientUrls: urlTexts(advertiseClientUrls) };
    const { activity, servingSeconds } = this.#board.report();
    const [join] = readCertificates(this.#config.joinCert, (path) => readFileSync(path));
    const own: ActivityReport = {
      name,
      release: RELEASE,
      ...urls,
      isRestarted: this.run?.isRestarted,
      isAuto: this.#config.autoBootstrap,
      hasBackupUrl: this.#config.backupUrl !== "",
      joinCertificate: join && {
        serial: join.serialNumber,
        notBeforeMs: Date.parse(join.validFrom),
        notAfterMs: Date.parse(join.validTo),
      },
      activity: activity && this.#redacted(activity),
      servingSeconds,
      memberList,
    };
    const headers = { "content-type": "application/json", "cache-control": "no-store" };
    exchange.respond(200, headers, JSON.stringify({ members: [own, ...peers] }));
  }

  /**
   * Returns the activity with secrets removed, and with the cluster ID and the number of voters added. The page needs
   * no login, and the `obstacle` text may quote a URL with a password, or name a damaged database entry such as a user.
   */
  #redacted(activity: Activity): Activity {
    const member = this.run?.member;
    const listed = parseUrlsMap(this.#config.initialCluster);
    return {
      ...activity,
      obstacle: activity.obstacle && withoutEntryNames(redactUrls(activity.obstacle)),
      clusterId: member && idHex(member.clusterId),
      voters: member?.state.cluster.votingMembers().length ?? (listed.ok ? listed.members.size : undefined),
    };
  }

  /** Fetches the activity reports of all reachable peers. Never rejects. */
  async #fetchPeerReports(): Promise<ActivityReport[]> {
    if (this.run === undefined) return [];
    const { member, network } = this.run;
    const members = member.state.cluster.members();
    const others = members.filter(({ id }) => id !== member.memberId);
    // Also query the URLs of removed members: a member that replaces itself is unlisted between its removal and its
    // re-addition.
    const former = network.formerUrls().filter((url) => !members.some(({ peerURLs }) => peerURLs.includes(url)));
    const dialer = peerDialer(member.config, { ...this.#platform, logger: SILENT_LOGGER }, () => ({
      ...this.#tls.dialPeers(),
      ALPNProtocols: ["http/1.1", ACTIVITY_ALPN],
    }));
    const fetchReport = async (url: string): Promise<ActivityReport[]> => {
      const report = await this.#fetchReport(dialer, url);
      if (report === undefined || (former.includes(url) && report.servingSeconds !== undefined)) return [];
      // Include the URL from the member list, even if the peer's flags advertise other URLs.
      return [{ ...report, peerUrls: [...new Set([url, ...report.peerUrls])] }];
    };
    const reports = await Promise.all([...others.flatMap(({ peerURLs }) => peerURLs), ...former].map(fetchReport));
    dialer.close();
    return reports.flat();
  }

  async #fetchReport(dialer: PeerDialer, url: string): Promise<ActivityReport | undefined> {
    const { clock } = this.#platform;
    const endMs = clock.now() + PEER_TIMEOUT_MS;
    for (let attempt = 0; attempt < 2 && clock.now() < endMs; attempt++) {
      if (attempt > 0) await sleep(clock, REDIAL_MS);
      const dialed = dialer.dial({ method: "GET", url: url + ACTIVITY_PATH, headers: {}, body: undefined });
      const timer = clock.setTimer(Math.max(0, endMs - clock.now()), () => dialed.abort("request timed out"));
      try {
        const response = await dialed.response;
        return parseActivityPage(utf8Text(await response.body(PAGE_BYTES_MAX)))[0];
      } catch (error) {
        if (!(error instanceof DialError)) return undefined;
      } finally {
        timer.cancel();
      }
    }
    return undefined;
  }
}
