import { connect, type Socket } from "node:net";
import { beforeEach, describe, expect, test } from "vitest";
import {
  openWebhookFixture,
  WEBHOOK_SECRET,
  type WebhookFixture,
} from "../../support/web/webhook-fixture.ts";
import { githubHeaders, sendWebhook } from "../../support/web/webhook-request.ts";

const MIB = 1024 * 1024;

let fixture: WebhookFixture;
beforeEach(async () => {
  fixture = await openWebhookFixture();
});

test.each([
  { bytes: MIB, repositoryUrls: ["https://git.example/a/b"] },
  // A body above 1 MiB is verified but not parsed, so it names no repository.
  { bytes: MIB + 1, repositoryUrls: [] },
  { bytes: 25 * MIB, repositoryUrls: [] },
])(
  "the signature check covers the last byte of a body of $bytes bytes",
  async ({ bytes, repositoryUrls }) => {
    const body = '{"repository":{"clone_url":"https://git.example/a/b"}}'.padEnd(bytes);
    const headers = githubHeaders(WEBHOOK_SECRET, body);
    const altered = await sendWebhook(fixture.port, { body: `${body.slice(0, -1)}\n`, headers });
    const intact = await sendWebhook(fixture.port, { body, headers });
    expect([altered.status, intact.status, fixture.triggered]).toEqual([
      401,
      202,
      [repositoryUrls],
    ]);
  },
);

describe("a request that is not a webhook", () => {
  test.each([
    ["GET", "/hooks/git", 405, "Method not allowed. Use POST.\n", "wrong-method"],
    ["PUT", "/hooks/git?a=b", 405, "Method not allowed. Use POST.\n", "wrong-method"],
    ["GET", "/", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
    ["POST", "/hooks", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
    ["POST", "/hooks/git/", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
    ["POST", "//hooks/git", 404, "Not found. Send webhooks to POST /hooks/git.\n", "wrong-path"],
  ])("%s %s -> %s", async (...[method, path, status, text, outcome]) => {
    const headers = githubHeaders(WEBHOOK_SECRET, "");
    const response = await sendWebhook(fixture.port, { method, path, headers });
    expect([response.status, response.body, fixture.outcomes]).toEqual([status, text, [outcome]]);
    expect(fixture.triggered).toEqual([]);
  });

  test.each(["text/plain", "application/jsonp", "multipart/form-data; boundary=x", ""])(
    "content type %j -> 415",
    async (type) => {
      const headers = { ...githubHeaders(WEBHOOK_SECRET, "{}"), "content-type": type };
      const response = await sendWebhook(fixture.port, { body: "{}", headers });
      expect([response.status, fixture.triggered]).toEqual([415, []]);
    },
  );

  test("a body of 25 MiB and one byte is refused before it is read", async () => {
    const body = Buffer.alloc(25 * MIB + 1);
    const headers = githubHeaders(WEBHOOK_SECRET, body);
    const response = await sendWebhook(fixture.port, { body, headers });
    expect([response.status, response.body]).toEqual([
      413,
      "The request body is larger than 25 MiB.\n",
    ]);
    expect([fixture.triggered, fixture.outcomes]).toEqual([[], ["too-large"]]);
  });

  test("an endless body is rejected after 25 MiB, and the connection is closed", async () => {
    const { socket, receivedText } = await sendWebhookHeaders("Transfer-Encoding: chunked");
    const chunk = `10000\r\n${"x".repeat(0x1_00_00)}\r\n`;
    let sentChunkCount = 0;
    while (!socket.destroyed && sentChunkCount < 2048) {
      sentChunkCount += 1;
      await new Promise<void>((resolve) => {
        if (socket.write(chunk)) setImmediate(resolve);
        else socket.once("drain", resolve).once("close", () => resolve());
      });
    }
    expect(socket.destroyed).toBe(true);
    expect(receivedText()).toMatch(/^HTTP\/1.1 413 /);
    expect([fixture.triggered, fixture.outcomes]).toEqual([[], ["too-large"]]);
  });

  test("closes the connection of a client that sends its body too slowly", async () => {
    const { socket } = await sendWebhookHeaders("Content-Length: 1000");
    const trickle = setInterval(() => socket.write("x"), 200);
    await new Promise((resolve) => {
      socket.once("close", resolve);
    });
    clearInterval(trickle);
    // `cut` is the outcome label for an incomplete body.
    await expect.poll(() => fixture.outcomes).toEqual(["cut"]);
    expect(fixture.triggered).toEqual([]);
  });
});

/** Sends the headers of a webhook on a raw connection. */
async function sendWebhookHeaders(
  lengthHeader: string,
): Promise<{ socket: Socket; receivedText: () => string }> {
  let text = "";
  const socket = connect(fixture.port, "127.0.0.1");
  socket.on("data", (data) => {
    text += data.toString();
  });
  socket.on("error", () => undefined);
  await new Promise((resolve) => {
    socket.once("connect", resolve);
  });
  socket.write(
    `POST /hooks/git HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nX-Gitlab-Token: x\r\n${lengthHeader}\r\n\r\n`,
  );
  return { socket, receivedText: () => text };
}
