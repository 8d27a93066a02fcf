/**
 * Chooses the endpoint and the credentials for an Azure container from its URL and the environment variables. The SDK's
 * default credential chain is not used, because it queries the instance metadata service without being asked to, and
 * runs programs such as `az`.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { AZURE_ACCOUNT, type AzureLocation } from "../../../etcd/member/config/archive-url.ts";

interface Application {
  readonly tenantId: string;
  readonly clientId: string;
}

export type AzureIdentity =
  | ({ readonly kind: "workload identity"; readonly tokenFilePath: string } & Application)
  | ({ readonly kind: "client secret"; readonly secret: string } & Application)
  | { readonly kind: "managed identity"; readonly clientId: string | undefined };

export type AzureCredentials =
  | { readonly kind: "key"; readonly account: string; readonly secret: string }
  /** A shared access signature. The secret is a URL query string. */
  | { readonly kind: "sas"; readonly secret: string }
  | AzureIdentity;

export interface AzureAccess {
  /** The storage account's URL, without a trailing slash. */
  readonly endpoint: string;
  readonly credentials: AzureCredentials;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Throws ToolError for unusable settings. Errors never quote a value, because it may be a secret in the wrong variable.
 */
export function azureAccess(location: AzureLocation, env: Environment): AzureAccess {
  const account = (): string => {
    const name = location.account ?? variable(env, "AZURE_STORAGE_ACCOUNT");
    if (name === undefined)
      throw new ToolError("no storage account: add account=NAME to the backup URL, or set AZURE_STORAGE_ACCOUNT");
    if (AZURE_ACCOUNT.test(name)) return name;
    throw new ToolError("AZURE_STORAGE_ACCOUNT must be 3 to 24 lowercase letters and digits");
  };
  const endpoint = location.endpoint?.replace(/\/+$/, "") ?? `https://${account()}.blob.core.windows.net`;
  const key = variable(env, "AZURE_STORAGE_KEY");
  if (key !== undefined) {
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(key))
      throw new ToolError("AZURE_STORAGE_KEY must be an account key in base64, without quotes");
    return { endpoint, credentials: { kind: "key", account: account(), secret: key } };
  }
  const sas = variable(env, "AZURE_STORAGE_SAS_TOKEN")?.replace(/^\?/, "");
  if (sas !== undefined) {
    if (/[\s"'?#]/.test(sas) || !new URLSearchParams(sas).get("sig"))
      throw new ToolError("AZURE_STORAGE_SAS_TOKEN must be a query such as sv=...&sig=..., without a URL or quotes");
    return { endpoint, credentials: { kind: "sas", secret: sas } };
  }
  const credentials = identityOf(location, env);
  if (!endpoint.startsWith("https:")) throw new ToolError(`a ${credentials.kind} needs an https:// endpoint`);
  return { endpoint, credentials };
}

function identityOf({ instanceMetadata }: AzureLocation, env: Environment): AzureIdentity {
  const clientId = variable(env, "AZURE_CLIENT_ID");
  const application = (neededBy: string): Application => {
    const tenantId = variable(env, "AZURE_TENANT_ID");
    if (tenantId !== undefined && clientId !== undefined) return { tenantId, clientId };
    throw new ToolError(`${neededBy} is set, but ${clientId ? "AZURE_TENANT_ID" : "AZURE_CLIENT_ID"} is not`);
  };
  const tokenFilePath = variable(env, "AZURE_FEDERATED_TOKEN_FILE");
  if (tokenFilePath) return { kind: "workload identity", tokenFilePath, ...application("AZURE_FEDERATED_TOKEN_FILE") };
  const secret = variable(env, "AZURE_CLIENT_SECRET");
  if (secret) return { kind: "client secret", secret, ...application("AZURE_CLIENT_SECRET") };
  if (instanceMetadata) return { kind: "managed identity", clientId };
  throw new ToolError(
    "no Azure credentials: use workload identity, set AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or " +
      "AZURE_CLIENT_SECRET, or add instance-metadata=true to the URL for a managed identity",
  );
}

/** Reads a variable and trims it. A Kubernetes Secret that was created from a file often ends with a newline. */
function variable(env: Environment, name: string): string | undefined {
  return env[name]?.trim() || undefined;
}

/** Returns the strings that must be redacted from error messages. */
export function secretsOf(credentials: AzureCredentials): string[] {
  if (credentials.kind === "sas") return [new URLSearchParams(credentials.secret).get("sig")!];
  return "secret" in credentials ? [credentials.secret] : [];
}
