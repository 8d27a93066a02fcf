import assert from "node:assert/strict";
import { test } from "node:test";
import { startPeerNode } from "../../../../test/support/peer-node.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { DatabaseTickets, isTicketGenuine } from "./database-tickets.ts";

const SOURCE = "http://source:2380";

test("a ticket is valid only from its issuer's URL, for the member that it was sent to, and while it is in use", async (t) => {
  const [issuer, other] = [await startPeerNode(1n), await startPeerNode(2n)];
  t.after(() => Promise.all([issuer.close(), other.close()]));
  const tickets = new DatabaseTickets();
  Object.assign(issuer.network, { handler: (exchange: HttpExchange) => tickets.serve(exchange) });
  const check = (ticket: string, { caller = issuer.url, own = SOURCE } = {}) =>
    isTicketGenuine({ dialer: other.dialer, clock: new NodeClock() }, { ticket, callerUrls: [caller], ownUrls: [own] });
  const used = await tickets.with(SOURCE, async (ticket) => {
    assert.equal(await check(ticket), true);
    assert.equal(await check(ticket, { own: "http://another:2380" }), false);
    assert.equal(await check(ticket, { caller: other.url }), false);
    assert.equal(await check(""), false);
    return ticket;
  });
  assert.equal(await check(used), false);
});
