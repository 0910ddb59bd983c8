import { connect, type Socket } from "node:net";
import { beforeEach, describe, expect, test } from "vitest";
import { githubHeaders, sendHook } from "../../support/web/send-hook.ts";
import {
  HOOK_SECRET,
  openWebhookFixture,
  type WebhookFixture,
} from "../../support/web/webhook-fixture.ts";

const MIB = 1024 * 1024;

let bench: WebhookFixture;
beforeEach(async () => {
  bench = await openWebhookFixture();
});

test.each([
  { bytes: MIB, named: ["https://git.example/a/b"] },
  { bytes: MIB + 1, named: [] },
  { bytes: 25 * MIB, named: [] },
])("a body of $bytes bytes is verified to its last byte", async ({ bytes, named }) => {
  const body = '{"repository":{"clone_url":"https://git.example/a/b"}}'.padEnd(bytes);
  const headers = githubHeaders(HOOK_SECRET, body);
  const altered = await sendHook(bench.port, { body: `${body.slice(0, -1)}\n`, headers });
  const intact = await sendHook(bench.port, { body, headers });
  expect([altered.status, intact.status, bench.rung]).toEqual([401, 202, [named]]);
});

describe("a request that is not a webhook", () => {
  test.each([
    ["GET", "/hooks/git", 405, "Method not allowed. Use POST.\n", "wrong-method"],
    ["PUT", "/hooks/git?a=b", 405, "Method not allowed. Use POST.\n", "wrong-method"],
    ["GET", "/", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
    ["POST", "/hooks", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
    ["POST", "/hooks/git/", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
    ["POST", "//hooks/git", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
  ])("%s %s -> %s", async (...[method, path, status, text, outcome]) => {
    const headers = githubHeaders(HOOK_SECRET, "");
    const answer = await sendHook(bench.port, { method, path, headers });
    expect([answer.status, answer.body, bench.outcomes]).toEqual([status, text, [outcome]]);
    expect(bench.rung).toEqual([]);
  });

  test.each(["text/plain", "application/jsonp", "multipart/form-data; boundary=x", ""])(
    "content type %j -> 415",
    async (type) => {
      const headers = { ...githubHeaders(HOOK_SECRET, "{}"), "content-type": type };
      const answer = await sendHook(bench.port, { body: "{}", headers });
      expect([answer.status, bench.rung]).toEqual([415, []]);
    },
  );

  test("a body of 25 MiB and one byte is refused before it is read", async () => {
    const body = Buffer.alloc(25 * MIB + 1);
    const headers = githubHeaders(HOOK_SECRET, body);
    const answer = await sendHook(bench.port, { body, headers });
    expect([answer.status, answer.body]).toEqual([
      413,
      "The request body is larger than 25 MiB.\n",
    ]);
    expect([bench.rung, bench.outcomes]).toEqual([[], ["too-large"]]);
  });

  test("an endless body is rejected after 25 MiB, and the connection is closed", async () => {
    const { socket, heard } = await beginHook("Transfer-Encoding: chunked");
    const chunk = `10000\r\n${"x".repeat(0x1_00_00)}\r\n`;
    let sent = 0;
    while (!socket.destroyed && sent < 2048) {
      sent += 1;
      await new Promise<void>((resolve) => {
        if (socket.write(chunk)) setImmediate(resolve);
        else socket.once("drain", resolve).once("close", () => resolve());
      });
    }
    expect(socket.destroyed).toBe(true);
    expect(heard()).toMatch(/^HTTP\/1.1 413 /);
    expect([bench.rung, bench.outcomes]).toEqual([[], ["too-large"]]);
  });

  test("the connection of a slow body is closed", async () => {
    const { socket } = await beginHook("Content-Length: 1000");
    const trickle = setInterval(() => socket.write("x"), 200);
    await new Promise((resolve) => {
      socket.once("close", resolve);
    });
    clearInterval(trickle);
    await expect.poll(() => bench.outcomes).toEqual(["cut"]);
    expect(bench.rung).toEqual([]);
  });
});

/** Sends the headers of a webhook on a raw connection. */
async function beginHook(length: string): Promise<{ socket: Socket; heard: () => string }> {
  let text = "";
  const socket = connect(bench.port, "127.0.0.1");
  socket.on("data", (data) => {
    text += data.toString();
  });
  socket.on("error", () => undefined);
  await new Promise((resolve) => {
    socket.once("connect", resolve);
  });
  socket.write(
    `POST /hooks/git HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nX-Gitlab-Token: x\r\n${length}\r\n\r\n`,
  );
  return { socket, heard: () => text };
}
