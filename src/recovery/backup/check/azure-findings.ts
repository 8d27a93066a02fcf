/** The findings and hints that `backup check` reports for the settings and errors of an Azure storage account. */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { AzureError } from "../store/azure-error.ts";
import type { AzureStore } from "../store/azure-store.ts";
import { type Preconditions, STEPS, type Step } from "./round-trip.ts";

export const AZURE_VERSIONING: string =
  "the account has blob versioning, so retention frees no space unless a lifecycle rule deletes previous versions";
export const SOFT_DELETE: string =
  "the account has soft delete, so what retention and merging remove is billed until the soft delete period ends";

const DENIED = "AuthorizationPermissionMismatch";
const USE_FLAT_ACCOUNT = "use a storage account without a hierarchical namespace (Data Lake Storage)";
const USE_MUTABLE_CONTAINER =
  "use a container without an immutability policy or legal hold, or one with version-level immutability";
const ADVICE_BY_CODE: ReadonlyMap<string | undefined, string> = new Map([
  ["ContainerNotFound", "create the container, or correct its name"],
  ["AuthenticationFailed", "check the account's name, the credentials and their expiry, and this machine's clock"],
  ["InvalidAuthenticationInfo", "check the credentials, and that an identity is in the account's tenant"],
  ["AuthorizationFailure", "check the credentials, and that the account's firewall admits this machine"],
  ["KeyBasedAuthenticationNotPermitted", "use an identity, and unset AZURE_STORAGE_KEY and AZURE_STORAGE_SAS_TOKEN"],
  ["BlobImmutableDueToPolicy", USE_MUTABLE_CONTAINER],
  ["BlobImmutableDueToLegalHold", USE_MUTABLE_CONTAINER],
]);

const SAS_PERMISSIONS: Readonly<Record<(typeof STEPS)[Step], string>> = {
  "s3:ListBucket": "list (l)",
  "s3:DeleteObject": "delete (d)",
  "s3:PutObject": "write (w)",
  "s3:GetObject": "read (r)",
  "s3:AbortMultipartUpload": "write (w)",
};

class SettingError extends ToolError {
  readonly advice: string;

  constructor({ problem, advice }: { readonly problem: string; readonly advice: string }) {
    super(problem);
    this.advice = advice;
  }
}

/**
 * Checks for account settings that break backups. Members need no permission to read these settings, so a failed read
 * counts as "not set".
 */
export function azurePreconditions(store: AzureStore): Preconditions {
  return {
    delete: async () => {
      const problem = "the container has an immutability policy or a legal hold, so retention cannot delete blobs";
      if (await store.isImmutable().catch(() => false))
        throw new SettingError({ problem, advice: USE_MUTABLE_CONTAINER });
    },
    write: async () => {
      const problem = "the account has a hierarchical namespace, which lists directories as blobs and in another order";
      if (await store.hasHierarchicalNamespace().catch(() => false))
        throw new SettingError({ problem, advice: USE_FLAT_ACCOUNT });
    },
  };
}

export function isAzureDenied(error: Error): boolean {
  return error instanceof AzureError && error.code === DENIED;
}

export function azureAdviceOn(step: Step, error: Error): string | undefined {
  if (error instanceof SettingError) return error.advice;
  // Not an Azure error: the requests succeeded, but the result was wrong. For a listing, that suggests a hierarchical
  // namespace.
  if (!(error instanceof AzureError)) return step === "list new objects" ? USE_FLAT_ACCOUNT : undefined;
  if (error.isForeign) return "check the URL's endpoint option, and any proxy in between";
  if (error.code !== DENIED) return ADVICE_BY_CODE.get(error.code);
  const permission = SAS_PERMISSIONS[STEPS[step]];
  return `allow ${permission}: assign the role Storage Blob Data Contributor, or use a SAS with the permissions rwdl`;
}
