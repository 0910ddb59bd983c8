import { devNull } from "node:os";
import { join } from "node:path";
import type { EnvironmentVariables } from "../process/program.ts";

/** The variables through which sops finds keys and reaches key services. */
const PASSED_VARIABLE =
  /^(?:(?:SOPS|AWS|AZURE|GOOGLE|VAULT|SSL_CERT)_\w+|GNUPGHOME|HOME|XDG_CONFIG_HOME|PATH|(?:HTTPS?|NO)_PROXY)$/i;

/** Port 0 accepts no connection. */
const UNREACHABLE = "http://127.0.0.1:0";

/** Gives sops the agent's keys and cloud identity. */
export function agentEnv(variables: EnvironmentVariables): EnvironmentVariables {
  const passed = Object.entries(variables).filter(([name]) => PASSED_VARIABLE.test(name));
  return { ...Object.fromEntries(passed), ...vaultEnv(variables) };
}

/**
 * Hides the agent's keys, and cuts sops off from the network, so that a file cannot make it use the
 * agent's cloud identity. Without `GNUPGHOME`, sops would find the agent's keyring through /etc/passwd,
 * whatever `HOME` is.
 */
export function isolatedEnv(folder: string): EnvironmentVariables {
  return {
    HOME: folder,
    PATH: folder,
    HTTP_PROXY: UNREACHABLE,
    HTTPS_PROXY: UNREACHABLE,
    AWS_EC2_METADATA_DISABLED: "true",
    // Go uses no proxy for Google's metadata server, nor for a Vault agent on loopback.
    GOOGLE_APPLICATION_CREDENTIALS: devNull,
    ...vaultEnv({}),
    ...keyringEnv(folder),
  };
}

/**
 * Makes sops read only `secring.gpg` in this folder, with its built-in OpenPGP. It must not fall back to gpg,
 * which would leave a daemon with the keys running, or ask the user's own gpg-agent for a passphrase.
 *
 * Source: pgp/keysource.go in github.com/getsops/sops.
 */
export function keyringEnv(folder: string): EnvironmentVariables {
  return { GNUPGHOME: folder, SOPS_GPG_EXEC: devNull, GPG_AGENT_INFO: join(folder, "no-agent") };
}

/**
 * A file names its Vault, and sops would send the token there. sops 3.13 skips an address that is not in the
 * allowlist. Earlier versions have no allowlist, but Vault's client prefers `VAULT_AGENT_ADDR` to the file's address.
 *
 * Source: `vaultClient` in hcvault/keysource.go of github.com/getsops/sops, and `NewClient` in api/client.go of
 * github.com/hashicorp/vault.
 */
function vaultEnv({ VAULT_ADDR, VAULT_AGENT_ADDR }: EnvironmentVariables): EnvironmentVariables {
  return {
    SOPS_HC_VAULT_ALLOWLIST: VAULT_ADDR || "none",
    VAULT_AGENT_ADDR: VAULT_AGENT_ADDR || VAULT_ADDR || UNREACHABLE,
  };
}
