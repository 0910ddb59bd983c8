// Source: https://webassembly.github.io/spec/core/binary

/** The name of the exported global that holds the remaining steps. */
const STEPS_EXPORT = "steps";

const HEADER_LENGTH = 8;
const SECTION = { globals: 6, exports: 7, code: 10 };
const LOOP = 0x03;

/**
 * Makes a WebAssembly module count its steps, and trap when none remains. A step is a call or a turn of a
 * loop. Lua's own hook would miss the time in library functions such as `string.find`, and `pcall` could catch
 * its error. The module must have globals, and import none.
 */
export function addStepCounter(binary: Uint8Array): Uint8Array {
  const reader = new Reader(binary);
  const parts = [reader.take(HEADER_LENGTH)];
  let counter = 0;
  while (!reader.isAtEnd) {
    const id = reader.byte();
    let content = reader.take(reader.number());
    if (id === SECTION.globals) {
      counter = new Reader(content).number();
      // A mutable i32 that starts at 0.
      content = withItem(content, [0x7f, 0x01, 0x41, 0x00, 0x0b]);
    } else if (id === SECTION.exports) {
      content = withItem(content, [...sized(Buffer.from(STEPS_EXPORT)), 0x03, ...encode(counter)]);
    } else if (id === SECTION.code) content = meterFunctions(content, stepOf(encode(counter)));
    parts.push(Uint8Array.of(id), sized(content));
  }
  return Buffer.concat(parts);
}

/** The instructions for `counter -= 1; if (counter < 0) trap`. */
function stepOf(counter: Uint8Array): Uint8Array {
  const decrement = [0x23, ...counter, 0x41, 0x01, 0x6b, 0x24, ...counter];
  return Uint8Array.of(...decrement, 0x23, ...counter, 0x41, 0x00, 0x48, 0x04, 0x40, 0x00, 0x0b);
}

function withItem(list: Uint8Array, item: readonly number[]): Uint8Array {
  const reader = new Reader(list);
  const count = reader.number();
  return Buffer.concat([encode(count + 1), list.subarray(reader.position), Uint8Array.from(item)]);
}

function meterFunctions(section: Uint8Array, step: Uint8Array): Uint8Array {
  const reader = new Reader(section);
  const bodies = Array.from({ length: reader.number() }, () =>
    sized(meterFunction(reader.take(reader.number()), step)),
  );
  return Buffer.concat([encode(bodies.length), ...bodies]);
}

function meterFunction(body: Uint8Array, step: Uint8Array): Uint8Array {
  const reader = new Reader(body);
  // Each group of local variables has a count and a type.
  reader.skipNumbers(2 * reader.number());
  const cuts = [reader.position];
  while (!reader.isAtEnd) {
    const opcode = reader.byte();
    skipOperands(opcode, reader);
    if (opcode === LOOP) cuts.push(reader.position);
  }
  return Buffer.concat([
    body.subarray(0, cuts[0]),
    ...cuts.flatMap((start, index) => [step, body.subarray(start, cuts[index + 1])]),
  ]);
}

/** Blocks, branches, `call`, variables, the memory's size, and integer constants. */
const WITH_ONE_OPERAND: ReadonlySet<number> = new Set([
  0x02, 0x03, 0x04, 0x0c, 0x0d, 0x10, 0x20, 0x21, 0x22, 0x23, 0x24, 0x3f, 0x40, 0x41, 0x42,
]);

function skipOperands(opcode: number, reader: Reader): void {
  const isLoadOrStore = opcode >= 0x28 && opcode <= 0x3e;
  if (WITH_ONE_OPERAND.has(opcode)) reader.skipNumbers(1);
  else if (opcode === 0x11 /* call_indirect */ || isLoadOrStore) reader.skipNumbers(2);
  else if (opcode === 0x0e /* br_table */) reader.skipNumbers(reader.number() + 1);
  else if (opcode === 0x43 /* f32.const */) reader.take(4);
  else if (opcode === 0x44 /* f64.const */) reader.take(8);
  // Later versions have instructions such as `memory.fill`, which cost more than a step.
  else if (opcode > 0xbf) throw new Error(`the opcode ${opcode} is not in WebAssembly 1.0`);
}

function sized(content: Uint8Array): Uint8Array {
  return Buffer.concat([encode(content.length), content]);
}

/** Encodes a number as unsigned LEB128. */
function encode(value: number): Uint8Array {
  return value < 0x80
    ? Uint8Array.of(value)
    : Uint8Array.of((value & 0x7f) | 0x80, ...encode(value >>> 7));
}

class Reader {
  position = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.position >= this.#bytes.length;
  }

  byte(): number {
    this.position += 1;
    return this.#bytes[this.position - 1] ?? 0;
  }

  number(): number {
    const byte = this.byte();
    return byte < 0x80 ? byte : (byte & 0x7f) + 0x80 * this.number();
  }

  skipNumbers(count: number): void {
    for (let index = 0; index < count; index += 1) this.number();
  }

  take(length: number): Uint8Array {
    this.position += length;
    return this.#bytes.subarray(this.position - length, this.position);
  }
}
