/** The state of both members, as learned from real etcd's responses. Random requests are drawn to match it. */
import {
  AlarmAction,
  AlarmMember,
  type AlarmRequest,
  type CompactionRequest,
  RangeResponse,
} from "../../../src/base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../src/base/proto/message-codec.ts";

export class Known {
  revision = 1;
  compactRevision = 0;
  memberId = 0n;
  authEnabled = false;
  alarms: readonly AlarmMember[] = [];

  /** Updates the state after a successful call. Every response has its header in field 1, as RangeResponse does. */
  learn(method: MethodInfo, request: object, response: Uint8Array): void {
    const { header } = RangeResponse.decode(headerOnly(response));
    if (header === undefined) return;
    this.memberId = header.memberId;
    if (header.revision > this.revision) this.revision = header.revision;
    if (method.name === "Compact") this.compactRevision = (request as CompactionRequest).revision;
    if (method.name === "Alarm") this.#learnAlarm(request as AlarmRequest);
    if (method.name === "AuthEnable") this.authEnabled = true;
    if (method.name === "AuthDisable") this.authEnabled = false;
  }

  #learnAlarm({ action, memberID, alarm }: AlarmRequest): void {
    const others = this.alarms.filter((raised) => raised.memberID !== memberID || raised.alarm !== alarm);
    if (action === AlarmAction.ACTIVATE) this.alarms = [...others, AlarmMember.create({ memberID, alarm })];
    if (action === AlarmAction.DEACTIVATE) this.alarms = others;
  }
}

/** Extracts field 1, the header, from any response. */
function headerOnly(response: Uint8Array): Uint8Array {
  return response.length > 1 && response[0] === 10 ? response.subarray(0, 2 + response[1]!) : new Uint8Array(0);
}
