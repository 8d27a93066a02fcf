/**
 * The cluster's alarms: which members raised NOSPACE or CORRUPT. They are stored in bucket `alarm`, with the encoded
 * AlarmMember as the key and an empty value.
 *
 * Only committed Alarm requests change them, within the caller's backend batch. Lists are sorted by type, then by
 * member ID.
 * Source of behaviour: etcd server/etcdserver/api/v3alarm/alarms.go, storage/schema/alarm.go, apply/backend.go (Alarm).
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { AlarmAction, AlarmMember, type AlarmRequest, AlarmType } from "../../../base/proto/generated/rpc.ts";
import { type Backend, type BackendReader, Bucket } from "../mvcc/backend.ts";

export class AlarmStore {
  readonly #backend: Backend;
  readonly #alarms: AlarmMember[];

  /** Reads the alarms that the backend holds. */
  constructor(backend: Backend) {
    this.#backend = backend;
    this.#alarms = loadAlarms(backend);
  }

  /** Raises an alarm. Returns false if it was already raised. */
  activate(memberID: bigint, alarm: AlarmType): boolean {
    if (this.#find(memberID, alarm) >= 0) return false;
    const raised = AlarmMember.create({ memberID, alarm });
    this.#backend.put(Bucket.Alarm, AlarmMember.encode(raised), EMPTY_BYTES);
    this.#alarms.push(raised);
    this.#alarms.sort(byTypeAndMember);
    return true;
  }

  /** Disarms an alarm. Returns false if it was not raised. */
  deactivate(memberID: bigint, alarm: AlarmType): boolean {
    const at = this.#find(memberID, alarm);
    if (at < 0) return false;
    this.#backend.delete(Bucket.Alarm, AlarmMember.encode(this.#alarms[at]!));
    this.#alarms.splice(at, 1);
    return true;
  }

  /** The raised alarms of a type; NONE means of all types. */
  get(alarm: AlarmType): readonly AlarmMember[] {
    return alarm === AlarmType.NONE ? this.#alarms.slice() : this.#alarms.filter((raised) => raised.alarm === alarm);
  }

  /** Whether any member has raised this alarm. It must be cheap, because every write calls it. */
  isRaised(alarm: AlarmType): boolean {
    for (let i = 0; i < this.#alarms.length; i++) if (this.#alarms[i]!.alarm === alarm) return true;
    return false;
  }

  /**
   * Applies a committed Alarm request, and returns the alarms that it found or changed. Raising NONE and unknown
   * actions do nothing.
   */
  apply(request: AlarmRequest): readonly AlarmMember[] {
    const { memberID, alarm } = request;
    switch (request.action) {
      case AlarmAction.GET:
        return this.get(alarm);
      case AlarmAction.ACTIVATE:
        if (alarm === AlarmType.NONE) return [];
        this.activate(memberID, alarm);
        return [AlarmMember.create({ memberID, alarm })];
      case AlarmAction.DEACTIVATE:
        return this.deactivate(memberID, alarm) ? [AlarmMember.create({ memberID, alarm })] : [];
      default:
        return [];
    }
  }

  #find(memberID: bigint, alarm: AlarmType): number {
    return this.#alarms.findIndex((raised) => raised.memberID === memberID && raised.alarm === alarm);
  }
}

export function loadAlarms(reader: BackendReader): AlarmMember[] {
  const alarms: AlarmMember[] = [];
  reader.scan(Bucket.Alarm, EMPTY_BYTES, undefined, (key) => {
    alarms.push(AlarmMember.decode(key));
  });
  return alarms.sort(byTypeAndMember);
}

function byTypeAndMember(a: AlarmMember, b: AlarmMember): number {
  if (a.alarm !== b.alarm) return a.alarm - b.alarm;
  return a.memberID < b.memberID ? -1 : a.memberID > b.memberID ? 1 : 0;
}
