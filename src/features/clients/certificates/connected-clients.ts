/** Judges the certificates of the open client connections, each once however many connections have it. */
import { X509Certificate } from "node:crypto";
import { latin1 } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { Slices } from "../../../base/io/slices.ts";
import type { ClientCertificate, MemberCertificates } from "../../../base/proto/certificate-methods.ts";
import type { ConnectionInfo } from "../../../wire/socket/connection-info.ts";
import { summaryOf } from "../../../wire/tls/certificate-summary.ts";
import type { PortFiles } from "./port-files.ts";

/** A group names this many certificates. The others are counted, and are named once the first have been replaced. */
export const LISTED_MAX = 100;

interface Group {
  readonly anchor: string | undefined;
  readonly isRejected: boolean;
  connections: number;
  certificates: number;
  readonly listed: ClientCertificate[];
}

export async function judgeClients(
  open: Iterable<ConnectionInfo>,
  files: PortFiles,
  { clock, budgetMs }: { readonly clock: Clock; readonly budgetMs: number },
): Promise<Pick<MemberCertificates, "clients" | "uncheckedClients">> {
  const endMs = clock.now() + budgetMs;
  const slices = new Slices(clock);
  const groups = new Map<string, Group>();
  /** The group of each certificate that was seen, or undefined if it came too late. */
  const seen = new Map<string, Group | undefined>();
  let uncheckedClients = 0;
  for (const connection of [...open]) {
    if (slices.isOver) await slices.next();
    const chain = connection.tls?.peerChain;
    if (chain === undefined) continue;
    const key = latin1(chain.raw);
    if (!seen.has(key) && clock.now() >= endMs) {
      seen.set(key, undefined);
      uncheckedClients++;
    } else if (!seen.has(key)) {
      const { anchor, rejection } = await files.verdict(chain);
      const isRejected = rejection !== undefined;
      const empty: Group = { anchor, isRejected, connections: 0, certificates: 0, listed: [] };
      const group = groups.getOrInsert(`${anchor} ${isRejected}`, empty);
      const host = connection.remoteAddress.replace(/:\d+$/, "");
      if (group.certificates++ < LISTED_MAX)
        group.listed.push({ ...summaryOf(new X509Certificate(chain.raw)), host, rejection });
      seen.set(key, group);
    }
    const group = seen.get(key);
    if (group !== undefined) group.connections++;
  }
  return { clients: [...groups.values()], uncheckedClients };
}
