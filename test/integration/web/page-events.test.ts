import { afterEach, describe, expect, test } from "vitest";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import type { HubLimits } from "../../../src/web/events/hub.ts";
import { startPageServer } from "../../../src/web/page-server.ts";
import { type FakeView, fakeView } from "../../support/agent/fake-view.ts";
import { NOW_MS, objectStatus, stackStatus } from "../../support/documents/status-builder.ts";
import { clusterPage } from "../../support/web/cluster-page.ts";
import { type EventStream, openEventStream } from "../../support/web/event-stream.ts";
import { httpRequest } from "../../support/web/http-request.ts";
import { pageOf, pageStack } from "../../support/web/page-builder.ts";

const cleanups: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  await Promise.all(cleanups.splice(0).map(async (close) => close()));
});

interface PageFixture extends FakeView {
  readonly port: number;
  readonly stop: () => Promise<void>;
}

async function serve(timing: Partial<HubLimits> = {}): Promise<PageFixture> {
  const fake = fakeView(pageWithConfigMaps("a"));
  const server = await startPageServer(
    { host: "127.0.0.1", port: 0 },
    {
      view: fake.view,
      assets: new Map(),
      now: () => NOW_MS,
      timing: { coalesceMs: 10, heartbeatMs: 60_000, ...timing },
    },
  );
  cleanups.push(async () => server.close());
  return { ...fake, port: server.port, stop: async () => server.close() };
}

const SHOP_EVENTS = "/events?page=/stacks/shop";

async function subscribe(port: number, path = SHOP_EVENTS, headers = {}): Promise<EventStream> {
  const stream = await openEventStream(port, path, headers);
  cleanups.push(() => {
    stream.close();
  });
  return stream;
}

function pageWithConfigMaps(...names: readonly string[]): PageDocument {
  const objects = names.map((name) => objectStatus(`ConfigMap/shop/${name}`));
  return pageOf(pageStack(stackStatus({ objects })));
}

/**
 * Lists the types of the events so far. A frame is a page update. A `delta frame` has only the
 * changes, and refers to unchanged elements as `kept`. `beat` is a heartbeat.
 */
function eventTypes({ events }: EventStream): readonly string[] {
  return events.map(({ event, data }) => {
    if (event !== "frame") return event;
    return data.includes('"kept"') ? "delta frame" : "whole frame";
  });
}

/** Waits for `count` events, and summarises them. */
async function waitForEvents(stream: EventStream, count: number): Promise<readonly string[]> {
  await expect.poll(() => stream.events.length).toBeGreaterThanOrEqual(count);
  return eventTypes(stream);
}

