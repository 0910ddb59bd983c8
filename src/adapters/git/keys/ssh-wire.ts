/**
 * Reads the SSH wire format, field by field.
 *
 * @see https://www.rfc-editor.org/rfc/rfc4251#section-5
 */
export class SshReader {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /** @throws {SshFormatError} if the input is truncated. */
  readUint32(): number {
    return this.readRaw(4).readUInt32BE();
  }

  /** A length-prefixed `string`. @throws {SshFormatError} */
  readBytes(): Buffer {
    return this.readRaw(this.readUint32());
  }

  /** @throws {SshFormatError} */
  readString(): string {
    return this.readBytes().toString("latin1");
  }

  /** The next `count` bytes. @throws {SshFormatError} */
  readRaw(count: number): Buffer {
    const end = this.#offset + count;
    if (end > this.#bytes.length) throw new SshFormatError("it ends too early");
    const slice = this.#bytes.subarray(this.#offset, end);
    this.#offset = end;
    return slice;
  }
}

export class SshFormatError extends Error {
  override readonly name = "SshFormatError";
}

/**
 * The ECDSA curves of SSH. `crv` is the name in a JSON Web Key, and `size` the length of one
 * coordinate in bytes.
 * @see https://www.rfc-editor.org/rfc/rfc5656
 */
export const CURVES = [
  { name: "nistp256", crv: "P-256", size: 32, hash: "sha256" },
  { name: "nistp384", crv: "P-384", size: 48, hash: "sha384" },
  { name: "nistp521", crv: "P-521", size: 66, hash: "sha512" },
] as const;

/** Encodes a length-prefixed `string`. */
export function sshString(content: string | Uint8Array): Buffer {
  const bytes = typeof content === "string" ? Buffer.from(content, "utf8") : content;
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** Encodes an unsigned big-endian integer as an SSH `mpint` (multiple-precision integer). */
export function sshMpint(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex((byte) => byte !== 0);
  const digits = first === -1 ? new Uint8Array() : bytes.subarray(first);
  const needsSignByte = (digits[0] ?? 0) >= 0x80;
  return sshString(needsSignByte ? Buffer.concat([Buffer.of(0), digits]) : digits);
}
