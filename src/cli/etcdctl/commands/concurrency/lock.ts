/**
 * `etcdctl lock`: holds a named lock until a signal, or while a program runs. Source of behaviour:
 * etcdctl/ctlv3/command/lock_command.go.
 */
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { printInBackground } from "../../../print/background-output.ts";
import { writeError } from "../../../print/output.ts";
import { badArgs, failed, openSession } from "../../connection/session.ts";
import { processFailure, runUntilExit } from "../../terminal/process-failure.ts";
import { Contender, firstSignal, newLeaseSession } from "./concurrency.ts";
import { Tenure } from "./tenure.ts";

/** The TTL that Go's client uses for a session unless it is given a positive one. */
const FALLBACK_TTL_SECONDS = 60;

export async function runLock(invocation: Invocation): Promise<void> {
  const [name, ...command] = invocation.args;
  if (name === undefined) throw badArgs("lock takes a lock name argument and an optional command to execute");
  if (hasFlagWithin(command))
    writeError(
      "Hint: etcdctl has taken a flag after the command's name for itself. If it is the command's, put -- before the command.\n",
    );
  const ttl = invocation.flags.number("ttl");
  const { connection, printer } = await openSession(invocation);
  try {
    const session = await newLeaseSession(connection, ttl > 0 ? ttl : FALLBACK_TTL_SECONDS);
    const signal = firstSignal();
    const mutex = new Contender(connection, name, session, signal);
    let isExpired = false;
    void session.expired.then(() => {
      isExpired = true;
    });
    if (!(await mutex.join(""))) await waitForLock(mutex);
    // After a long outage the key may still exist, but its lease is no longer being renewed.
    if (isExpired) throw new CommandExit(ExitCode.Error, "mutex: session is expired");
    if (command.length > 0) {
      await runHolding(mutex, new Tenure(connection, mutex, session), command);
      return;
    }
    const held = await mutex.get();
    if (held.kvs.length === 0) throw new CommandExit(ExitCode.Error, "lock lost on init");
    await printInBackground(printer, (background) => background.get(held));
    const loss = await new Tenure(connection, mutex, session).holdUntil(signal);
    if (loss !== undefined) throw new CommandExit(ExitCode.Error, loss);
    await mutex.leave();
  } catch (error) {
    throw failed(error);
  } finally {
    connection.close();
  }
}

/** True if the command line does not end in the command's words, as in `lock db pg_dump --user=app`. */
function hasFlagWithin(command: readonly string[]): boolean {
  const separator = process.argv.indexOf("--");
  const words = process.argv.filter((_, at) => at !== separator);
  return command.some((word, at) => word !== words.at(at - command.length));
}

async function waitForLock(mutex: Contender): Promise<void> {
  await mutex.waitForTurn();
  const own = await mutex.get();
  if (own.kvs.length === 0) throw new CommandExit(ExitCode.Error, "mutex: session is expired");
  mutex.header = own.header;
}

/**
 * Runs the command while holding the lock, and exits with its exit code. The command is terminated if the lock is lost.
 * DIVERGES: etcdctl lets the command continue without the lock, and reports its success.
 */
async function runHolding(mutex: Contender, tenure: Tenure, command: readonly string[]): Promise<void> {
  const marks = { ETCD_LOCK_KEY: mutex.key, ETCD_LOCK_REV: String(mutex.header?.revision ?? 0) };
  // As in etcdctl, ETCD_LOCK_* variables inherited from an outer `etcdctl lock` take precedence over this lock's
  // values. When the lock is lost, the processes to terminate are also searched by these variables. That search uses
  // only this lock's own values, because processes with the inherited values belong to the outer lock.
  const running = runUntilExit(command, { ...marks, ...process.env }, { when: tenure.lost, marks });
  const loss = await tenure.holdUntil(running);
  const done = await running;
  if (loss !== undefined) throw new CommandExit(ExitCode.Error, `lock lost, so the command was ended: ${loss}`);
  if (done.error === undefined && done.status === 0) {
    if (await mutex.leave()) return;
    throw new CommandExit(ExitCode.Error, "lock lost before the command's end was noticed: its key is gone");
  }
  await mutex.leaveAfterFailure();
  throw new CommandExit(
    done.status ?? (done.error === undefined ? 255 : ExitCode.Error),
    processFailure(command[0]!, done),
  );
}
