import { SourceError } from "../../model/base/errors.ts";
import { RenderError } from "./error.ts";

/** The error for an encrypted file of a stack without `decryption`. The file itself may be valid. */
export const NO_DECRYPTION_KEY = {
  code: "NoDecryptionKey",
  what: "the file is encrypted with SOPS, and the stack has no decryption key",
  expected:
    "decryption.secretRef or decryption.ageKeyFile in the stack's configuration, or decryption: {} for a cloud KMS",
} as const;

/** What a file needs that is encrypted only for PGP keys. */
export const PGP_KEY_ADVICE =
  "decryption.secretRef, naming a Secret with the file's PGP private key, without a passphrase, in an entry *.asc";

/** Reports a missing, unreadable or invalid Secret as a failed render that is retried. */
export async function withSecretErrors<Result>(
  where: string,
  read: Promise<Result> | undefined,
): Promise<Result | undefined> {
  try {
    return await read;
  } catch (error) {
    if (!(error instanceof SourceError) || error.retry === "after-wait") throw error;
    const expected = "a valid Secret that the declaring stack may read";
    throw new RenderError({ where, what: error.message, expected }, { isTransient: true });
  }
}
