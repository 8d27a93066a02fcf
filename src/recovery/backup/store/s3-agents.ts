/**
 * Creates the HTTP agents for connections to a store. They trust a private CA, and use the proxy from HTTP_PROXY or
 * HTTPS_PROXY.
 */

import { Agent, type ClientRequest } from "node:http";
import type { Socket } from "node:net";
import { type ConnectionOptions, connect, createSecureContext, getCACertificates } from "node:tls";
import type { AgentConnectOpts } from "agent-base";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { exclusions } from "../../../wire/client/proxy-from-environment.ts";
import { normalizeCaLabels } from "../../../wire/tls/pem-blocks.ts";
import { readPemFile } from "../../../wire/tls/pem-file.ts";
import { transientResponse } from "./back-off.ts";

export const IDLE_TIMEOUT_MS = 20_000;
const POOL = { keepAlive: true, timeout: IDLE_TIMEOUT_MS } as const;

type Trust = Pick<ConnectionOptions, "ca" | "secureContext">;
type IsDirect = (host: string, port: number) => boolean;

/** The agent options for the AWS SDK's request handler. */
export interface Agents {
  readonly httpsAgent: Agent | Trust;
  readonly httpAgent?: Agent;
}

/**
 * Creates the agents for the store and for credential services (STS). `caFile` replaces the default CAs for the store
 * only; proxies and credential services may have a certificate from either set. The proxy libraries are loaded only if
 * a proxy is configured.
 */
export async function s3Agents(
  caFile: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<{ readonly store: Agents; readonly credentials: Agents }> {
  const ca = caFile ? readAuthorities(caFile) : undefined;
  const others = ca ? { secureContext: createSecureContext({ ca: [...getCACertificates(), ca] }) } : {};
  const isDirect = exclusions(env.NO_PROXY || env.no_proxy || "", { loopbackBits: 32 });
  const agents = async (target: Trust): Promise<Agents> => ({
    httpsAgent:
      env.HTTPS_PROXY || env.https_proxy ? await tunnelAgent(env, isDirect, { target, proxy: others }) : target,
    ...(env.HTTP_PROXY || env.http_proxy ? { httpAgent: await forwardingAgent(env, isDirect, others) } : {}),
  });
  return { store: await agents(ca ? { ca } : {}), credentials: await agents(others) };
}

/**
 * Creates the agent for HTTP_PROXY. It checks NO_PROXY for each request, because the SDK may take the endpoint from its
 * own configuration files.
 */
async function forwardingAgent(env: NodeJS.ProcessEnv, isDirect: IsDirect, proxyTrust: Trust): Promise<Agent> {
  const { HttpProxyAgent } = await import("http-proxy-agent");
  // node:http passes each request to the agent's `addRequest`, which Node's type definitions omit.
  type Dispatcher = Agent & { addRequest(request: ClientRequest, target: Target): void };
  type Target = { readonly host: string; readonly port: number | string };
  const direct = new Agent(POOL) as Dispatcher;
  let proxied: Dispatcher | undefined;
  class ForwardingAgent extends Agent {
    addRequest(request: ClientRequest, target: Target): void {
      if (isDirect(target.host.toLowerCase(), Number(target.port))) direct.addRequest(request, target);
      else {
        // Parse HTTP_PROXY lazily, so that an invalid value fails only the requests that need the proxy.
        proxied ??= new HttpProxyAgent(proxyUrl(env, "HTTP_PROXY"), { ...POOL, ...proxyTrust }) as Agent as Dispatcher;
        proxied.addRequest(request, target);
      }
    }

    override destroy(): void {
      direct.destroy();
      proxied?.destroy();
    }
  }
  return new ForwardingAgent(POOL);
}

/**
 * Creates the agent for HTTPS_PROXY. It checks NO_PROXY for each connection, because the SDK also calls STS and follows
 * redirects to other regions.
 */
async function tunnelAgent(
  env: NodeJS.ProcessEnv,
  isDirect: IsDirect,
  trust: { readonly target: Trust; readonly proxy: Trust },
): Promise<Agent> {
  const [base, { HttpsProxyAgent }] = await Promise.all([import("agent-base"), import("https-proxy-agent")]);
  class TunnelAgent extends base.Agent {
    /** By default, agent-base guesses this from the call stack, and then fails to find its pooled connections. */
    override isSecureEndpoint(): boolean {
      return true;
    }

    override async connect(request: ClientRequest, target: AgentConnectOpts): Promise<Socket> {
      const options = { ...target, ...trust.target };
      if (isDirect(target.host!.toLowerCase(), Number(target.port))) return connect(options as ConnectionOptions);
      // Parse HTTPS_PROXY here, so that an invalid value fails only the connections that need the proxy.
      const proxy = proxyUrl(env, "HTTPS_PROXY");
      let status = 0;
      request.once("proxyConnect", ({ statusCode }: { statusCode: number }) => {
        status = statusCode;
      });
      // The request's idle timeout starts only once it has a socket.
      const silence = new AbortController();
      const { signal } = silence;
      const timer = setTimeout(() => silence.abort(), IDLE_TIMEOUT_MS).unref();
      try {
        const socket = await new HttpsProxyAgent(proxy, { ...POOL, ...trust.proxy, signal }).connect(request, options);
        // https-proxy-agent would present the proxy's rejection as a response from the store.
        if (status !== 200) throw new Error(`it refused the tunnel with HTTP ${status}`);
        return socket;
      } catch (error) {
        const [reason, code] = signal.aborted ? ["timed out", "ETIMEDOUT"] : [reasonOf(error), codeOf(error, status)];
        throw Object.assign(new Error(`proxy ${proxy.host} (HTTPS_PROXY): ${reason}`), { code });
      } finally {
        clearTimeout(timer);
      }
    }
  }
  return new TunnelAgent(POOL);
}

/**
 * Returns the error code for a tunnel that was not opened. The code decides whether the request is retried, because the
 * SDKs pass on nothing else. `status` is 0 if the proxy did not respond.
 */
function codeOf(error: unknown, status: number): string | undefined {
  if (status === 0) return (error as NodeJS.ErrnoException).code ?? "ECONNRESET";
  return transientResponse({ status, isFromStore: false, retryAfter: undefined }) && "ECONNREFUSED";
}

/** Parses a proxy variable. The error does not quote the value, which may contain a password. */
function proxyUrl(env: NodeJS.ProcessEnv, name: string): URL {
  const value = (env[name] || env[name.toLowerCase()] || "").trim();
  const text = value.includes("://") ? value : `http://${value}`;
  if (/^https?:/i.test(text) && URL.canParse(text)) return new URL(text);
  throw new ToolError(`${name} must be an http:// or https:// URL; to go without it, add the store to NO_PROXY`);
}

function readAuthorities(path: string): string {
  try {
    const pem = normalizeCaLabels(readPemFile(path)).trim();
    if (!pem.includes("-----BEGIN CERTIFICATE-----")) throw new Error("it holds no PEM certificate");
    return pem;
  } catch (error) {
    throw new ToolError(`cannot use the CA file ${path}: ${reasonOf(error)}`);
  }
}
