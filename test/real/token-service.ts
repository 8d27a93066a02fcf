/** Stands in for Entra ID on loopback. It admits one federated token and the client secret `right~secret`. */
import { createServer } from "node:https";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { listenOnLoopback } from "../recovery/mock-bucket.ts";
import type { CertificateAuthority } from "../support/certificate-authority.ts";

export const FEDERATED_TOKEN = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJldGNkIn0.c2lnbmF0dXJl";

/** Azurite checks the claims, but not the signature. */
export function accessToken(): string {
  const now = Math.floor(Date.now() / 1000);
  const times = { iat: now - 60, nbf: now - 60, exp: now + 3600 };
  const claims = { aud: "https://storage.azure.com", iss: "https://sts.windows.net/tenant/", ...times };
  const parts = [{ alg: "RS256", typ: "JWT" }, claims, "unchecked"];
  return parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
}

/** Returns the environment variables that point to the service, and the forms that it receives. */
export async function startTokenService(
  t: TestContext,
  authority: CertificateAuthority,
): Promise<{ variables: Record<string, string>; forms: URLSearchParams[] }> {
  const forms: URLSearchParams[] = [];
  const { cert, key } = authority.issue({ hosts: ["127.0.0.1"] });
  const server = createServer({ cert, key }, (request, response) => {
    void text(request).then((body) => {
      const base = `https://${request.headers.host}/tenant`;
      const respond = (status: number, json: object) => response.writeHead(status).end(JSON.stringify(json));
      const endpoints = { token_endpoint: `${base}/token`, authorization_endpoint: base, jwks_uri: base };
      if (request.method === "GET") return respond(200, { ...endpoints, issuer: `${base}/v2.0` });
      const form = new URLSearchParams(body);
      forms.push(form);
      const given = form.get("client_assertion") ?? form.get("client_secret");
      return given === FEDERATED_TOKEN || given === "right~secret"
        ? respond(200, { token_type: "Bearer", expires_in: 3600, access_token: accessToken() })
        : respond(401, { error: "invalid_client", error_description: `AADSTS700213: no match for ${given}` });
    });
  });
  const AZURE_AUTHORITY_HOST = `https://127.0.0.1:${await listenOnLoopback(t, server)}/`;
  return { variables: { AZURE_AUTHORITY_HOST, AZURE_TENANT_ID: "tenant", AZURE_CLIENT_ID: "client" }, forms };
}
