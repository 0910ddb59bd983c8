import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";

export function readLines(file: string): AsyncIterable<string> {
  return createInterface({ input: createReadStream(file), crlfDelay: Number.POSITIVE_INFINITY });
}

/**
 * Streams a file with one JSON value per line. A line that is not JSON throws, because skipping it
 * could hide a violation.
 */
export async function* readJsonLines<Value>(file: string): AsyncIterable<Value> {
  let number = 0;
  for await (const line of readLines(file)) {
    number += 1;
    if (line === "") continue;
    try {
      yield JSON.parse(line);
    } catch (cause) {
      throw new Error(`${file}:${number} is not JSON`, { cause });
    }
  }
}

export async function collect<Value>(values: AsyncIterable<Value>): Promise<Value[]> {
  const all: Value[] = [];
  for await (const value of values) all.push(value);
  return all;
}
