import { createHmac } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { Receiver } from "../../src/adapters/notifications/receiver.ts";
import type { ReceiverConfig } from "../../src/core/report/documents/notification.ts";
import { startReceiver } from "../support/network/webhook-receiver.ts";
import { eventually } from "../support/runner/eventually.ts";

const DRIFT = {
  event: "drift",
  stack: "shop",
  commit: "abc",
  summary: "drift",
  details: [],
} as const;

/** Opens a receiver whose timers fire at once and record their delays. */
function openReceiver(config: Partial<ReceiverConfig>, variables = {}) {
  const [delays, outcomes, warnings] = [[], [], []];
  function after(delayMs: number, callback: () => void): () => void {
    delays.push(delayMs);
    const timer = setImmediate(callback);
    return () => clearImmediate(timer);
  }
  const receiver = new Receiver(
    { type: "slack", events: ["drift"], ...config },
    {
      name: "notifications[0]",
      cluster: "prod",
      configFolder: import.meta.dirname,
      variables,
      clock: { now: () => 0, after },
      log: { warn: (message) => warnings.push(message) },
      metrics: { notified: ({ outcome }) => outcomes.push(outcome) },
    },
  );
  onTestFinished(async () => receiver.close());
  async function deliver(notification = DRIFT): Promise<string> {
    void receiver.send(notification);
    return eventually("the delivery ends", () => outcomes.shift());
  }
  return { receiver, deliver, delays, warnings };
}

test("a webhook is signed, filtered by event, and repeated unchanged after Retry-After", async () => {
  const { url, requests } = await startReceiver((response, count) =>
    response.writeHead(count === 1 ? 429 : 204, { "retry-after": "7" }).end(),
  );
  const { receiver, deliver, delays } = openReceiver(
    { type: "webhook", url, secretEnv: "KEY" },
    { KEY: "key\n" },
  );
  void receiver.send({ ...DRIFT, event: "fight" });
  expect([await deliver(), delays]).toEqual(["sent", [7_000]]);
  const [{ body, headers }, retry] = requests;
  expect(retry.body).toBe(body);
  expect(JSON.parse(body)).toEqual({
    ...DRIFT,
    id: expect.any(String),
    cluster: "prod",
    time: "1970-01-01T00:00:00.000Z",
  });
  expect(headers["x-lockstep-signature-256"]).toBe(
    `sha256=${createHmac("sha256", "key").update(body).digest("hex")}`,
  );
});

test("text from the cluster cannot mention, link or leave its code block in Slack", async () => {
  const { url, requests } = await startReceiver();
  await openReceiver({ url }).deliver({ ...DRIFT, details: ["``` <!channel> & <x|y>"] });
  expect(JSON.parse(requests[0].body).text).toBe(
    "shop on prod: drift\n```\n''' &lt;!channel&gt; &amp; &lt;x|y&gt;\n```",
  );
});

test("a Slack message has the commit's subject, the next step and a link, which cannot hold markup", async () => {
  const { url, requests } = await startReceiver();
  const { deliver } = openReceiver({ url });
  const fields = { subject: "Fix <!here>", next: "lockstep drift shop" };
  await deliver({ ...DRIFT, ...fields, url: "https://git.example/shop/pulls/1" });
  await deliver({ ...DRIFT, url: "https://git.example/|a><!channel" });
  expect(requests.map(({ body }) => JSON.parse(body).text)).toEqual([
    "shop on prod: drift\n```\nabc Fix &lt;!here&gt;\n```\nNext: lockstep drift shop\nPull request: <https://git.example/shop/pulls/1>",
    "shop on prod: drift",
  ]);
});

test("Teams gets an Adaptive Card, in which text from a commit stays text", async () => {
  const { url, requests } = await startReceiver((response) => response.writeHead(202).end());
  const pageUrl = "https://lockstep.example/stacks/shop";
  const subject = "[a](https://b.example) {{DATE(2030-01-01T00:00:00Z)}}";
  const fields = { subject, next: "wait", pageUrl, url: "file:///a" };
  expect(await openReceiver({ type: "teams", url }).deliver({ ...DRIFT, ...fields })).toBe("sent");
  const body = [
    "shop on prod: drift",
    "abc [a](https://b.example) { {DATE(2030-01-01T00:00:00Z)}}",
    "Next: wait",
  ].map((text) => ({ type: "RichTextBlock", inlines: [{ type: "TextRun", text }] }));
  const actions = [{ type: "Action.OpenUrl", title: "Status page", url: pageUrl }];
  const content = { type: "AdaptiveCard", version: "1.4", body, actions };
  expect(JSON.parse(requests[0].body)).toMatchObject({
    type: "message",
    attachments: [{ contentType: "application/vnd.microsoft.card.adaptive", content }],
  });
});