// A reader is a browser that has the event stream of a page open.
describe("/events", () => {
  test("starts with the whole page, and forbids caching and content sniffing", async () => {
    const { port } = await serve();
    const stream = await subscribe(port);
    expect(await waitForEvents(stream, 1)).toEqual(["whole frame"]);
    expect([
      stream.status,
      stream.headers["content-type"],
      stream.headers["cache-control"],
      stream.headers["x-content-type-options"],
    ]).toEqual([200, "text/event-stream; charset=utf-8", "no-store", "nosniff"]);
    expect(stream.headers["access-control-allow-origin"]).toBeUndefined();
    expect(stream.events[0]?.data).toContain("ConfigMap/shop/a");
  });

  test("sends a change to all readers, coalesces a burst, and sends nothing if the page is unchanged", async () => {
    const { port, setDocument } = await serve();
    const streams = [await subscribe(port), await subscribe(port)];
    await Promise.all(streams.map(async (stream) => waitForEvents(stream, 1)));
    setDocument(pageWithConfigMaps("a"));
    for (const name of ["b", "c", "d"]) setDocument(pageWithConfigMaps("a", name));
    await Promise.all(streams.map(async (stream) => waitForEvents(stream, 2)));
    expect(streams.map(eventTypes)).toEqual(streams.map(() => ["whole frame", "delta frame"]));
    expect(streams.map(({ events }) => events[1]?.data.includes("ConfigMap/shop/d"))).toEqual([
      true,
      true,
    ]);
    expect(streams.map(({ events }) => events[1]?.data.includes("ConfigMap/shop/a"))).toEqual([
      false,
      false,
    ]);
  });

  test.each([
    [
      "a page that was just loaded",
      async (id: string, port: number) => subscribe(port, `${SHOP_EVENTS}&frame=${id}`),
    ],
    [
      "a client that reconnects",
      async (id: string, port: number) => subscribe(port, SHOP_EVENTS, { "last-event-id": id }),
    ],
  ])("%s gets a heartbeat, and then only changes", async (_, open) => {
    const { port, setDocument } = await serve();
    const pageResponse = await httpRequest(port, "/stacks/shop");
    const id = /data-frame="([^"]+)"/.exec(pageResponse.body)?.[1] ?? "";
    const stream = await open(id, port);
    expect(await waitForEvents(stream, 1)).toEqual(["beat"]);
    setDocument(pageWithConfigMaps("a", "b"));
    expect(await waitForEvents(stream, 2)).toEqual(["beat", "delta frame"]);
  });

  test.each([["older%20frame"], ["1-1"], [""], ["%00"]])(
    "a client with the unknown frame id %j gets the whole page",
    async (id) => {
      const { port, setDocument } = await serve();
      setDocument(pageWithConfigMaps("a", "b"));
      expect(await waitForEvents(await subscribe(port, `${SHOP_EVENTS}&frame=${id}`), 1)).toEqual([
        "whole frame",
      ]);
    },
  );

  test("a reader gets only the changes of its own page", async () => {
    const { port, setDocument } = await serve();
    const { stacks } = clusterPage(2000);
    function showFailing(name: string): void {
      const refusals = [{ id: "", code: "unreachable", message: `${name} is down` }];
      const failing = pageStack(stackStatus({ name, inSync: false, refusals }));
      setDocument(pageOf(...stacks.map((each) => (each.status.name === name ? failing : each))));
    }
    setDocument(pageOf(...stacks));
    const home = await subscribe(port, "/events");
    const stackPage = await subscribe(port, "/events?page=/stacks/cart-api");
    await Promise.all([waitForEvents(home, 1), waitForEvents(stackPage, 1)]);
    showFailing("cart-web");
    expect(await waitForEvents(home, 2)).toEqual(["whole frame", "delta frame"]);
    const [whole = "", delta = ""] = home.events.map(({ data }) => data);
    expect(delta).toContain("cart-web is down");
    expect(whole.length).toBeLessThan(64_000);
    expect(delta.length).toBeLessThan(20_000);
    showFailing("cart-api");
    await waitForEvents(stackPage, 2);
    expect(stackPage.events[1]?.data).toContain("cart-api is down");
    expect(stackPage.events.map(({ data }) => data).join("")).not.toContain("cart-web");
  });

  test("a stack's page is updated when the stack is added and removed", async () => {
    const { port, setDocument } = await serve();
    expect((await httpRequest(port, "/stacks/new")).status).toBe(404);
    const stream = await subscribe(port, "/events?page=/stacks/new");
    setDocument(pageOf(pageStack(stackStatus({ name: "new" }))));
    await waitForEvents(stream, 2);
    expect((await httpRequest(port, "/stacks/new")).status).toBe(200);
    setDocument(pageOf());
    await waitForEvents(stream, 3);
    const isMissing = stream.events.map(({ data }) => data.includes("No such stack"));
    expect(isMissing).toEqual([true, false, true]);
  });

  test("the server keeps state for only a few pages without readers, and never drops a page that has one", async () => {
    const { port, setDocument, subscriberCount } = await serve();
    const stream = await subscribe(port);
    for (let count = 0; count < 10; count += 1) await httpRequest(port, `/search?q=${count}`);
    // Each kept page subscribes to the view: the one with a reader, and four without.
    expect(subscriberCount()).toBe(5);
    setDocument(pageWithConfigMaps("a", "b"));
    expect(await waitForEvents(stream, 2)).toEqual(["whole frame", "delta frame"]);
  });

  test("the frame id of another page gets the whole page", async () => {
    const { port } = await serve();
    const id = /data-frame="([^"]+)"/.exec((await httpRequest(port, "/")).body)?.[1] ?? "";
    const stream = await subscribe(port, `/events?page=/stacks/shop&frame=${id}`);
    expect(await waitForEvents(stream, 1)).toEqual(["whole frame"]);
  });

  test("sends heartbeats repeatedly", async () => {
    const { port } = await serve({ heartbeatMs: 20 });
    const stream = await subscribe(port);
    await expect
      .poll(() => eventTypes(stream).slice(0, 3))
      .toEqual(["whole frame", "beat", "beat"]);
    expect(stream.events[1]?.data).toBe(`{"nowMs":${NOW_MS}}`);
  });

  test("rejects a reader above the limit, and accepts it once another has left", async () => {
    const { port } = await serve({ readersMax: 2 });
    const streams = [await subscribe(port), await subscribe(port, "/events")];
    const rejectedResponse = await httpRequest(port, "/events");
    expect([
      rejectedResponse.status,
      rejectedResponse.headers["retry-after"],
      rejectedResponse.body,
    ]).toEqual([
      503,
      "10",
      "Too many open connections to this page. Close another tab and retry.\n",
    ]);
    expect((await httpRequest(port, "/")).status).toBe(200);
    streams[0]?.close();
    await expect.poll(async () => (await subscribe(port)).status).toBe(200);
  });

  test("ends a stream at its maximum lifetime", async () => {
    const { port } = await serve({ heartbeatMs: 20, streamLifetimeMs: 0 });
    const stream = await subscribe(port);
    await expect.poll(() => stream.isClosed()).toBe(true);
  });

  test("HEAD returns only headers, and does not count as a reader", async () => {
    const { port } = await serve({ readersMax: 1 });
    const head = await httpRequest(port, "/events", { method: "HEAD" });
    expect([head.status, head.body]).toEqual([200, ""]);
    expect((await subscribe(port)).status).toBe(200);
  });

  test("closing the server ends the streams cleanly, and stops watching", async () => {
    const { port, stop, subscriberCount } = await serve();
    const stream = await subscribe(port);
    expect(await waitForEvents(stream, 1)).toEqual(["whole frame"]);
    await stop();
    await expect.poll(() => stream.isComplete()).toBe(true);
    expect(subscriberCount()).toBe(0);
  });

  test("rejects a request with a foreign Host header", async () => {
    const { port } = await serve();
    const stream = await subscribe(port, "/events", { host: "evil.example" });
    expect([stream.status, stream.headers["content-type"]]).toEqual([
      421,
      "text/plain; charset=utf-8",
    ]);
  });
});
