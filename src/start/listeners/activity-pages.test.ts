import assert from "node:assert/strict";
import { test } from "node:test";
import { parseActivityPage } from "../../base/member-activity.ts";
import { ActivityBoard } from "../../etcd/member/activity-board.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import type { HttpExchange } from "../../wire/http/http-exchange.ts";
import type { ServerTls } from "../../wire/tls/server-tls.ts";
import { ActivityPages } from "./activity-pages.ts";

/** Returns the activity page of a member that is not running yet, and so has no peers to dial. */
function pageWith(obstacle: string, port: "forClients" | "forPeers"): Promise<string> {
  const board = new ActivityBoard({ now: () => 0 });
  board.block(obstacle);
  const config = {
    name: "a",
    advertisePeerUrls: [],
    advertiseClientUrls: [],
    initialCluster: "",
    joinCert: "",
    backupUrl: "https://account.example/container?sig=SECRET",
  } as unknown as ServerConfig;
  const pages = new ActivityPages(config, {} as Platform, { board, tls: {} as ServerTls });
  return new Promise((resolve) => {
    const respond = (_status: number, _headers: object, body: string): void => resolve(body);
    pages[port]({ method: "GET", respond } as unknown as HttpExchange);
  });
}

const CASES = [
  ["a URL's password", "cannot reach https://root:SECRET@b:2379/x", "cannot reach https://root:REDACTED@b:2379/x"],
  [
    "the passwords in a list of URLs, also with an @",
    "http://u:SECRET@a:1,http://v:SE@SECRET@b:2 refused",
    "http://u:REDACTED@a:1,http://v:REDACTED@b:2 refused",
  ],
  [
    "each signature",
    'GET "https://s/c?sig=SECRET%3D" and https://s/c?sv=1&sig=SECRET&sp=r failed',
    'GET "https://s/c?sig=REDACTED" and https://s/c?sv=REDACTED&sig=REDACTED&sp=REDACTED failed',
  ],
  [
    "the key and contents of a damaged entry",
    'bucket "authUsers": entry "SECRET\\"; SECRET" cannot be read: bad hash SECRET; no healthy member',
    'bucket "authUsers": an entry cannot be read; no healthy member',
  ],
  ["nothing in a text without secrets", "no connection to https://b:2380", "no connection to https://b:2380"],
] as const;

for (const [what, obstacle, shown] of CASES)
  test(`the activity page hides ${what}`, async () => {
    for (const port of ["forClients", "forPeers"] as const) {
      const page = await pageWith(obstacle, port);
      assert.equal(parseActivityPage(page)[0]?.activity?.obstacle, shown);
      assert.doesNotMatch(page, /SECRET/);
    }
  });
