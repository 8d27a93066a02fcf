/**
 * `etcdctl elect`: campaigns in an election or, with -l, observes it. Source of behaviour:
 * etcdctl/ctlv3/command/elect_command.go.
 */
import { prefixRangeEnd } from "../../../../base/bytes.ts";
import { EventType, type KeyValue } from "../../../../base/proto/generated/kv.ts";
import {
  CompareResult,
  CompareTarget,
  KVService,
  RangeResponse,
  SortOrder,
  SortTarget,
} from "../../../../base/proto/generated/rpc.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { printInBackground } from "../../../print/background-output.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { badArgs, type Session, withSession } from "../../connection/session.ts";
import { WatchStream } from "../../connection/watch-stream.ts";
import { Contender, firstSignal, newLeaseSession, unlessStopped, watchUntil } from "./concurrency.ts";
import { Tenure } from "./tenure.ts";

const SESSION_TTL_SECONDS = 60;

export async function runElect(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  await withSession(invocation, async (session) => {
    const listen = flags.bool("listen");
    if (args.length === 1 && !listen) throw badArgs("no proposal argument but -l not set");
    if (args.length === 2 && listen) throw badArgs("proposal given but -l is set");
    if (listen) await observe(session, args[0]!);
    else await campaign(session, args[0]!, args[1]!);
  });
}

async function campaign({ connection, printer }: Session, name: string, proposal: string): Promise<void> {
  const session = await newLeaseSession(connection, SESSION_TTL_SECONDS);
  const signal = firstSignal();
  const contender = new Contender(connection, name, session, signal);
  await contender.join(proposal);
  await contender.waitForTurn();
  const held = await contender.get();
  await printInBackground(printer, (background) => background.get(held));
  const tenure = new Tenure(connection, contender, session);
  const loss = await tenure.holdUntil(signal);
  if (loss !== undefined) throw new CommandExit(ExitCode.Error, `elect: ${loss}`);
  await resign(connection, contender);
}

/** Gives up the leadership if this contender still holds it. */
async function resign(connection: Connection, contender: Contender): Promise<void> {
  const key = rawBytes(contender.key);
  await connection.call(
    KVService.txn,
    {
      compare: [
        { key, target: CompareTarget.CREATE, result: CompareResult.EQUAL, createRevision: contender.createRevision },
      ],
      success: [{ requestDeleteRange: { key } }],
    },
    contender.leaveDeadline(),
  );
}

/** Prints each leader and each value that it proclaims, until a signal arrives. Exported for tests. */
export async function observe({ connection, printer }: Session, name: string): Promise<void> {
  await newLeaseSession(connection, SESSION_TTL_SECONDS);
  const signal = firstSignal();
  let isInterrupted = false;
  void signal.then(() => (isInterrupted = true));
  const watches = new WatchStream(connection);
  const key = rawBytes(`${name}/`);
  const rangeEnd = prefixRangeEnd(key);
  const oldest = { key, rangeEnd, sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.CREATE, limit: 1 };
  const print = (header: RangeResponse["header"], kv: KeyValue): void =>
    printer.get(RangeResponse.create({ header, kvs: [kv] }));
  try {
    for (;;) {
      const first = await unlessStopped(connection.call(KVService.range, oldest, undefined), signal);
      let leader = first.kvs[0];
      let { header } = first;
      if (leader === undefined) {
        const request = { key, rangeEnd, startRevision: header?.revision ?? 0 };
        await watchUntil(watches, request, signal, (result) => {
          leader = result.events.find((event) => event.type === EventType.PUT)?.kv;
          if (leader === undefined) return false;
          // Resume after this event, not after the whole response: a later event in the same response may delete this
          // leader's key, and the next watch must see it.
          header = { ...result.header, revision: leader.modRevision };
          return true;
        });
      }
      const current = leader!;
      print(header, current);
      await watchUntil(watches, { key: current.key, startRevision: (header?.revision ?? 0) + 1 }, signal, (result) => {
        for (const event of result.events) {
          if (event.type === EventType.DELETE) return true;
          if (event.kv !== undefined) print(result.header, event.kv);
        }
        return false;
      });
    }
  } catch (error) {
    if (error instanceof ClientError && isInterrupted) return;
    if (error instanceof ClientError) throw new CommandExit(ExitCode.Error, "elect: observer lost");
    throw error;
  }
}
