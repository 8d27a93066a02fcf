/**
 * Lists every single fault and every pair of faults in the files of stopped members, with the expected outcome. The
 * simulator runs all plans (`test/sim/repair/fault-pairs.ts`), and real processes run a sample.
 *
 * The cluster has users, and a WAL that no longer starts with the first entry. Of the three members, the third was
 * stopped before the last writes (the laggard). The first and second have all writes, and the second is the victim.
 */
import { decodeMeta } from "../../src/etcd/disk/bolt/format/meta.ts";

/** The files of a data directory, by their paths within it. */
export type Image = Map<string, Uint8Array>;

/** One member's data directory in three states: current, from before the last writes, and restored from that time. */
export interface Images {
  readonly current: Image;
  readonly old: Image;
  readonly restored: Image;
}

/** A member as it is about to start. */
export interface Prepared {
  files: Image;
  /** Reads of files whose path contains one of these fail with EIO, until the file is replaced. */
  unreadable: string[];
  isForced: boolean;
}

const DATABASE = "member/snap/db";
const MARK = "member/wal-mark";
const isSegment = (path: string): boolean => path.endsWith(".wal");

/** Every value contains this text. */
export const VALUE_TEXT = "value of ";

function edit({ files }: Prepared, path: string | undefined, change: (bytes: Buffer) => Uint8Array | undefined): void {
  const stored = path === undefined ? undefined : files.get(path);
  if (stored === undefined) return;
  const bytes = Buffer.from(stored);
  files.set(path!, change(bytes) ?? bytes);
}

function spoilReads({ files, unreadable }: Prepared, ending: string): void {
  if ([...files.keys()].some((path) => path.endsWith(ending))) unreadable.push(ending);
}

function flipAll(bytes: Buffer, text: string): undefined {
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) bytes[at]! ^= 0x20;
}

function replace(member: Prepared, from: Image, matches: (path: string) => boolean): void {
  member.files = new Map([
    ...[...member.files].filter(([path]) => !matches(path)),
    ...[...from].filter(([path]) => matches(path)),
  ]);
}

/** The two faults of a pair are applied in the order of this table. */
const FAULTS: Record<string, (member: Prepared, images: Images) => void> = {
  "old volume": (member, { old }) => replace(member, old, () => true),
  "unmounted volume": (member) => member.files.clear(),
  restored: (member, { restored }) => replace(member, restored, () => true),
  "old database": (member, { old }) => replace(member, old, (path) => path === DATABASE),
  "short WAL": (member, { old }) => replace(member, old, isSegment),
  "database byte": (member) => edit(member, DATABASE, (bytes) => flipAll(bytes, `${VALUE_TEXT}key7 `)),
  "seal bit": (member) =>
    edit(member, DATABASE, (bytes) => {
      const [first, second] = [decodeMeta(bytes), decodeMeta(bytes.subarray(4096))];
      bytes[(first.ok && second.ok && second.meta.txid > first.meta.txid ? 4096 : 0) + 85]! ^= 1;
      return undefined;
    }),
  "cut database": (member) => edit(member, DATABASE, (bytes) => bytes.subarray(0, 3 * 4096)),
  "zeroed database": (member) => edit(member, DATABASE, (bytes) => bytes.fill(0)),
  "missing database": (member) => void member.files.delete(DATABASE),
  "unreadable database": (member) => spoilReads(member, DATABASE),
  "WAL byte": (member) =>
    edit(member, [...member.files.keys()].filter(isSegment).sort().at(-1), (bytes) => {
      // Within the head's metadata record, which is never a torn write.
      bytes[34]! ^= 1;
      return undefined;
    }),
  "missing WAL": (member) => replace(member, new Map(), isSegment),
  "missing snap folder": (member) => replace(member, new Map(), (path) => path.startsWith("member/snap/")),
  "unreadable WAL": (member) => spoilReads(member, ".wal"),
  "mark bit": (member) =>
    edit(member, MARK, (bytes) => {
      bytes[bytes.indexOf(" ") + 1]! ^= 8;
      return undefined;
    }),
  "missing mark": (member) => void member.files.delete(MARK),
  forced: (member) => {
    member.isForced = true;
  },
};

/** A key of `FAULTS`. */
export type Fault = string;

export interface Plan {
  readonly size: 1 | 3;
  /** --initial-cluster-state=auto, or default flags. */
  readonly isAuto: boolean;
  /** The faults of each member. */
  readonly faults: readonly (readonly Fault[])[];
  /** The first member starts long after the others. Otherwise the victim does. */
  readonly isFirstLate: boolean;
}

