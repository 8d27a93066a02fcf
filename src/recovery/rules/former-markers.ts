/**
 * The migration of the marker files of etcd-ts up to 0.5.0, which kept each field of the member's record in a file of
 * its own. They are read as part of the record, and deleted when the record is next written. Such a file overrides the
 * record, because only an earlier release can have written it since.
 */
import type { ParsedJson } from "../../base/text/big-json.ts";
import { parseObject, type RecordValues } from "./markers.ts";

type Fields = { readonly [Name in keyof RecordValues]?: ParsedJson };

export interface FormerMarker {
  /** The path relative to the data directory. */
  readonly path: string;
  /** The field that is unknown if the file is damaged. */
  readonly name: keyof RecordValues;
  /** Converts the file's text to fields of the record. Returns undefined if the text is invalid. */
  convert(text: string): Fields | undefined;
}

/** The files that lie in the data directory itself, outside `member`. */
export const FORMER_ROOT_FILES: readonly string[] = ["rejoin.json", "bootstrap.json"];

export const FORMER_MARKERS: readonly FormerMarker[] = [
  { path: "member/identity", name: "claim", convert: (files) => ({ claim: { files } }) },
  plain("member/forced", "forced"),
  json("bootstrap.json", "bootstrap"),
  { path: "rejoin.json", name: "rejoin", convert: convertRejoin },
  json("member/incarnation.json", "incarnation"),
  json("member/follow.json", "follow"),
  plain("member/quota-alarm", "quotaAlarm"),
  plain("member/quota-blame", "quotaBlame"),
  plain("member/backup-origin", "origin"),
];

function plain(path: string, name: keyof RecordValues): FormerMarker {
  return { path, name, convert: (text) => ({ [name]: text }) };
}

function json(path: string, name: keyof RecordValues): FormerMarker {
  return {
    path,
    name,
    convert: (text) => (parseObject(text) === undefined ? undefined : { [name]: parseObject(text) }),
  };
}

/** `rejoin.json` also recorded every move to the set-aside folder. A move that names no peer was no rejoin. */
function convertRejoin(text: string): Fields | undefined {
  const rejoin = parseObject(text) as { readonly [key: string]: ParsedJson } | undefined;
  if (rejoin === undefined || typeof rejoin.asideNumber !== "number") return undefined;
  if (rejoin.asideNumber === 0) return { rejoin };
  const aside = { folder: String(rejoin.asideNumber), isMoving: rejoin.isMoving === true };
  if (rejoin.wasRemoved === true) return { rejoin, aside: { ...aside, cause: "removal" } };
  const hasPeers = Array.isArray(rejoin.peerUrls) && rejoin.peerUrls.length > 0;
  return hasPeers ? { rejoin, aside: { ...aside, cause: "rejoin" } } : { aside: { ...aside, cause: "restore" } };
}
