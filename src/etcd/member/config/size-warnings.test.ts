import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogFields, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { warnOfSizes } from "./size-warnings.ts";

test("warnOfSizes() logs the warnings of etcd 3.7.1 for a 9 GB quota and 100 MB requests, and none at the recommended limits", () => {
  const said: [string, LogFields | undefined][] = [];
  const logger = { ...SILENT_LOGGER, warn: (text: string, fields?: LogFields) => void said.push([text, fields]) };
  warnOfSizes({ maxRequestBytes: 10_485_760, quotaBackendBytes: 8_589_934_592 }, logger);
  assert.deepEqual(said, []);
  warnOfSizes({ maxRequestBytes: 100_000_000, quotaBackendBytes: 9_000_000_000 }, logger);
  assert.deepEqual(said, [
    [
      "exceeded recommended request limit",
      {
        "max-request-bytes": 100_000_000,
        "max-request-size": "100 MB",
        "recommended-request-bytes": 10_485_760,
        "recommended-request-size": "10 MB",
      },
    ],
    [
      "quota exceeds the maximum value",
      {
        "quota-name": "v3-applier",
        "quota-size-bytes": 9_000_000_000,
        "quota-size": "9.0 GB",
        "quota-maximum-size-bytes": 8_589_934_592,
        "quota-maximum-size": "8.6 GB",
      },
    ],
  ]);
});
