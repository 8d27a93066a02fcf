/**
 * Publishes a member's name and client URLs through Raft. Only then does the member count as started (etcd
 * server/etcdserver/server.go, publishV3).
 */
import { idHex } from "../../base/bytes.ts";
import { EtcdError } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { sleep } from "../../base/io/clock.ts";
import { ClusterMemberAttrSetRequest } from "../../base/proto/generated/membership.ts";
import { RequestField } from "../state/apply/raft-request.ts";
import { requestTimeoutMs } from "./config/member-config.ts";
import type { MemberHost } from "./member-host.ts";

type PublicationHost = Pick<
  MemberHost,
  | "clock"
  | "clusterId"
  | "config"
  | "isStopping"
  | "logger"
  | "memberId"
  | "metrics"
  | "onApplied"
  | "proposer"
  | "state"
>;

/**
 * The pause between attempts. A member with many unapplied entries rejects proposals immediately, so retrying without a
 * pause would starve the apply loop.
 */
const RETRY_MS = 50;
const WAITING_STEP =
  "it serves no client until it has caught up with a quorum. Start the other members. If they run, check the peer " +
  "URLs, the firewall and the peer certificates: other warnings in this log name the failure";
const TOO_LARGE_STEP =
  "its name and client URLs exceed --max-request-bytes, so it serves no client. Restart it with a higher value, or " +
  "without the flag";

/**
 * Retries until the publication is applied. Resolves to false if the member stops first. `advertiseClientUrls`
 * overrides the configured URLs.
 */
export async function publish(
  member: PublicationHost,
  advertiseClientUrls: readonly string[] = urlTexts(member.config.advertiseClientUrls),
): Promise<boolean> {
  const { clock, config, memberId, clusterId, logger, proposer } = member;
  const { name } = config;
  const request = ClusterMemberAttrSetRequest.encode({
    memberID: memberId,
    memberAttributes: { name, clientUrls: [...advertiseClientUrls] },
  });
  const timeout = goDurationTextMs(requestTimeoutMs(config));
  const fields = {
    "local-member-id": idHex(memberId),
    "local-member-attributes": `{Name:${name} ClientURLs:[${advertiseClientUrls.join(" ")}]}`,
  };
  let quietUntilMs = Number.NEGATIVE_INFINITY;
  while (!member.isStopping) {
    const replaced = whenStateIsReplaced(member);
    try {
      const proposed = proposer.request(RequestField.ClusterMemberAttrSet, request).then(() => true);
      if (await Promise.race([proposed, replaced.promise])) {
        // The start's markers record that a published member has caught up, which must hold for its WAL too.
        await member.state.backend.whenLogged;
        break;
      }
    } catch (error) {
      if (member.isStopping) return false;
      // Skip the warning while the member is catching up, because the catch-up reports already explain the wait.
      if (clock.now() >= quietUntilMs && !member.metrics.catchUp.members.has(memberId)) {
        quietUntilMs = clock.now() + requestTimeoutMs(config);
        logger.warn("failed to publish local member to cluster through raft", {
          ...fields,
          "publish-timeout": timeout,
          error: reasonOf(error),
          "next-step": error instanceof EtcdError && error.kind === "RequestTooLarge" ? TOO_LARGE_STEP : WAITING_STEP,
        });
      }
      await sleep(clock, RETRY_MS);
    } finally {
      replaced.forget();
    }
  }
  if (member.isStopping) return false;
  logger.info("published local member to cluster through raft", {
    ...fields,
    "cluster-id": idHex(clusterId),
    "publish-timeout": timeout,
  });
  return true;
}

/**
 * The promise resolves to false once a snapshot from the leader has replaced the state. An entry that the snapshot
 * covers is never applied on this member, so its proposer would otherwise wait for the whole timeout.
 */
function whenStateIsReplaced(member: PublicationHost): { readonly promise: Promise<false>; forget(): void } {
  const { onApplied, state } = member;
  let listener = (): void => undefined;
  const promise = new Promise<false>((resolve) => {
    listener = () => {
      if (member.state !== state) resolve(false);
    };
  });
  onApplied.add(listener);
  return { promise, forget: () => void onApplied.delete(listener) };
}
