/** The errors that a standby handles in some other way than by simply reconnecting. */

/** The source's data is not a continuation of the copy, as after a wipe or a restore. The standby stops following. */
export class SourceConflict extends Error {
  override readonly name = "SourceConflict";
}

/** The source is reachable, but rejects the credentials or is unsupported. A standby that has no copy yet exits. */
export class SourceRefusal extends Error {
  override readonly name = "SourceRefusal";
}

/** A change at the source cannot be replayed as a Raft log entry. The standby takes a new snapshot. */
export class SnapshotNeeded extends Error {
  override readonly name = "SnapshotNeeded";
}

/** The connection may have switched to a cluster with different data. A new session must compare the copy again. */
export class SourceChanged extends Error {
  override readonly name = "SourceChanged";
}

/** No member of the source responds in time, or none has a quorum. */
export class SourceUnreachable extends Error {
  override readonly name = "SourceUnreachable";
  /** The error message without the connection advice. */
  readonly brief: string;
  /** The URLs that do not respond, or whose member has no leader. */
  readonly silentUrls: readonly string[];
  /** The URLs at which a server completes the HTTP/2 handshake, and then lets a call time out. */
  readonly slowUrls: readonly string[];

  constructor(
    texts: { readonly message: string; readonly brief: string },
    { silentUrls, slowUrls }: Pick<SourceUnreachable, "silentUrls" | "slowUrls">,
  ) {
    super(texts.message);
    this.brief = texts.brief;
    this.silentUrls = silentUrls;
    this.slowUrls = slowUrls;
  }
}
