import { SourceError } from "../../../core/base/errors.ts";

interface TrustedKeys {
  /** In the ALLOWED SIGNERS format of ssh-keygen(1). */
  readonly allowedSigners: string;
  /** Binary OpenPGP packets; gpgv does not read ASCII armor. */
  readonly keyring: Buffer;
}

const OPENPGP_BLOCK =
  /^[ \t]*-----BEGIN PGP PUBLIC KEY BLOCK-----[^]*?-----END PGP PUBLIC KEY BLOCK-----/gm;
/** Matches neither armor headers nor the checksum, which starts with `=`. */
const BASE64_LINE = /^[ \t]*[A-Za-z0-9+/]+=*[ \t]*$/gm;
const SSH_KEY = /(?:^|\s)(?:ssh|ecdsa|sk)-\S+\s+AAAA/;

/**
 * Parses a file that holds any mix of armored OpenPGP public keys, SSH public keys and allowed-signers lines.
 *
 * @throws {SourceError} `cannot-verify` for any other line, or a file without keys.
 */
export function parseTrustedKeys(text: string, path: string): TrustedKeys {
  const packets: Buffer[] = [];
  const rest = text.replace(OPENPGP_BLOCK, (block) => {
    packets.push(Buffer.from(block.match(BASE64_LINE)?.join("") ?? "", "base64"));
    // Keeps the line numbers of what follows.
    return block.replace(/[^\n]/g, "");
  });
  const signers = rest.split("\n").flatMap((written, index) => {
    const line = written.trim();
    if (line === "" || line.startsWith("#")) return [];
    const keyAt = line.search(SSH_KEY);
    if (keyAt === -1) throw invalidKeys(`${path}:${index + 1} is not a public key`);
    return [keyAt === 0 ? `trusted ${line}\n` : `${line}\n`];
  });
  if (packets.length + signers.length === 0) throw invalidKeys(`${path} has no keys`);
  return { allowedSigners: signers.join(""), keyring: Buffer.concat(packets) };
}

function invalidKeys(cause: string): SourceError {
  return new SourceError(
    "cannot-verify",
    `${cause}; source.verify.keysFile takes SSH public keys and the output of gpg --export --armor`,
  );
}
