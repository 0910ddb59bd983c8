import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";

/** One field of a message as it lies on the wire. */
export type WireField = { readonly number: number } & (
  | { readonly kind: "varint"; readonly value: bigint }
  | { readonly kind: "double"; readonly value: number }
  | { readonly kind: "bytes"; readonly value: Buffer }
);

/** A message does not follow the rules of Protocol Buffers. */
export class WireError extends Error {
  override readonly name = "WireError";
}

/**
 * The fields of a message in their order.
 * @throws {WireError} when it ends too early or uses what Kubernetes does not.
 * @see https://protobuf.dev/programming-guides/encoding/
 */
export function readFields(message: Buffer): readonly WireField[] {
  const fields: WireField[] = [];
  const reader = new BinaryReader(message);
  try {
    while (reader.pos < reader.len) fields.push(readField(reader));
  } catch (cause) {
    if (cause instanceof WireError) throw cause;
    // The API server's messages.
    throw new WireError(
      cause instanceof RangeError ? "unexpected EOF" : "proto: integer overflow",
      { cause },
    );
  }
  return fields;
}

function readField(reader: BinaryReader): WireField {
  const tag = reader.uint32();
  const number = tag >>> 3;
  // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- other values are rejected below
  const type: WireType = tag & 7;
  if (type === WireType.Varint) return { number, kind: "varint", value: BigInt(reader.int64()) };
  if (type === WireType.Bit64) return { number, kind: "double", value: reader.double() };
  if (type !== WireType.LengthDelimited) throw new WireError(`proto: illegal wireType ${type}`);
  return { number, kind: "bytes", value: Buffer.from(reader.bytes()) };
}
