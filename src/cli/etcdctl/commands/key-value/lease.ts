/**
 * `etcdctl lease grant|revoke|timetolive|list|keep-alive`. Source of behaviour: etcdctl/ctlv3/command/lease_command.go.
 */

import { etcdError } from "../../../../base/errors/etcd-error.ts";
import { sleep } from "../../../../base/io/clock.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../../../base/proto/generated/rpc.ts";
import { GrpcError } from "../../../../wire/client/grpc-error.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { BackgroundOutput } from "../../../print/background-output.ts";
import { leaseHex } from "../../../print/go-text.ts";
import { writeOut } from "../../../print/output.ts";
import { parseInt64 } from "../../arguments/integers.ts";
import { clientError, isTransient } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { type Deadline, hasPassed } from "../../connection/deadline.ts";
import { keepLease } from "../../connection/lease-keeper.ts";
import { badArgs, failed, givenDeadline, type Session, withSession } from "../../connection/session.ts";

const RETRY_MS = 100;

export async function runLeaseGrant(invocation: Invocation): Promise<void> {
  const ttl = parseInt64(invocation.args[0]!, 10);
  if (!ttl.ok) throw badArgs(`bad TTL (${ttl.reason})`);
  await withSession(
    invocation,
    async ({ connection, deadline, printer }) => {
      printer.leaseGrant(await connection.call(LeaseService.leaseGrant, { ttl: Number(ttl.value) }, deadline));
    },
    (error) => failed(error, ExitCode.Error, (text) => `failed to grant lease (${text})`),
  );
}

export async function runLeaseRevoke(invocation: Invocation): Promise<void> {
  const id = leaseId(invocation);
  await withSession(
    invocation,
    async ({ connection, deadline, printer }) => {
      printer.leaseRevoke(id, await connection.call(LeaseService.leaseRevoke, { id }, deadline));
    },
    (error) => failed(error, ExitCode.Error, (text) => `failed to revoke lease (${text})`),
  );
}

export async function runLeaseTimeToLive(invocation: Invocation): Promise<void> {
  const keys = invocation.flags.bool("keys");
  await withLeaseSession(invocation, async ({ connection, printer }) => {
    // As in etcdctl, the lease ID is parsed only after connecting.
    const id = leaseId(invocation);
    printer.leaseTimeToLive(
      await connection.call(LeaseService.leaseTimeToLive, { id, keys }, givenDeadline(invocation)),
      keys,
    );
  });
}

export async function runLeaseList(invocation: Invocation): Promise<void> {
  await withLeaseSession(invocation, async ({ connection, printer }) => {
    printer.leases(await connection.call(LeaseService.leaseLeases, {}, givenDeadline(invocation)));
  });
}

export async function runLeaseKeepAlive(invocation: Invocation): Promise<void> {
  const id = leaseId(invocation);
  await withLeaseSession(invocation, async ({ connection, printer }) => {
    if (invocation.flags.bool("once")) {
      printer.leaseKeepAlive(await keepAliveOnce(connection, id, givenDeadline(invocation)));
      return;
    }
    const output = new BackgroundOutput();
    const refused = Promise.withResolvers<never>();
    let wasRenewed = false;
    const onReply = (reply: LeaseKeepAliveResponse): void => {
      wasRenewed = true;
      try {
        if (!output.isFull) printer.to(output.write).leaseKeepAlive(reply);
      } catch (error) {
        if (!(error instanceof CommandExit)) throw error;
        refused.reject(error);
      }
    };
    const end = await Promise.race([keepLease(connection, id, onReply), refused.promise]);
    await output.flush();
    if (printer.format === "simple") writeOut(`lease ${leaseHex(id)} expired or revoked.\n`);
    // DIVERGES: etcdctl exits with 0 in both cases. Only a revocation is the ordinary end of this command (ADR 0071).
    if (end === "unanswered") throw new CommandExit(ExitCode.BadConnection, "the lease could not be renewed in time");
    if (!wasRenewed) throw new CommandExit(ExitCode.BadConnection, etcdError("LeaseNotFound").message);
  });
}

/** Like `withSession`, but a failed call exits with the "bad connection" code, as in etcd's lease commands. */
function withLeaseSession(invocation: Invocation, work: (session: Session) => Promise<void>): Promise<void> {
  return withSession(invocation, work, (error) => failed(error, ExitCode.BadConnection));
}

/**
 * Renews the lease once. Retries after a broken connection or a missing leader, because giving up would let the lease
 * expire.
 */
async function keepAliveOnce(connection: Connection, id: bigint, deadline: Deadline): Promise<LeaseKeepAliveResponse> {
  for (;;) {
    try {
      const reply = await renewal(connection, id, deadline);
      if (reply.ttl <= 0) throw new CommandExit(ExitCode.BadConnection, etcdError("LeaseNotFound").message);
      return reply;
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
    await sleep(connection.clock, RETRY_MS);
  }
}

async function renewal(connection: Connection, id: bigint, deadline: Deadline): Promise<LeaseKeepAliveResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<LeaseKeepAliveResponse>();
  const call = await connection.open(
    LeaseService.leaseKeepAlive.path,
    {
      onMessage: (bytes) => resolve(LeaseKeepAliveResponse.decode(bytes)),
      onEnd: (status) => reject(clientError(new GrpcError(status), hasPassed(deadline, connection.clock))),
    },
    deadline,
  );
  call.send(LeaseKeepAliveRequest.encode({ id }));
  return promise;
}

function leaseId(invocation: Invocation): bigint {
  const id = parseInt64(invocation.args[0]!, 16);
  if (!id.ok) throw badArgs(`bad lease ID arg (${id.reason}), expecting ID in Hex`);
  return id.value;
}
