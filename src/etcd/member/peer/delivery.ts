/** The outcome of delivering a Raft message that a peer posted, and the HTTP response for each outcome. */
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";

/** Whether a message was passed to Raft, or why not. */
export type Delivery = "delivered" | "from removed member" | "to other member";

export function respondToDelivery(
  exchange: HttpExchange,
  delivery: Delivery,
  headers: Readonly<Record<string, string>>,
): void {
  if (delivery === "delivered") exchange.respond(204, headers, "");
  // 403 tells the sender that it was permanently removed, which makes it stop. A merely misrouted message must not get
  // that status.
  else if (delivery === "from removed member")
    exchange.respond(
      403,
      { ...headers, "content-type": "application/json" },
      JSON.stringify({ message: "cannot process message from removed member" }),
    );
  else httpError(exchange, 500, "error processing raft message", headers);
}
