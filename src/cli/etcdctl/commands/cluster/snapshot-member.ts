/**
 * Chooses the member from which `snapshot save` downloads: the first that is confirmed to be up to date, or else the
 * one that has applied most.
 * DIVERGES: etcdctl refuses several endpoints, which is what most shells for a cluster have in ETCDCTL_ENDPOINTS.
 */

import { MaintenanceService } from "../../../../base/proto/generated/rpc.ts";
import {
  CURRENCY_TIMEOUT_MS,
  type Currency,
  checkCurrency,
  type MemberCalls,
} from "../../../../client/admin/member-currency.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import type { Connection, ConnectionConfig } from "../../connection/connection.ts";
import type { Deadline } from "../../connection/deadline.ts";
import { clock, connect } from "../../connection/session.ts";

const STATUS_TIMEOUT_MS = 2000;
const LEARNER_READ_PATH = "/readyz/linearizable_read";

export interface ChosenMember {
  readonly connection: Connection;
  readonly checked: Currency;
}

export interface Limits {
  /** The deadline of the whole command. */
  readonly deadline: Deadline;
  readonly connectBy: Deadline;
}

/** The caller closes the chosen connection. If no member can be reached, rejects with the first one's error. */
export async function chooseMember(config: ConnectionConfig, { deadline, connectBy }: Limits): Promise<ChosenMember> {
  // Leave at least half of --command-timeout for the download.
  const checkMs = (): number =>
    Math.min(CURRENCY_TIMEOUT_MS, ((deadline ?? Number.POSITIVE_INFINITY) - clock.now()) / 2);
  // A dead member must not use up the time for the others.
  const readyBy =
    config.endpoints.length > 1 ? Math.min(connectBy ?? Number.POSITIVE_INFINITY, clock.now() + checkMs()) : connectBy;
  const lists = config.endpoints.length > 1 ? config.endpoints.map((endpoint) => [endpoint]) : [config.endpoints];
  const openings = lists.map((endpoints) => open({ ...config, endpoints, redialsSlowly: true }));
  const checks = openings.map(async (opening): Promise<ChosenMember> => {
    const connection = await opening;
    await connection.ready(readyBy);
    return { connection, checked: await checkCurrency(memberCalls(connection), checkMs()) };
  });
  let chosen: ChosenMember | undefined;
  try {
    chosen = await Promise.any(checks.map(confirmed)).catch(() => mostApplied(checks));
    return chosen;
  } finally {
    const close = (connection: Connection): void => void (connection !== chosen?.connection && connection.close());
    for (const opening of openings) opening.then(close, () => undefined);
  }
}

async function open(config: ConnectionConfig): Promise<Connection> {
  try {
    return await connect(config);
  } catch (error) {
    throw error instanceof CommandExit ? new CommandExit(ExitCode.Interrupted, error.reason) : error;
  }
}

async function confirmed(check: Promise<ChosenMember>): Promise<ChosenMember> {
  const member = await check;
  if (member.checked.doubt !== undefined) throw new Error(member.checked.doubt);
  return member;
}

async function mostApplied(checks: readonly Promise<ChosenMember>[]): Promise<ChosenMember> {
  const reached = (await Promise.allSettled(checks)).flatMap((each) => (each.status === "fulfilled" ? each.value : []));
  if (reached.length <= 1) return reached[0] ?? (await checks[0]!);
  const applied = await Promise.all(
    reached.map(({ connection }) =>
      connection.call(MaintenanceService.status, {}, clock.now() + STATUS_TIMEOUT_MS).then(
        ({ raftAppliedIndex }) => raftAppliedIndex,
        () => 0,
      ),
    ),
  );
  return reached[applied.indexOf(Math.max(...applied))]!;
}

function memberCalls(connection: Connection): MemberCalls {
  return {
    clock,
    call: (method, request, timeoutMs) => connection.call(method, request, clock.now() + timeoutMs),
    async readAsLearner(dialTimeoutMs) {
      const { fetchPage } = await import("../../../../apps/doctor/socket-probes.ts");
      const { endpoints, tls = connection.schemeTls } = connection.config;
      const page = await fetchPage(endpoints[0]!, LEARNER_READ_PATH, { tls, dialTimeoutMs });
      if (page.ok && page.value.status === 200) return undefined;
      return `${LEARNER_READ_PATH}: ${page.ok ? `status ${page.value.status}` : page.reason}`;
    },
  };
}
