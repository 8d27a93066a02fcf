/** Credentials for stores that tests start. The machine's own AWS and proxy settings are never used. */
export const ACCESS_KEY = "test-access-key";
export const SECRET_KEY = "test-secret-key";

/** Sets the credentials for this process and its children. */
export function useTestCredentials(): void {
  for (const name of Object.keys(process.env)) if (/^AWS_|^(https?|no)_proxy$/i.test(name)) delete process.env[name];
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: ACCESS_KEY,
    AWS_SECRET_ACCESS_KEY: SECRET_KEY,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: "/dev/null",
    AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
  });
}

export const AZURE_KEY: string = btoa("test-account-key");

/** Replaces all variables that Azure's libraries read with these, for this process and its children. */
export function useAzureVariables(variables: Readonly<Record<string, string>>): void {
  for (const name of Object.keys(process.env))
    if (/^(AZURE|MSAL|MSI|IDENTITY|IMDS)_|^(https?|no|all)_proxy$/i.test(name)) delete process.env[name];
  Object.assign(process.env, variables);
}
