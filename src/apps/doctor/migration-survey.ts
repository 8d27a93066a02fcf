/**
 * The extra probes of `doctor --migration`: each member's Status, /version, /debug/vars and, on etcd 3.5, its v2 API
 * keys. All probes are read-only. A member's command line may contain secrets, so only facts derived from it are kept.
 */
import { parseVersion } from "../../base/text/semver.ts";
import type { PositionProber } from "./catch-up-survey.ts";
import { responding } from "./cluster-facts.ts";
import type { Page } from "./socket-probes.ts";
import { failure, type Probe, type RespondingMember, type Survey } from "./survey.ts";

export interface CommandLine {
  /** One message for each flag that etcd-ts does not accept. */
  readonly refusals: readonly string[];
  readonly hasConfigFile: boolean;
  /** True if the command line names a file in kubeadm's directory for etcd certificates. */
  readonly hasKubeadmPaths: boolean;
  /** True if the member emulates the v2 API on top of v3 storage (--experimental-enable-v2v3). */
  readonly emulatesV2: boolean;
}

export interface Storage {
  /** The storage version. Empty before etcd 3.6. */
  readonly version: string;
  /**
   * The target version of a downgrade in progress, or empty if there is none. Undefined before etcd 3.6, which does not
   * report it.
   */
  readonly downgradeTarget: string | undefined;
}

export interface MemberSetup {
  readonly member: RespondingMember;
  readonly clusterVersion: Probe<string>;
  readonly storage: Probe<Storage>;
  readonly commandLine: Probe<CommandLine>;
  /** The number of keys that the member's v2 API lists. Undefined if the member does not serve that API. */
  readonly v2Keys: Probe<number | undefined>;
}

type Prober = PositionProber;
/** Takes etcd's arguments without the program name, and returns a message for each flag that etcd-ts rejects. */
type FlagValidator = (args: readonly string[]) => readonly string[];

export const V2_KEYS_PATH = "/v2/keys/?recursive=true";

/** Probes the setup of each member that responded. Never rejects. */
export function surveySetups(survey: Survey, prober: Prober, refusedFlags: FlagValidator): Promise<MemberSetup[]> {
  return Promise.all(responding(survey).map((member) => surveySetup(member, prober, refusedFlags)));
}

async function surveySetup(
  member: RespondingMember,
  prober: Prober,
  refusedFlags: FlagValidator,
): Promise<MemberSetup> {
  const { url, statusFailure } = member.endpoint;
  const mayServeV2 = (parseVersion(member.state.version)?.minor ?? 0) < 6;
  const [status, versions, variables, v2] = await Promise.all([
    statusFailure ?? prober.status(url),
    prober.page(url, "/version"),
    prober.page(url, "/debug/vars"),
    mayServeV2 ? prober.page(url, V2_KEYS_PATH) : undefined,
  ]);
  const downgrade = status.ok ? status.value.downgradeInfo : undefined;
  const downgradeTarget = downgrade && (downgrade.enabled ? downgrade.targetVersion : "");
  return {
    member,
    clusterVersion: fromJson("/version", versions, ({ etcdcluster }) =>
      typeof etcdcluster === "string" ? etcdcluster : undefined,
    ),
    storage: status.ok ? { ok: true, value: { version: status.value.storageVersion, downgradeTarget } } : status,
    commandLine: fromJson("/debug/vars", variables, (json) => commandLineOf(argumentsIn(json, member), refusedFlags)),
    v2Keys:
      v2 === undefined || (v2.ok && v2.value.status === 404)
        ? { ok: true, value: undefined }
        : fromJson("/v2/keys", v2, ({ node }) => (isObject(node) ? keyCount(node) : undefined)),
  };
}

type JsonObject = Readonly<Record<string, unknown>>;

function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null;
}

/** Parses a JSON page and extracts a value with `read`, which returns undefined for unexpected contents. */
function fromJson<T>(path: string, page: Probe<Page>, read: (json: JsonObject) => T | undefined): Probe<T> {
  if (!page.ok) return failure(page.kind, `${path}: ${page.reason}`);
  if (page.value.status !== 200) return failure("other", `${path} returned status ${page.value.status}`);
  let json: unknown;
  try {
    json = JSON.parse(page.value.text);
  } catch {
    return failure("other", `${path} is not JSON`);
  }
  const value = isObject(json) ? read(json) : undefined;
  return value === undefined ? failure("other", `${path} does not describe this member`) : { ok: true, value };
}

/** Returns the member's arguments from its /debug/vars page, or undefined if the page does not have them. */
export function argumentsOf(variables: Probe<Page>, member: RespondingMember): string[] | undefined {
  const args = fromJson("/debug/vars", variables, (json) => argumentsIn(json, member));
  return args.ok ? args.value : undefined;
}

function argumentsIn(json: JsonObject, { id }: RespondingMember): string[] | undefined {
  const { cmdline, "raft.status": raft } = json;
  // Check the member ID: behind a load balancer or proxy, the page may come from another process.
  if (!isObject(raft) || raft.id !== id || !Array.isArray(cmdline)) return undefined;
  const [program = "", ...args] = cmdline.map(String);
  // Ignore a program that embeds etcd, because its flags are not etcd's.
  return /etcd[^/\\]*$/.test(program) ? args : undefined;
}

function commandLineOf(args: readonly string[] | undefined, refusedFlags: FlagValidator): CommandLine | undefined {
  if (args === undefined) return undefined;
  const has = (name: string): boolean => args.some((arg) => /^--?([^=]+)/.exec(arg)?.[1] === name);
  return {
    refusals: refusedFlags(args),
    hasConfigFile: has("config-file"),
    hasKubeadmPaths: args.some((arg) => arg.includes("/etc/kubernetes/pki/etcd/")),
    emulatesV2: has("experimental-enable-v2v3"),
  };
}

/** Counts the v2 keys. Empty directories do not count, as in the startup check in `v2-keys.ts`. */
function keyCount(root: JsonObject): number {
  let count = 0;
  const pending = [root];
  for (const { dir, nodes } of pending) {
    if (dir !== true) count++;
    for (const child of Array.isArray(nodes) ? nodes : []) if (isObject(child)) pending.push(child);
  }
  return count;
}
