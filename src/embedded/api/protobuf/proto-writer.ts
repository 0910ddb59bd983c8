import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

/** Writes fields of a Protocol Buffers message. */
export const proto = {
  text: (field: number, value: string): Buffer => proto.message(field, Buffer.from(value)),
  message: (field: number, ...parts: readonly Buffer[]): Buffer =>
    Buffer.from(
      new BinaryWriter().tag(field, WireType.LengthDelimited).bytes(Buffer.concat(parts)).finish(),
    ),
  isTrue: (field: number): Buffer =>
    Buffer.from(new BinaryWriter().tag(field, WireType.Varint).bool(true).finish()),
} as const;
