/** The RPCs of `base/proto/certificate-methods.ts`. They do all their work when called, and keep nothing. */
import { X509Certificate } from "node:crypto";
import { idHex, utf8, utf8Text } from "../../../base/bytes.ts";
import { textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { isSecure } from "../../../base/go/go-url.ts";
import { yieldTurn } from "../../../base/io/clock.ts";
import {
  type CertificateTrial,
  LIST_CERTIFICATES,
  type ListCertificatesRequest,
  type MemberCertificates,
  type PeerHandshake,
  type PortKind,
  TRY_CERTIFICATES,
  type TryCertificatesRequest,
  type Verdict,
} from "../../../base/proto/certificate-methods.ts";
import { SnapshotResponse } from "../../../base/proto/generated/rpc.ts";
import type { CallGate } from "../../../etcd/api/grpc/call-gate.ts";
import { unaryMethod } from "../../../etcd/api/grpc/unary-method.ts";
import type { Member } from "../../../etcd/member/member.ts";
import type { GrpcMethod } from "../../../wire/grpc/server-call.ts";
import type { ConnectionInfo } from "../../../wire/socket/connection-info.ts";
import type { OfferedChain } from "../../../wire/socket/second-opinion.ts";
import type { ServerTls } from "../../../wire/tls/server-tls.ts";
import { requireReaderOfAllKeys } from "../permission.ts";
import { judgeClients } from "./connected-clients.ts";
import { type DialerOf, tryHandshake } from "./peer-handshakes.ts";
import { chainOf, freshDialTls, PortFiles } from "./port-files.ts";
import type { RecentClients } from "./recent-clients.ts";

/** The member's TLS, and the way to dial a peer with other options. */
export interface MemberTls extends ServerTls {
  readonly dialerOf: DialerOf;
}

/** A member has at most four chains, and a chain has two or three certificates. */
const CHAINS_MAX = 256;
const CHAIN_LENGTH_MAX = 16;
const BUDGET_MS_MAX = 300_000;

export function certificateMethods(
  member: Member,
  parts: {
    readonly gate: CallGate;
    readonly tls: MemberTls | undefined;
    readonly open: Iterable<ConnectionInfo>;
    readonly recent: RecentClients;
  },
): [path: string, method: GrpcMethod][] {
  const { gate, tls, open, recent } = parts;
  const serve = <Q>(method: typeof LIST_CERTIFICATES, handle: (request: Partial<Q>) => Promise<object>) =>
    unaryMethod(gate, { ...method, learnerMay: true }, async ({ blob }, identity) => {
      requireReaderOfAllKeys(member, identity);
      const request = validated("it is no JSON object", () => ({ ...JSON.parse(utf8Text(blob) || "{}") }));
      return SnapshotResponse.create({ blob: utf8(JSON.stringify(await handle(request))) });
    });
  return [
    serve<ListCertificatesRequest>(LIST_CERTIFICATES, async ({ budgetMs }): Promise<MemberCertificates> => {
      const ports = loadPorts(member, tls);
      const files = ports.get("client");
      const limits = { clock: member.clock, budgetMs: Math.min(Number(budgetMs) || 1000, BUDGET_MS_MAX) };
      const endMs = member.clock.now() + limits.budgetMs;
      const connected = files?.isLoaded ? await judgeClients(open, files, limits) : undefined;
      const past = files?.isLoaded ? await recent.list(files, endMs) : undefined;
      return {
        memberId: idHex(member.memberId),
        ports: [...ports.values()].map(({ description }) => description),
        clients: connected?.clients ?? [],
        recentClients: past?.clients ?? [],
        recentMs: recent.coveredMs,
        // Most connected clients are in both lists.
        uncheckedClients: Math.max(connected?.uncheckedClients ?? 0, past?.unchecked ?? 0),
      };
    }),
    serve<TryCertificatesRequest>(TRY_CERTIFICATES, async ({ chains = [] }): Promise<CertificateTrial> => {
      if (!Array.isArray(chains) || chains.length > CHAINS_MAX) throw invalid(`it needs at most ${CHAINS_MAX} chains`);
      const ports = loadPorts(member, tls);
      const verdicts: (Verdict | null)[] = [];
      for (const tried of chains) {
        const chain = validated("a chain is not DER in base64, or too long", () => decodedChain(tried.chain));
        const files = ports.get(tried.port);
        if (files?.isLoaded !== true) verdicts.push(null);
        else verdicts.push(tried.isServer ? { anchor: files.anchorOf(chain) } : await files.verdict(chain));
        await yieldTurn(member.clock);
      }
      return { memberId: idHex(member.memberId), verdicts, handshakes: tls ? await dialPeers(member, tls) : [] };
    }),
  ];
}

function loadPorts(member: Member, tls: ServerTls | undefined): Map<PortKind, PortFiles> {
  const ports = new Map<PortKind, PortFiles>();
  if (tls?.client !== undefined) ports.set("client", new PortFiles(member, tls.settings.client));
  if (tls?.peer !== undefined && member.config.listenPeerUrls.some(isSecure))
    ports.set("peer", new PortFiles(member, tls.settings.peer));
  // A restart creates the files of --auto-tls anew if they are missing.
  for (const [kind, { isLoaded }] of ports) if (!isLoaded && tls!.settings[kind].isSelfSigned) ports.delete(kind);
  return ports;
}

/** Dials only the URLs in the member list, never an address from the request. */
function dialPeers(member: Member, { settings, dialerOf }: MemberTls): Promise<PeerHandshake[]> {
  const peers = member.state.cluster.members().filter(({ id }) => id !== member.memberId);
  const targets = peers.flatMap(({ id, peerURLs }) =>
    peerURLs.filter((url) => /^(https|unixs):/.test(url)).map((url) => ({ memberId: idHex(id), url })),
  );
  const tls = targets.length === 0 ? undefined : freshDialTls(member, settings.peer);
  const unloaded = { outcome: "unknown", reason: "its TLS files cannot be loaded" } as const;
  return Promise.all(
    targets.map(async (target) => ({
      ...target,
      ...(tls === undefined ? unloaded : await tryHandshake(target.url, { tls, dialerOf, clock: member.clock })),
    })),
  );
}

function decodedChain(encoded: readonly string[]): OfferedChain {
  if (encoded.length === 0 || encoded.length > CHAIN_LENGTH_MAX) throw new RangeError();
  return chainOf(encoded.map((text) => new X509Certificate(Buffer.from(text, "base64")).raw));
}

function validated<T>(fault: string, parse: () => T): T {
  try {
    return parse();
  } catch {
    throw invalid(fault);
  }
}

function invalid(fault: string): Error {
  return textError(GrpcCode.InvalidArgument, `invalid request for certificates: ${fault}`);
}
