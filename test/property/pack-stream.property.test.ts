import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PackStream } from "../../src/adapters/git/transport/pack-stream.ts";
import { renderPktLine } from "../../src/adapters/git/transport/pkt-line.ts";

const SERVER = { url: "https://git.example.com/shop.git", mask: (text: string) => text };
const [FIRST, SECOND] = ["a".repeat(40), "b".repeat(40)];

async function receive(response: Buffer, chunkLengths: readonly number[]) {
  const pack: Buffer[] = [];
  const stream = new PackStream(SERVER, async (chunk) => void pack.push(chunk));
  let offset = 0;
  for (const length of [...chunkLengths, response.length]) {
    await stream.push(response.subarray(offset, offset + length));
    offset += length;
  }
  return { pack: Buffer.concat(pack), shallow: stream.shallow, unshallow: stream.unshallow };
}

test("a response gives the same pack and shallow commits wherever the network cuts it", async () => {
  const parts = fc.array(fc.uint8Array({ maxLength: 30 }));
  const cuts = fc.array(fc.integer({ min: 1, max: 9 }), { maxLength: 200, size: "max" });
  await fc.assert(
    fc.property(parts, cuts, async (data, chunkLengths) => {
      const response = Buffer.concat([
        ...[`shallow ${FIRST}\n`, `unshallow ${SECOND}`].map((line) => renderPktLine(line)),
        Buffer.from("0001"),
        renderPktLine("packfile\n"),
        ...data.flatMap((part) => [
          renderPktLine(Buffer.from([1, ...part])),
          renderPktLine("\u0002progress"),
        ]),
        Buffer.from("0000"),
      ]);
      expect(await receive(response, chunkLengths)).toEqual({
        pack: Buffer.concat(data),
        shallow: [FIRST],
        unshallow: [SECOND],
      });
    }),
  );
});

test.each([
  ["<html>", /invalid response to a fetch/],
  ["000c\u0003no room", /aborted the transfer: no room$/],
  ["000dERR quota", /reported an error: quota$/],
])("the response %j is an error", async (text, message) => {
  await expect(receive(Buffer.from(text), [3])).rejects.toThrow(message);
});