test("a card that is too large for Teams loses details, but not the next step", async () => {
  const { url, requests } = await startReceiver();
  const details = Array.from({ length: 11 }, () => "語".repeat(5_000));
  await openReceiver({ type: "teams", url }).deliver({ ...DRIFT, details, next: "wait" });
  expect(Buffer.byteLength(requests[0].body)).toBeLessThanOrEqual(20_000);
  expect(requests[0].body).toMatch(/語.*"…".*Next: wait/);
});

// Columns: the receiver's type, its subscribed events, the notification, and whether it is sent.
// `unchanged` means that the commit changed nothing in the stack. `repeats` lists earlier events
// that reported the same thing.
test.each([
  ["slack", ["rolled-out"], { event: "rolled-out", unchanged: true }, false],
  ["webhook", ["rolled-out"], { event: "rolled-out", unchanged: true }, true],
  ["slack", ["rolled-out", "recovered"], { event: "rolled-out", repeats: ["recovered"] }, false],
  ["slack", ["rolled-out"], { event: "rolled-out", repeats: ["recovered"] }, true],
  ["webhook", ["stalled", "blocked"], { event: "blocked", repeats: ["stalled"] }, false],
  ["slack", ["blocked"], { event: "blocked", repeats: ["stalled"] }, true],
])("a %s receiver of %j accepts %j: %s", async (type, events, fields, isAccepted) => {
  const { url, requests } = await startReceiver();
  const { receiver } = openReceiver({ type, events, url, secretEnv: "KEY" }, { KEY: "key" });
  expect(await receiver.send({ ...DRIFT, ...fields })).toBe(isAccepted);
  expect(requests).toHaveLength(isAccepted ? 1 : 0);
});

test("separate receivers give the same id to notifications with the same content and time", async () => {
  const { url, requests } = await startReceiver();
  for (const time of ["1", "1", "2"]) {
    const config = { type: "webhook", url, secretEnv: "KEY" };
    await openReceiver(config, { KEY: "key" }).deliver({ ...DRIFT, time });
  }
  const [first, second, third] = requests.map(({ body }) => JSON.parse(body).id);
  expect([first === second, first === third]).toEqual([true, false]);
});

test.each([
  [503, 5],
  [404, 1],
  [307, 1],
  [0, 5],
])(
  "a delivery that gets HTTP %i (0 is a connection reset) is attempted %i times",
  async (status, attempts) => {
    const { url, requests } = await startReceiver((response) =>
      status === 0 ? response.destroy() : response.writeHead(status, { location: "/other" }).end(),
    );
    const { deliver, warnings } = openReceiver({ url });
    expect([await deliver(), requests.length, warnings.length]).toEqual(["dropped", attempts, 1]);
    // The path of the receiver's URL contains this secret.
    expect(warnings[0]).not.toContain("s3cret");
  },
);

test.each([
  [{ urlEnv: "UNSET" }, "the variable UNSET is empty or not set"],
  [{ urlEnv: "INVALID_URL" }, "its URL is not a valid"],
  [{ urlFile: "missing" }, "missing cannot be read"],
])(
  "a receiver with the unusable URL setting %o logs a warning and does not retry",
  async (config, warning) => {
    const { deliver, warnings, delays } = openReceiver(config, { INVALID_URL: "s3cret" });
    expect([await deliver(), warnings, delays]).toEqual([
      "dropped",
      [expect.stringContaining(warning)],
      [],
    ]);
  },
);

test("at most 100 notifications are queued for an unresponsive receiver, and they do not block shutdown", async () => {
  const { url } = await startReceiver(() => undefined);
  const { receiver, warnings } = openReceiver({ url });
  // One is being sent, 100 are queued, and the last is dropped.
  for (let count = 0; count < 102; count += 1) void receiver.send(DRIFT);
  expect(warnings).toEqual(["dropped a notification: the queue is full"]);
  await receiver.close();
  expect(warnings).toHaveLength(102);
});
