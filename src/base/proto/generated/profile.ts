// Generated from proto/profile.proto by scripts/proto/generate.ts; do not edit.
import { messageToJson } from "../json.ts";
import { type FieldInfo, type Fields, type Init, type JsonObject, type MessageCodec } from "../message-codec.ts";
import { Reader } from "../reader.ts";
import { allocate } from "../slab.ts";
import { putBig, putInt64, putText, putUint32, sizeOfBig, sizeOfDelimited, sizeOfInt64, sizeOfText } from "../writer.ts";

/** The message `perftools.profiles.Profile`. */
export interface Profile {
  sampleType: ValueType[];
  sample: Sample[];
  location: Location[];
  function: Function[];
  stringTable: string[];
  timeNanos: number;
  durationNanos: number;
  periodType: ValueType | undefined;
  period: number;
}

function zeroProfile(): Profile {
  return { sampleType: [], sample: [], location: [], function: [], stringTable: [], timeNanos: 0, durationNanos: 0, periodType: undefined, period: 0 };
}

export function sizeOfProfile(m: Profile | Init<Profile>): number {
  let n = 0;
  const v1 = m.sampleType;
  if (v1 !== undefined && v1.length !== 0) {
    for (let i = 0; i < v1.length; i++) n += 1 + sizeOfDelimited(sizeOfValueType(v1[i]!));
  }
  const v2 = m.sample;
  if (v2 !== undefined && v2.length !== 0) {
    for (let i = 0; i < v2.length; i++) n += 1 + sizeOfDelimited(sizeOfSample(v2[i]!));
  }
  const v4 = m.location;
  if (v4 !== undefined && v4.length !== 0) {
    for (let i = 0; i < v4.length; i++) n += 1 + sizeOfDelimited(sizeOfLocation(v4[i]!));
  }
  const v5 = m.function;
  if (v5 !== undefined && v5.length !== 0) {
    for (let i = 0; i < v5.length; i++) n += 1 + sizeOfDelimited(sizeOfFunction(v5[i]!));
  }
  const v6 = m.stringTable;
  if (v6 !== undefined && v6.length !== 0) {
    for (let i = 0; i < v6.length; i++) n += 1 + sizeOfText(v6[i]!);
  }
  const v9 = m.timeNanos;
  if (v9) n += 1 + sizeOfInt64(v9);
  const v10 = m.durationNanos;
  if (v10) n += 1 + sizeOfInt64(v10);
  const v11 = m.periodType;
  if (v11 !== undefined) n += 1 + sizeOfDelimited(sizeOfValueType(v11));
  const v12 = m.period;
  if (v12) n += 1 + sizeOfInt64(v12);
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putProfile(m: Profile | Init<Profile>, b: Uint8Array, at: number): number {
  const v12 = m.period;
  if (v12) { at = putInt64(b, at, v12); b[--at] = 96; }
  const v11 = m.periodType;
  if (v11 !== undefined) { const end = at; at = putValueType(v11, b, at); at = putUint32(b, at, end - at); b[--at] = 90; }
  const v10 = m.durationNanos;
  if (v10) { at = putInt64(b, at, v10); b[--at] = 80; }
  const v9 = m.timeNanos;
  if (v9) { at = putInt64(b, at, v9); b[--at] = 72; }
  const v6 = m.stringTable;
  if (v6 !== undefined) {
    for (let i = v6.length - 1; i >= 0; i--) { at = putText(b, at, v6[i]!); b[--at] = 50; }
  }
  const v5 = m.function;
  if (v5 !== undefined) {
    for (let i = v5.length - 1; i >= 0; i--) { const end = at; at = putFunction(v5[i]!, b, at); at = putUint32(b, at, end - at); b[--at] = 42; }
  }
  const v4 = m.location;
  if (v4 !== undefined) {
    for (let i = v4.length - 1; i >= 0; i--) { const end = at; at = putLocation(v4[i]!, b, at); at = putUint32(b, at, end - at); b[--at] = 34; }
  }
  const v2 = m.sample;
  if (v2 !== undefined) {
    for (let i = v2.length - 1; i >= 0; i--) { const end = at; at = putSample(v2[i]!, b, at); at = putUint32(b, at, end - at); b[--at] = 18; }
  }
  const v1 = m.sampleType;
  if (v1 !== undefined) {
    for (let i = v1.length - 1; i >= 0; i--) { const end = at; at = putValueType(v1[i]!, b, at); at = putUint32(b, at, end - at); b[--at] = 10; }
  }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readProfile(r: Reader, into?: Profile): Profile {
  const m = into ?? zeroProfile();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const outer = r.enter();
        m.sampleType.push(readValueType(r));
        r.leave(outer);
        break;
      }
      case 18: {
        const outer = r.enter();
        m.sample.push(readSample(r));
        r.leave(outer);
        break;
      }
      case 34: {
        const outer = r.enter();
        m.location.push(readLocation(r));
        r.leave(outer);
        break;
      }
      case 42: {
        const outer = r.enter();
        m.function.push(readFunction(r));
        r.leave(outer);
        break;
      }
      case 50:
        m.stringTable.push(r.text());
        break;
      case 72:
        m.timeNanos = r.int64();
        break;
      case 80:
        m.durationNanos = r.int64();
        break;
      case 90: {
        const outer = r.enter();
        m.periodType = readValueType(r, m.periodType);
        r.leave(outer);
        break;
      }
      case 96:
        m.period = r.int64();
        break;
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfProfile: readonly FieldInfo[] = [
  { number: 1, name: "sample_type", jsonName: "sampleType", property: "sampleType", kind: "message", repeated: true, big: false, oneof: undefined, enum: undefined, message: () => ValueType },
  { number: 2, name: "sample", jsonName: "sample", property: "sample", kind: "message", repeated: true, big: false, oneof: undefined, enum: undefined, message: () => Sample },
  { number: 4, name: "location", jsonName: "location", property: "location", kind: "message", repeated: true, big: false, oneof: undefined, enum: undefined, message: () => Location },
  { number: 5, name: "function", jsonName: "function", property: "function", kind: "message", repeated: true, big: false, oneof: undefined, enum: undefined, message: () => Function },
  { number: 6, name: "string_table", jsonName: "stringTable", property: "stringTable", kind: "string", repeated: true, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 9, name: "time_nanos", jsonName: "timeNanos", property: "timeNanos", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 10, name: "duration_nanos", jsonName: "durationNanos", property: "durationNanos", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 11, name: "period_type", jsonName: "periodType", property: "periodType", kind: "message", repeated: false, big: false, oneof: undefined, enum: undefined, message: () => ValueType },
  { number: 12, name: "period", jsonName: "period", property: "period", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
];

export const Profile: MessageCodec<Profile> = {
  typeName: "perftools.profiles.Profile",
  fields: fieldsOfProfile,
  create(init?: Fields<Profile>): Profile {
    if (init === undefined) return zeroProfile();
    return {
      sampleType: init.sampleType ?? [],
      sample: init.sample ?? [],
      location: init.location ?? [],
      function: init.function ?? [],
      stringTable: init.stringTable ?? [],
      timeNanos: init.timeNanos ?? 0,
      durationNanos: init.durationNanos ?? 0,
      periodType: init.periodType,
      period: init.period ?? 0,
    };
  },
  encode(message: Profile | Init<Profile>): Uint8Array {
    const size = sizeOfProfile(message);
    const bytes = allocate(size);
    putProfile(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfProfile,
  write(message: Profile | Init<Profile>, into: Uint8Array, at: number): number {
    const end = at + sizeOfProfile(message);
    putProfile(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Profile {
    return readProfile(new Reader(bytes, start, end));
  },
  toJson(message: Profile): JsonObject {
    return messageToJson(fieldsOfProfile, message);
  },
};

/** The message `perftools.profiles.ValueType`. */
export interface ValueType {
  type: number;
  unit: number;
}

function zeroValueType(): ValueType {
  return { type: 0, unit: 0 };
}

export function sizeOfValueType(m: ValueType | Init<ValueType>): number {
  let n = 0;
  const v1 = m.type;
  if (v1) n += 1 + sizeOfInt64(v1);
  const v2 = m.unit;
  if (v2) n += 1 + sizeOfInt64(v2);
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putValueType(m: ValueType | Init<ValueType>, b: Uint8Array, at: number): number {
  const v2 = m.unit;
  if (v2) { at = putInt64(b, at, v2); b[--at] = 16; }
  const v1 = m.type;
  if (v1) { at = putInt64(b, at, v1); b[--at] = 8; }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readValueType(r: Reader, into?: ValueType): ValueType {
  const m = into ?? zeroValueType();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.type = r.int64();
        break;
      case 16:
        m.unit = r.int64();
        break;
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfValueType: readonly FieldInfo[] = [
  { number: 1, name: "type", jsonName: "type", property: "type", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 2, name: "unit", jsonName: "unit", property: "unit", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
];

export const ValueType: MessageCodec<ValueType> = {
  typeName: "perftools.profiles.ValueType",
  fields: fieldsOfValueType,
  create(init?: Fields<ValueType>): ValueType {
    if (init === undefined) return zeroValueType();
    return {
      type: init.type ?? 0,
      unit: init.unit ?? 0,
    };
  },
  encode(message: ValueType | Init<ValueType>): Uint8Array {
    const size = sizeOfValueType(message);
    const bytes = allocate(size);
    putValueType(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfValueType,
  write(message: ValueType | Init<ValueType>, into: Uint8Array, at: number): number {
    const end = at + sizeOfValueType(message);
    putValueType(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): ValueType {
    return readValueType(new Reader(bytes, start, end));
  },
  toJson(message: ValueType): JsonObject {
    return messageToJson(fieldsOfValueType, message);
  },
};

/** The message `perftools.profiles.Sample`. */
export interface Sample {
  locationId: number[];
  value: number[];
}

function zeroSample(): Sample {
  return { locationId: [], value: [] };
}

export function sizeOfSample(m: Sample | Init<Sample>): number {
  let n = 0;
  const v1 = m.locationId;
  if (v1 !== undefined && v1.length !== 0) {
    let p = 0;
    for (let i = 0; i < v1.length; i++) p += sizeOfInt64(v1[i]!);
    n += 1 + sizeOfDelimited(p);
  }
  const v2 = m.value;
  if (v2 !== undefined && v2.length !== 0) {
    let p = 0;
    for (let i = 0; i < v2.length; i++) p += sizeOfInt64(v2[i]!);
    n += 1 + sizeOfDelimited(p);
  }
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putSample(m: Sample | Init<Sample>, b: Uint8Array, at: number): number {
  const v2 = m.value;
  if (v2 !== undefined && v2.length !== 0) {
    const end = at;
    for (let i = v2.length - 1; i >= 0; i--) { at = putInt64(b, at, v2[i]!); }
    at = putUint32(b, at, end - at); b[--at] = 18;
  }
  const v1 = m.locationId;
  if (v1 !== undefined && v1.length !== 0) {
    const end = at;
    for (let i = v1.length - 1; i >= 0; i--) { at = putInt64(b, at, v1[i]!); }
    at = putUint32(b, at, end - at); b[--at] = 10;
  }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readSample(r: Reader, into?: Sample): Sample {
  const m = into ?? zeroSample();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.locationId.push(r.uint64());
        break;
      case 10: {
        const outer = r.enter();
        while (r.at < r.end) m.locationId.push(r.uint64());
        r.leave(outer);
        break;
      }
      case 16:
        m.value.push(r.int64());
        break;
      case 18: {
        const outer = r.enter();
        while (r.at < r.end) m.value.push(r.int64());
        r.leave(outer);
        break;
      }
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfSample: readonly FieldInfo[] = [
  { number: 1, name: "location_id", jsonName: "locationId", property: "locationId", kind: "uint64", repeated: true, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 2, name: "value", jsonName: "value", property: "value", kind: "int64", repeated: true, big: false, oneof: undefined, enum: undefined, message: undefined },
];

export const Sample: MessageCodec<Sample> = {
  typeName: "perftools.profiles.Sample",
  fields: fieldsOfSample,
  create(init?: Fields<Sample>): Sample {
    if (init === undefined) return zeroSample();
    return {
      locationId: init.locationId ?? [],
      value: init.value ?? [],
    };
  },
  encode(message: Sample | Init<Sample>): Uint8Array {
    const size = sizeOfSample(message);
    const bytes = allocate(size);
    putSample(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfSample,
  write(message: Sample | Init<Sample>, into: Uint8Array, at: number): number {
    const end = at + sizeOfSample(message);
    putSample(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Sample {
    return readSample(new Reader(bytes, start, end));
  },
  toJson(message: Sample): JsonObject {
    return messageToJson(fieldsOfSample, message);
  },
};

/** The message `perftools.profiles.Location`. */
export interface Location {
  id: bigint;
  line: Line[];
}

function zeroLocation(): Location {
  return { id: 0n, line: [] };
}

export function sizeOfLocation(m: Location | Init<Location>): number {
  let n = 0;
  const v1 = m.id;
  if (v1) n += 1 + sizeOfBig(v1);
  const v4 = m.line;
  if (v4 !== undefined && v4.length !== 0) {
    for (let i = 0; i < v4.length; i++) n += 1 + sizeOfDelimited(sizeOfLine(v4[i]!));
  }
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putLocation(m: Location | Init<Location>, b: Uint8Array, at: number): number {
  const v4 = m.line;
  if (v4 !== undefined) {
    for (let i = v4.length - 1; i >= 0; i--) { const end = at; at = putLine(v4[i]!, b, at); at = putUint32(b, at, end - at); b[--at] = 34; }
  }
  const v1 = m.id;
  if (v1) { at = putBig(b, at, v1); b[--at] = 8; }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readLocation(r: Reader, into?: Location): Location {
  const m = into ?? zeroLocation();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.id = r.uint64Big();
        break;
      case 34: {
        const outer = r.enter();
        m.line.push(readLine(r));
        r.leave(outer);
        break;
      }
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfLocation: readonly FieldInfo[] = [
  { number: 1, name: "id", jsonName: "id", property: "id", kind: "uint64", repeated: false, big: true, oneof: undefined, enum: undefined, message: undefined },
  { number: 4, name: "line", jsonName: "line", property: "line", kind: "message", repeated: true, big: false, oneof: undefined, enum: undefined, message: () => Line },
];

export const Location: MessageCodec<Location> = {
  typeName: "perftools.profiles.Location",
  fields: fieldsOfLocation,
  create(init?: Fields<Location>): Location {
    if (init === undefined) return zeroLocation();
    return {
      id: init.id ?? 0n,
      line: init.line ?? [],
    };
  },
  encode(message: Location | Init<Location>): Uint8Array {
    const size = sizeOfLocation(message);
    const bytes = allocate(size);
    putLocation(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfLocation,
  write(message: Location | Init<Location>, into: Uint8Array, at: number): number {
    const end = at + sizeOfLocation(message);
    putLocation(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Location {
    return readLocation(new Reader(bytes, start, end));
  },
  toJson(message: Location): JsonObject {
    return messageToJson(fieldsOfLocation, message);
  },
};

/** The message `perftools.profiles.Line`. */
export interface Line {
  functionId: number;
  line: number;
}

function zeroLine(): Line {
  return { functionId: 0, line: 0 };
}

export function sizeOfLine(m: Line | Init<Line>): number {
  let n = 0;
  const v1 = m.functionId;
  if (v1) n += 1 + sizeOfInt64(v1);
  const v2 = m.line;
  if (v2) n += 1 + sizeOfInt64(v2);
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putLine(m: Line | Init<Line>, b: Uint8Array, at: number): number {
  const v2 = m.line;
  if (v2) { at = putInt64(b, at, v2); b[--at] = 16; }
  const v1 = m.functionId;
  if (v1) { at = putInt64(b, at, v1); b[--at] = 8; }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readLine(r: Reader, into?: Line): Line {
  const m = into ?? zeroLine();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.functionId = r.uint64();
        break;
      case 16:
        m.line = r.int64();
        break;
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfLine: readonly FieldInfo[] = [
  { number: 1, name: "function_id", jsonName: "functionId", property: "functionId", kind: "uint64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 2, name: "line", jsonName: "line", property: "line", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
];

export const Line: MessageCodec<Line> = {
  typeName: "perftools.profiles.Line",
  fields: fieldsOfLine,
  create(init?: Fields<Line>): Line {
    if (init === undefined) return zeroLine();
    return {
      functionId: init.functionId ?? 0,
      line: init.line ?? 0,
    };
  },
  encode(message: Line | Init<Line>): Uint8Array {
    const size = sizeOfLine(message);
    const bytes = allocate(size);
    putLine(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfLine,
  write(message: Line | Init<Line>, into: Uint8Array, at: number): number {
    const end = at + sizeOfLine(message);
    putLine(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Line {
    return readLine(new Reader(bytes, start, end));
  },
  toJson(message: Line): JsonObject {
    return messageToJson(fieldsOfLine, message);
  },
};

/** The message `perftools.profiles.Function`. */
export interface Function {
  id: bigint;
  name: number;
  systemName: number;
  filename: number;
  startLine: number;
}

function zeroFunction(): Function {
  return { id: 0n, name: 0, systemName: 0, filename: 0, startLine: 0 };
}

export function sizeOfFunction(m: Function | Init<Function>): number {
  let n = 0;
  const v1 = m.id;
  if (v1) n += 1 + sizeOfBig(v1);
  const v2 = m.name;
  if (v2) n += 1 + sizeOfInt64(v2);
  const v3 = m.systemName;
  if (v3) n += 1 + sizeOfInt64(v3);
  const v4 = m.filename;
  if (v4) n += 1 + sizeOfInt64(v4);
  const v5 = m.startLine;
  if (v5) n += 1 + sizeOfInt64(v5);
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putFunction(m: Function | Init<Function>, b: Uint8Array, at: number): number {
  const v5 = m.startLine;
  if (v5) { at = putInt64(b, at, v5); b[--at] = 40; }
  const v4 = m.filename;
  if (v4) { at = putInt64(b, at, v4); b[--at] = 32; }
  const v3 = m.systemName;
  if (v3) { at = putInt64(b, at, v3); b[--at] = 24; }
  const v2 = m.name;
  if (v2) { at = putInt64(b, at, v2); b[--at] = 16; }
  const v1 = m.id;
  if (v1) { at = putBig(b, at, v1); b[--at] = 8; }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readFunction(r: Reader, into?: Function): Function {
  const m = into ?? zeroFunction();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.id = r.uint64Big();
        break;
      case 16:
        m.name = r.int64();
        break;
      case 24:
        m.systemName = r.int64();
        break;
      case 32:
        m.filename = r.int64();
        break;
      case 40:
        m.startLine = r.int64();
        break;
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfFunction: readonly FieldInfo[] = [
  { number: 1, name: "id", jsonName: "id", property: "id", kind: "uint64", repeated: false, big: true, oneof: undefined, enum: undefined, message: undefined },
  { number: 2, name: "name", jsonName: "name", property: "name", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 3, name: "system_name", jsonName: "systemName", property: "systemName", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 4, name: "filename", jsonName: "filename", property: "filename", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 5, name: "start_line", jsonName: "startLine", property: "startLine", kind: "int64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
];

export const Function: MessageCodec<Function> = {
  typeName: "perftools.profiles.Function",
  fields: fieldsOfFunction,
  create(init?: Fields<Function>): Function {
    if (init === undefined) return zeroFunction();
    return {
      id: init.id ?? 0n,
      name: init.name ?? 0,
      systemName: init.systemName ?? 0,
      filename: init.filename ?? 0,
      startLine: init.startLine ?? 0,
    };
  },
  encode(message: Function | Init<Function>): Uint8Array {
    const size = sizeOfFunction(message);
    const bytes = allocate(size);
    putFunction(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfFunction,
  write(message: Function | Init<Function>, into: Uint8Array, at: number): number {
    const end = at + sizeOfFunction(message);
    putFunction(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Function {
    return readFunction(new Reader(bytes, start, end));
  },
  toJson(message: Function): JsonObject {
    return messageToJson(fieldsOfFunction, message);
  },
};

