/** Turns a member's settings into the facts that the recovery procedures take, and into problems with its settings. */

import { resolve } from "node:path";
import { urlTexts } from "../../../base/go/go-url.ts";
import { type Problem, problem, withLead } from "../../../base/remedy/problem.ts";
import type { BackupPlace } from "../../../base/remedy/procedures.ts";
import { checkVolume, type JoinFacts, type MemberPlace, replaceMember } from "../../../base/remedy/procedures.ts";
import { reading } from "../../../base/text/printed-command.ts";
import { shellQuote } from "../../../base/text/shell-quote.ts";
import { dataDir } from "../../disk/data-dir.ts";
import { absoluteArchiveUrl } from "./archive-url.ts";
import type { ServerConfig } from "./config.ts";
import { redactUrls } from "./options/secrets.ts";

export type PlaceSettings = Pick<ServerConfig, "name" | "dataDir" | "walDir" | "advertisePeerUrls">;
export type BackupSettings = Pick<ServerConfig, "backupUrl" | "backupRecipients" | "backupIdentityFile">;
export type JoinSettings = Pick<ServerConfig, "autoBootstrap" | "join" | "configFile" | "advertiseClientUrls"> &
  Partial<Pick<ServerConfig, "joinUser" | "joinCert">>;

export function memberPlace(config: PlaceSettings): MemberPlace {
  return {
    name: config.name,
    dataDir: resolve(dataDir(config.dataDir, config.walDir).root),
    walDir: config.walDir === "" ? undefined : resolve(config.walDir),
    peerUrls: urlTexts(config.advertisePeerUrls),
  };
}

export function backupPlace(config: BackupSettings): BackupPlace | undefined {
  if (config.backupUrl === "") return undefined;
  const placeholder = config.backupRecipients.length > 0 ? "BACKUP_KEY_FILE" : undefined;
  return {
    url: redactUrls(absoluteArchiveUrl(config.backupUrl)),
    identity: config.backupIdentityFile === "" ? placeholder : resolve(config.backupIdentityFile),
  };
}

/** `clientUrls` are those of the other voters, where they are known. */
export function joinFacts(config: JoinSettings, clientUrls: readonly string[] = []): JoinFacts {
  // Members that keep the default all advertise localhost, which would lead this member to itself.
  const own = urlTexts(config.advertiseClientUrls);
  return {
    urls: clientUrls.filter((url) => !own.includes(url)),
    ...(Boolean(config.joinUser || config.joinCert) && { credentials: [] }),
    isSet: config.join.length > 0,
    isAuto: config.autoBootstrap,
    mayHaveFile: (config.configFile ?? "") !== "",
  };
}

/** The cluster knows this member, but it has no data. `clientUrls` are those of the other voters. */
export function emptyMemberProblem(config: PlaceSettings & JoinSettings, clientUrls: readonly string[]): Problem {
  return {
    summary: "the member has run before, but its data directory is empty",
    remedy: [
      ...withLead("If its data is lost,", replaceMember(memberPlace(config), joinFacts(config, clientUrls))),
      ...withLead("Otherwise", checkVolume("--data-dir")),
    ],
  };
}

export const ARCHIVE_PROBLEM: Problem = problem(
  "the backup archive cannot be used",
  "Check --backup-url, its credentials and the other --backup-* flags. To try the archive:",
  reading`etcdutl backup list BACKUP_URL`,
);

export const DISCOVERY_PROBLEM: Problem = problem(
  "discovery failed",
  "Check the --discovery-* flags, and that the service or the SRV records list each member's peer URL once.",
);

/** The list of initial members is invalid, or lacks this member. It comes from discovery if that is configured. */
export function initialClusterProblem(
  config: Pick<ServerConfig, "name" | "advertisePeerUrls" | "discoverySrv" | "discovery">,
): Problem {
  if (config.discoverySrv !== "" || config.discovery.endpoints.length > 0) return DISCOVERY_PROBLEM;
  const own = config.advertisePeerUrls.map(({ text }) => `${config.name}=${text}`).join(",");
  return problem(
    "--initial-cluster is wrong for this member",
    `List each member in --initial-cluster as NAME=PEER_URL with a URL of its own, and this one as \`${shellQuote(own)}\`. ` +
      "If that is not its name and URL, correct --name and --initial-advertise-peer-urls.",
  );
}
