/** Errors for requests that reached a peer and were rejected. */

/** The peer responded with an error or with unexpected content. */
export class PeerResponseError extends Error {
  override readonly name = "PeerResponseError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The peer reports that this member was permanently removed from the cluster. */
export class MemberRemovedError extends Error {
  override readonly name = "MemberRemovedError";

  constructor() {
    super("the member has been permanently removed from the cluster");
  }
}
