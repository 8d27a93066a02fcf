/** `etcdctl member shrink`: removes several members, one at a time. `shrink-step.ts` decides each step. */
import { readFileSync } from "node:fs";
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { sleep } from "../../../../base/io/clock.ts";
import { withClosing } from "../../../../base/io/closing.ts";
import { readErrorText } from "../../../../base/io/node/file-error.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { cleanUrlList } from "../../../../base/text/url-list.ts";
import { EtcdError } from "../../../../client/errors.ts";
import { EtcdClient } from "../../../../client/etcd-client.ts";
import { createMember, type Member } from "../../../../etcd/state/membership/member.ts";
import { parseUrls } from "../../../../etcd/state/membership/member-urls.ts";
import {
  isListed,
  memberText,
  type ShrinkGoal,
  type SurveyedMember,
  shrinkStep,
} from "../../../../etcd/state/membership/shrink-step.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeOut } from "../../../print/output.ts";
import { clientOptions, type FlagClientOptions } from "../../connection/flag-client.ts";
import { badArgs, clock } from "../../connection/session.ts";

const RETRY_MS = 1000;
/**
 * How long to keep checking after the last removal. An etcd-ts member without data tries to join every second, and
 * would take the place of a removed learner.
 */
const SETTLE_MS = 3000;
const CREDENTIAL_ERRORS: readonly unknown[] = ["AuthFailed", "PermissionDenied", "UserEmpty"];

export async function runShrink(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const goal = goalOf(invocation);
  const sizeFile = flags.text("size-file");
  const maySkip = sizeFile !== "" && deployedSize(sizeFile) <= goal.keep.length;
  let clients: MemberClients | undefined;
  try {
    clients = new MemberClients(await clientOptions(invocation));
    if (maySkip) await clients.list();
  } catch (error) {
    await clients?.close();
    if (!maySkip || !(error instanceof EtcdError || error instanceof CommandExit)) throw error;
    printLine(`Skipped: --size-file shows no decrease, and the members cannot be listed: ${reasonOf(error)}`);
    return;
  }
  await withClosing(clients, () => shrink(clients, goal, clock.now() + flags.durationMs("wait")));
}

function goalOf({ flags }: Invocation): ShrinkGoal {
  const urlsOf = (flag: string): readonly string[] => {
    const parsed = parseUrls(cleanUrlList(flags.text(flag)));
    if (!parsed.ok) throw badArgs(`--${flag} needs peer URLs such as http://10.0.0.1:2380 (${parsed.reason})`);
    return [...new Set(parsed.urls)];
  };
  const goal = { keep: urlsOf("keep"), remove: urlsOf("remove") };
  const shared = goal.keep.find((url) => goal.remove.includes(url));
  if (shared !== undefined) throw badArgs(`${shared} is in both --keep and --remove`);
  return goal;
}

/** Reads the cluster size from --size-file. Returns 0 if the file does not exist, as before the first deployment. */
function deployedSize(path: string): number {
  let text: string;
  try {
    text = readFileSync(path, "utf8").trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw badArgs(`--size-file: ${readErrorText(path, error)}`);
  }
  if (!/^\d+$/.test(text)) throw badArgs(`--size-file: ${path} does not hold a number`);
  return Number(text);
}

async function shrink(clients: MemberClients, goal: ShrinkGoal, endMs: number): Promise<void> {
  const failure = (reason: string): CommandExit =>
    new CommandExit(
      ExitCode.Error,
      `cannot shrink the cluster: ${terminalText(reason)}`,
      clients.lastRemovalMs === undefined ? "no member was removed." : "members may have left. Repeat it to continue.",
    );
  let lastReason = "";
  for (;;) {
    const outcome = await advance(clients, goal).catch((error: unknown): Outcome => {
      if (!(error instanceof EtcdError)) throw error;
      return { kind: CREDENTIAL_ERRORS.includes(error.kind) ? "refuse" : "wait", reason: error.message };
    });
    if (outcome === "done") return;
    if (outcome === "progress") continue;
    if (outcome.kind === "refuse" || clock.now() >= endMs) throw failure(outcome.reason);
    if (outcome.reason !== lastReason) printLine(`Waiting: ${outcome.reason}`);
    lastReason = outcome.reason;
    await sleep(clock, RETRY_MS);
  }
}