const NAMES = Object.keys(FAULTS);
const OPERATOR: readonly Fault[] = ["old volume", "unmounted volume", "restored", "forced"];
const WAL_LOST: readonly Fault[] = ["WAL byte", "missing WAL", "unreadable WAL"];
const HARMLESS: readonly Fault[] = ["seal bit", "mark bit", "missing mark"];
const DATABASE_LOST: readonly Fault[] = [
  "zeroed database",
  "missing database",
  "unreadable database",
  "cut database",
  "missing snap folder",
];

export function allPlans(): Plan[] {
  const singles = NAMES.map((fault) => [fault]);
  const pairs = NAMES.flatMap((first, at) => NAMES.slice(at + 1).map((second) => [first, second]));
  const twice = NAMES.flatMap((first, at) => NAMES.slice(at).map((second) => [[second], [first], []]));
  return [false, true].flatMap((isAuto): Plan[] => [
    ...[...singles, ...pairs].flatMap((faults): Plan[] => [
      { size: 1, isAuto, faults: [faults], isFirstLate: false },
      { size: 3, isAuto, faults: [[], faults, []], isFirstLate: true },
      { size: 3, isAuto, faults: [[], faults, []], isFirstLate: false },
    ]),
    ...twice.map((faults): Plan => ({ size: 3, isAuto, faults, isFirstLate: true })),
  ]);
}

export function planName({ size, isAuto, faults, isFirstLate }: Plan): string {
  const order = size === 1 ? "alone" : isFirstLate ? "the first is late" : "the victim is late";
  const harms = faults.flatMap((each) => (each.length === 0 ? [] : each.join(" + ")));
  return `${harms.join(" | ")} (${order}, ${isAuto ? "auto" : "default flags"})`;
}

export function prepare(images: Images, faults: readonly Fault[]): Prepared {
  const member: Prepared = { files: new Map(images.current), unreadable: [], isForced: false };
  for (const fault of faults) FAULTS[fault]!(member, images);
  return member;
}

export interface Expectation {
  /**
   * Set if lost writes are acceptable, because no member can detect the loss or the operator chose it. Gives the
   * reason.
   */
  readonly excuse: string | undefined;
  /** The members that must serve in the end. */
  readonly serving: readonly number[];
}

export function expectationOf(plan: Plan): Expectation {
  const { size, isAuto, faults, isFirstLate } = plan;
  const excuse = faults.map((own, member) => excuseOf(plan, own, member)).find((each) => each !== undefined);
  const keepsLog = (own: readonly Fault[]): boolean =>
    !own.some((fault) => [...OPERATOR, ...WAL_LOST, "short WAL"].includes(fault));
  if (size === 1) return { excuse, serving: faults[0]!.every((fault) => HARMLESS.includes(fault)) ? [0] : [] };
  // The operator forced a new cluster while the other members were down and could not object.
  if (isFirstLate && faults.flat().includes("forced")) return { excuse, serving: [] };
  if (faults[0]!.length > 0) return { excuse, serving: faults.every(keepsLog) ? [0, 1, 2] : [] };
  const victim = faults[1]!;
  const needsOperator = victim.includes("forced") || victim.includes("restored");
  return { excuse, serving: keepsLog(victim) || (isAuto && !needsOperator) ? [0, 1, 2] : [0, 2] };
}

function excuseOf(
  { size, isAuto, faults, isFirstLate }: Plan,
  own: readonly Fault[],
  member: number,
): string | undefined {
  const volume = own.findLast((fault) => fault !== "forced" && OPERATOR.includes(fault));
  const has = (...list: readonly Fault[]): boolean => own.some((fault) => list.includes(fault));
  // A cluster bootstrapped with `auto` has a random ID, so a restore creates a different cluster, which serves once it
  // has a quorum.
  const hasQuorum = has("forced") || faults.filter((each) => each.includes("restored")).length > 1;
  if (volume === "restored" && isAuto && hasQuorum) return "the operator has restored it";
  // No member that has the last writes is running when this member starts.
  const isUnwatched = size === 1 || (isFirstLate && member === 1) || member === 0;
  if (!isUnwatched) return undefined;
  if (volume === "old volume" && !has(...WAL_LOST)) return "a whole volume was rolled back";
  if (volume === "restored" && !has(...WAL_LOST, ...DATABASE_LOST) && (size === 1 || has("forced")))
    return "the operator has restored it";
  // Faults that are applied after the volume fault put old files on the volume.
  if (volume !== undefined && has("short WAL")) return "the WAL, the database and the mark are all old or gone";
  if (volume === "unmounted volume" && size === 1 && !has("old database"))
    return "the only member's directory is empty";
  return undefined;
}
