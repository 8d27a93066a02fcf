/**
 * Creates the Azure SDK's client for a container. Its connections follow the same CA and proxy rules as connections to
 * S3.
 */
import { Agent, type ClientRequest } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import type { TokenCredential } from "@azure/identity";
import type { ContainerClient } from "@azure/storage-blob";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { AzureLocation } from "../../../etcd/member/config/archive-url.ts";
import type { AzureAccess, AzureIdentity } from "./azure-access.ts";
import { type Token, TokenCache, TokenError } from "./azure-token.ts";
import { type Agents, IDLE_TIMEOUT_MS, s3Agents } from "./s3-agents.ts";

const POOL = { keepAlive: true, timeout: IDLE_TIMEOUT_MS } as const;
const RETRY_DELAYS = { retryDelayInMs: 200, maxRetryDelayInMs: 2000 } as const;
/**
 * A dummy proxy setting that keeps the SDK from parsing the proxy variables itself. It is never used, because every
 * request has an agent.
 */
const UNUSED_PROXY = { host: "http://127.0.0.1", port: 0 } as const;

export interface AzureClient {
  readonly container: ContainerClient;
  close(): void;
}

/** Loads the SDK, and the identity library only for credentials that need it. Sends no request. */
export async function azureClient(
  location: AzureLocation,
  { endpoint, credentials }: AzureAccess,
): Promise<AzureClient> {
  const sdk = await import("@azure/storage-blob");
  const agents = await s3Agents(location.caFile, process.env);
  const agent = agentOf(endpoint.startsWith("https:") ? agents.store : { httpAgent: agents.store.httpAgent });
  // A managed identity uses no proxy: the metadata service speaks plain HTTP, and is reachable only from this machine.
  const tokenAgent = agentOf(credentials.kind === "managed identity" ? {} : agents.credentials);
  const url = `${endpoint}/${location.container}${credentials.kind === "sas" ? `?${credentials.secret}` : ""}`;
  const credential =
    credentials.kind === "sas"
      ? new sdk.AnonymousCredential()
      : credentials.kind === "key"
        ? new sdk.StorageSharedKeyCredential(credentials.account, credentials.secret)
        : await tokenCredential(credentials, tokenAgent);
  const options = { agent, proxyOptions: UNUSED_PROXY, retryOptions: { maxTries: 1 } };
  return {
    container: new sdk.ContainerClient(url, credential, options),
    close: () => {
      agent.destroy();
      tokenAgent.destroy();
    },
  };
}

/**
 * Returns an agent, for HTTPS if `httpsAgent` is given, that sets an idle timeout on each request. The SDK would wait
 * forever on a silent connection.
 */
function agentOf({
  httpsAgent,
  httpAgent,
}: {
  httpsAgent?: Agents["httpsAgent"];
  httpAgent?: Agent | undefined;
}): Agent {
  const secure = httpsAgent && (httpsAgent instanceof Agent ? httpsAgent : new HttpsAgent({ ...POOL, ...httpsAgent }));
  // node:http passes each request to the agent's `addRequest`, which Node's type definitions omit.
  const agent = (secure ?? httpAgent ?? new Agent(POOL)) as Agent & {
    addRequest(request: ClientRequest, target: unknown): void;
  };
  const addRequest = agent.addRequest.bind(agent);
  agent.addRequest = (request, target) => {
    request.setTimeout(IDLE_TIMEOUT_MS, () =>
      request.destroy(Object.assign(new Error("timed out"), { code: "ETIMEDOUT" })),
    );
    addRequest(request, target);
  };
  return agent;
}

async function tokenCredential(identity: AzureIdentity, agent: Agent): Promise<TokenCredential> {
  const sdk = await import("@azure/identity");
  const options = {
    agent,
    proxyOptions: UNUSED_PROXY,
    retryOptions: { maxRetries: 2, ...RETRY_DELAYS },
    // Instance discovery would ask Azure's public cloud to validate the authority in AZURE_AUTHORITY_HOST.
    disableInstanceDiscovery: true,
  };
  const create = (): TokenCredential => {
    if (identity.kind === "workload identity") return new sdk.WorkloadIdentityCredential({ ...options, ...identity });
    if (identity.kind === "client secret")
      return new sdk.ClientSecretCredential(identity.tenantId, identity.clientId, identity.secret, options);
    return new sdk.ManagedIdentityCredential({ ...options, ...(identity.clientId && { clientId: identity.clientId }) });
  };
  let credential: TokenCredential | undefined;
  const cache = new TokenCache();
  return {
    getToken: async (scopes, tokenOptions) => {
      const fetch = async (): Promise<Token> => {
        try {
          credential ??= create();
          return (await credential.getToken(scopes, tokenOptions))!;
        } catch (error) {
          throw new TokenError(`no token for the ${identity.kind}: ${reasonOf(error)}`);
        }
      };
      // A tenant ID or claims mean that the store has rejected the cached token, and demands a different one.
      const isChallenge = Boolean(tokenOptions?.tenantId || tokenOptions?.claims);
      return { token: isChallenge ? (await fetch()).token : await cache.get(fetch), expiresOnTimestamp: 0 };
    },
  };
}
