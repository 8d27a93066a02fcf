/**
 * Streams a copy of the database to another member that is repairing itself. No leader is needed: the receiver decides
 * whether it can use the copy.
 */
import { createHash } from "node:crypto";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { entryCheck } from "../entry-check.ts";
import type { MemberHost } from "../member-host.ts";
import type { DatabaseCopy } from "../peer/peer-server.ts";

type DatabaseCopyHost = Pick<MemberHost, "damage" | "features" | "isStopping" | "memberId" | "state">;

/** The number of bytes that are hashed and sent in one turn. */
const CHUNK_BYTES = 128 * 1024;

/**
 * Opens the copy. Rejects if the member knows that its database is damaged or differs from the majority's. If that is
 * found during the transfer, the stream fails before its final chunk, the checksum.
 */
export async function openDatabaseCopy(member: DatabaseCopyHost): Promise<DatabaseCopy> {
  const requireIntact = (): void => {
    if (member.damage.database !== undefined) throw member.damage.database;
    if (member.state.alarms.get(AlarmType.CORRUPT).some(({ memberID }) => memberID === member.memberId))
      throw new Error("a CORRUPT alarm names this member");
  };
  await member.features.proof.untilCompared();
  requireIntact();
  const { backend } = member.state;
  const snapshot = await backend.snapshot();
  snapshot.chunkBytes = CHUNK_BYTES;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    const hash = createHash("sha256");
    let bytes = 0;
    for await (const chunk of snapshot.chunks(entryCheck(backend.path))) {
      requireIntact();
      hash.update(chunk);
      bytes += chunk.length;
      yield chunk;
    }
    requireIntact();
    // A backend snapshot that was closed stops early or skips its last check, so its data must not get a checksum.
    if (bytes < snapshot.sizeBytes || member.state.backend !== backend || member.isStopping)
      throw new Error("the database was closed");
    yield hash.digest();
  }
  return { sizeBytes: snapshot.sizeBytes, chunks: chunks(), close: () => snapshot.close() };
}