type Outcome = "done" | "progress" | { readonly kind: "wait" | "refuse"; readonly reason: string };

async function advance(clients: MemberClients, goal: ShrinkGoal): Promise<Outcome> {
  const members = await clients.list();
  const hasWork = members.some((member) => isListed(member, goal.remove));
  const step = hasWork ? shrinkStep(goal, await clients.survey(members)) : ({ kind: "done" } as const);
  switch (step.kind) {
    case "done":
      if (clients.lastRemovalMs !== undefined && clock.now() < clients.lastRemovalMs + SETTLE_MS) {
        await sleep(clock, RETRY_MS);
        return "progress";
      }
      printLine(
        `No member of --remove is in the cluster. Its members are ${members.map(memberText).sort().join(", ")}`,
      );
      return "done";
    case "move-leader":
      await clients.moveLeader(step);
      printLine(`Moved the leadership to ${memberText(step.to)}`);
      return "progress";
    case "remove":
      await clients.remove(step);
      printLine(`Removed ${memberText(step.member)}`);
      // A learner that keeps adding itself back must not keep the command running beyond --wait.
      return step.member.isLearner && clients.removals > goal.remove.length
        ? { kind: "wait", reason: `${step.member.peerURLs.join()} keeps joining: stop its process` }
        : "progress";
    default:
      return step;
  }
}

function printLine(line: string): void {
  writeOut(`${terminalText(line)}\n`);
}

/**
 * The requests of `etcdctl member shrink`. Each is sent to the member that it concerns, and rejects with an EtcdError
 * on failure.
 */
class MemberClients {
  /** The time at which the last MemberRemove request finished, successfully or not. */
  lastRemovalMs: number | undefined;
  removals = 0;
  readonly #options: FlagClientOptions;
  readonly #clients = new Map<string, EtcdClient>();
  #listEndpoints: readonly string[];

  constructor(options: FlagClientOptions) {
    this.#options = options;
    this.#listEndpoints = options.endpoints;
  }

  /**
   * Returns the linearizable member list. All endpoints are queried at once and the first success wins, so that a
   * learner or a partitioned member cannot make the call fail.
   */
  async list(): Promise<Member[]> {
    const lists = this.#listEndpoints.map((endpoint) => this.#client([endpoint]).cluster.members());
    const members = await Promise.any(lists).catch(({ errors }: AggregateError) => Promise.reject(errors[0] as Error));
    return members.map(createMember);
  }

  survey(members: readonly Member[]): Promise<SurveyedMember[]> {
    return Promise.all(members.map(async (member) => ({ ...member, ...(await this.#healthOf(member)) })));
  }

  async moveLeader({ from, to }: Record<"from" | "to", Member>): Promise<void> {
    await this.#client(from.clientURLs).maintenance.moveLeader(to.id);
  }

  async remove({ member, through }: Record<"member" | "through", Member>): Promise<void> {
    // From here on, also list members through `through`, which stays in the cluster: --endpoints may name only members
    // that are being removed.
    this.#listEndpoints = [...new Set([...through.clientURLs, ...this.#listEndpoints])];
    try {
      await this.#client(through.clientURLs).cluster.remove(member.id);
      this.removals++;
    } finally {
      this.lastRemovalMs = clock.now();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
  }

  async #healthOf({ id, isLearner, clientURLs }: Member): Promise<Pick<SurveyedMember, "problem" | "isLeader">> {
    if (isLearner || clientURLs.length === 0) return { problem: "it does not serve clients yet", isLeader: false };
    try {
      const client = this.#client(clientURLs);
      // A member serves this linearizable call only after it has applied all earlier commits, so success shows that it
      // is caught up.
      await client.cluster.list({ linearizable: true });
      const { header, leader, errors } = await client.maintenance.status();
      if (header?.memberId !== id) return { problem: "its client URL leads to another member", isLeader: false };
      return { problem: errors[0], isLeader: leader === id };
    } catch (error) {
      return { problem: reasonOf(error), isLeader: false };
    }
  }

  #client(endpoints: readonly string[]): EtcdClient {
    const client = this.#clients.get(endpoints.join()) ?? new EtcdClient({ ...this.#options, endpoints });
    this.#clients.set(endpoints.join(), client);
    return client;
  }
}
