import assert from "node:assert/strict";
import { test } from "node:test";
import { Profile } from "../../../base/proto/generated/profile.ts";
import { cpuPprof, heapPprof } from "./pprof.ts";

const frame = (functionName: string, lineNumber = 0) => ({
  ...{ functionName, lineNumber },
  ...{ scriptId: "1", url: "file:///etcd.js", columnNumber: 0 },
});

/** Formats a profile's samples. `a <- b 7` means that b called a, and the value 7 was measured in a. */
function told(packed: Uint8Array): { readonly units: string[]; readonly samples: string[] } {
  const { sampleType, sample, location, function: functions, stringTable } = Profile.decode(packed);
  const names = new Map(functions.map(({ id, name }) => [Number(id), stringTable[name]]));
  const places = new Map(location.map(({ id, line }) => [Number(id), names.get(line[0]!.functionId)]));
  return {
    units: sampleType.map(({ type, unit }) => `${stringTable[type]}/${stringTable[unit]}`),
    samples: sample.map(
      ({ locationId, value }) => `${locationId.map((id) => places.get(id)).join(" <- ")} ${value.join()}`,
    ),
  };
}

test("a pprof CPU profile has the time of each stack, and omits idle time", () => {
  const nodes = [
    { id: 1, callFrame: frame("(root)"), children: [2, 3, 5] },
    { id: 2, callFrame: frame("(idle)") },
    { id: 3, callFrame: frame("apply"), children: [4] },
    { id: 4, callFrame: frame("") },
    { id: 5, callFrame: frame("apply") },
  ];
  const profile = { nodes, startTime: 0, endTime: 1000, samples: [2, 4, 4, 3, 5], timeDeltas: [500, 10, 20, 30, -1] };
  assert.deepEqual(told(cpuPprof(profile, 0)), {
    units: ["samples/count", "cpu/nanoseconds"],
    samples: ["apply 1,30000", "(anonymous) <- apply 2,30000", "apply 1,0"],
  });
});

test("a pprof heap profile has the bytes of each stack", () => {
  const leaf = { id: 3, callFrame: frame("encode", 7), selfSize: 64, children: [] };
  const put = { id: 2, callFrame: frame("put"), selfSize: 0, children: [leaf] };
  const head = { id: 1, callFrame: frame("(root)"), selfSize: 0, children: [put] };
  assert.deepEqual(told(heapPprof({ head }, "inuse_space", { bytes: 1, startMs: 0, ms: 1 })), {
    units: ["inuse_space/bytes"],
    samples: ["encode <- put 64"],
  });
});
