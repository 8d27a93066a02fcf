/** Real connections to the source, with the --join-* credentials. Files are read for each, so they may be renewed. */
import { memberAsClient } from "../../../net/transport/client/connection-advice.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { Outside } from "../../member/member-environment.ts";
import { dialWithJoinTls, readPasswords } from "../join/grpc-cluster-admin.ts";
import type { SourceDialer } from "./source-link.ts";

export function nodeSourceDialer(config: MemberConfig, { clock, secondOpinions }: Outside): SourceDialer {
  const purpose = { verb: "follow", hop: memberAsClient({ address: "--follow", prefix: "--join-" }) };
  return {
    dial: (endpoint) => dialWithJoinTls(endpoint, { config, clock, secondOpinions }, purpose),
    passwords: () => readPasswords(config.joinPasswordFile),
  };
}
