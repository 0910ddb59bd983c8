import type { KnownCredentials } from "../core/model/masking/known-credentials.ts";

/** The credentials of the process, which all stacks share. */
export interface CredentialsPort {
  readonly known: KnownCredentials;
  /**
   * Reads the configured credentials that are not in use yet, or were rotated since their last use,
   * so that they are known before a live value is shown. An unreadable one is skipped.
   */
  refresh(): Promise<void>;
}
