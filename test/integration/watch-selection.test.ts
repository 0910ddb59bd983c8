import type { IncomingMessage, ServerResponse } from "node:http";
import { describe, expect, onTestFinished, test } from "vitest";
import { Informer } from "../../src/adapters/kubernetes/watch/informer.ts";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import type { LogPort } from "../../src/ports/log-port.ts";
import { CONFIG_MAPS, namesIn } from "../support/cluster/config-maps.ts";
import { type ScriptedApi, sendJson, startScriptedApi } from "../support/network/scripted-api.ts";
import { eventually } from "../support/runner/eventually.ts";
import { SILENT_LOG } from "../support/time/system-ports.ts";

const KIND = {
  group: "",
  version: "v1",
  kind: "ConfigMap",
  plural: "configmaps",
  isNamespaced: true,
  isManageable: true,
  hasStatusSubresource: false,
};

/** The informer's timings, most of them much shorter than in production. */
const TIMINGS = {
  watchSeconds: 290,
  idleMs: 1_500,
  shortWatchMs: 50,
  reconnectMs: 10_000,
  backOffMs: 5,
  backOffMsMax: 40,
  notServedMsMax: 20,
};

describe("Informer", () => {
  test("backs off from a server that closes each watch at once", async () => {
    const watchedAtMs: number[] = [];
    const api = await startScriptedApi(
      handlerOf({
        list: () => [configMap("a", "1")],
        watch: (response) => {
          watchedAtMs.push(Date.now());
          response.end();
        },
      }),
    );
    const informer = startInformer(api, {
      times: { ...TIMINGS, shortWatchMs: 10_000, backOffMs: 50, backOffMsMax: 10_000 },
    });
    await eventually("five watches have started", () => watchedAtMs.length >= 5);
    // The backoff is 50, 100, 200, then 400 ms, and jitter may halve it. A busy machine only
    // lengthens it.
    expect(watchedAtMs[4] - watchedAtMs[3]).toBeGreaterThan(150);
    expect([informer.state().kind, countLists(api)]).toEqual(["synced", 1]);
  });

  test("a watch that ends cleanly resumes where it was, without a list", async () => {
    let watchCount = 0;
    const api = await startScriptedApi(
      handlerOf({
        list: () => [configMap("a", "1")],
        watch: (response) => {
          watchCount += 1;
          if (watchCount > 1) return;
          response.write(eventLine("ADDED", configMap("b", "12")));
          response.write(
            eventLine("BOOKMARK", { kind: "ConfigMap", metadata: { resourceVersion: "40" } }),
          );
          setTimeout(() => response.end(), TIMINGS.shortWatchMs * 2);
        },
      }),
    );
    const informer = startInformer(api);
    await eventually("the second watch has started", () => watchCount === 2);
    expect(watchUrls(api).map((url) => url.searchParams.get("resourceVersion"))).toEqual([
      "10",
      "40",
    ]);
    expect([namesIn(informer).join(), informer.state().resourceVersion, countLists(api)]).toEqual([
      "a,b",
      "40",
      1,
    ]);
  });

  test.each([
    { how: "in the stream", status: 200 },
    { how: "as the HTTP status", status: 410 },
  ])("410 $how causes a new list, which drops deleted objects", async ({ status }) => {
    let listCount = 0;
    const expired = { kind: "Status", code: 410, message: "too old resource version" };
    const api = await startScriptedApi(
      handlerOf({
        list: () => {
          listCount += 1;
          return listCount === 1
            ? [configMap("a", "1"), configMap("b", "2")]
            : [configMap("b", "2")];
        },
        watch: (response) => {
          if (listCount > 1) return;
          if (status === 410) sendJson(response, { status, body: expired });
          else response.end(eventLine("ERROR", expired));
        },
      }),
    );
    const informer = startInformer(api);
    await eventually("only b is left", () => namesIn(informer).join() === "b");
    expect([listCount, informer.state().kind]).toEqual([2, "synced"]);
  });

  test("a watch that opens late and has expired does not make the cache synced again", async () => {
    const watches: ServerResponse[] = [];
    const statesAtList: string[] = [];
    const api = await startScriptedApi((request, response) => {
      if (request.url?.includes("watch=true") === true) watches.push(response);
      else {
        statesAtList.push(informer.state().kind);
        const body = { kind: "ConfigMapList", metadata: { resourceVersion: "10" }, items: [] };
        sendJson(response, { body });
      }
    });
    const informer = startInformer(api, {
      times: { ...TIMINGS, idleMs: 60_000, reconnectMs: 300 },
    });
    await eventually("a watch is requested", () => watches.length === 1);
    watches[0].end();
    await eventually(
      "the next watch is overdue",
      () => watches.length === 2 && informer.state().kind === "syncing",
    );
    watches[1].end(eventLine("ERROR", { kind: "Status", code: 410 }));
    await eventually("the objects are listed again", () => statesAtList.length === 2);
    expect(statesAtList[1]).toBe("syncing");
  });

  test("the deletion of an earlier object with the same name does not remove the current one", async () => {
    const api = await startScriptedApi(
      handlerOf({
        list: () => [configMap("a", "1")],
        watch: (response) => {
          response.write(eventLine("ADDED", configMap("a", "2", "new")));
          response.write(eventLine("DELETED", configMap("a", "3", "old")));
          response.write(eventLine("ADDED", configMap("b", "4")));
        },
      }),
    );
    const informer = startInformer(api);
    await eventually("all events arrive", () => namesIn(informer).includes("b"));
    expect(namesIn(informer)).toEqual(["a", "b"]);
  });

  test("an event that is split inside a character is read as one event", async () => {
    const text = Buffer.from(eventLine("ADDED", configMap("ü", "2")));
    const splitOffset = text.indexOf(Buffer.from("ü")) + 1;
    const api = await startScriptedApi(
      handlerOf({
        list: () => [],
        watch: (response) => {
          response.write(text.subarray(0, splitOffset));
          setTimeout(() => response.write(text.subarray(splitOffset)), 30);
        },
      }),
    );
    const informer = startInformer(api);
    await eventually("the event arrives", () => namesIn(informer).length > 0);
    expect(namesIn(informer)).toEqual(["ü"]);
  });

  test("an idle connection is replaced by a new one", async () => {
    let watchCount = 0;
    const api = await startScriptedApi(
      handlerOf({
        list: () => [],
        watch: (response) => {
          watchCount += 1;
          if (watchCount === 2) response.write(eventLine("ADDED", configMap("late", "12")));
          else response.flushHeaders();
        },
      }),
    );
    const informer = startInformer(api);
    await eventually("the second watch has started", () => namesIn(informer).join() === "late");
    expect(informer.state().kind).toBe("synced");
  });

  test.each(["stays open", "is dropped repeatedly"])(
    "a silent watch that %s leads to a new list",
    async (how) => {
      const api = await startScriptedApi(
        handlerOf({
          list: () => [configMap(countLists(api) === 1 ? "old" : "rebuilt", "1")],
          watch: (response) => {
            response.flushHeaders();
            if (how !== "stays open") setTimeout(() => response.destroy(), 200);
          },
        }),
      );
      const informer = startInformer(api);
      await eventually("the second list is cached", () => namesIn(informer).join() === "rebuilt");
      expect(countLists(api)).toBe(2);
    },
  );

  test("an HTML response does not count as an empty list", async () => {
    const informer = startInformer(
      await startScriptedApi((_, response) => response.end("<html>Log in</html>")),
    );
    await eventually("the informer is unreadable", () => informer.state().kind === "unreadable");
    expect(informer.state().reason).toContain("not a Kubernetes list");
  });

  test("a server error keeps the last known objects and reports the reason until it recovers", async () => {
    let isBroken = false;
    const healthyHandler = handlerOf({
      list: () => [configMap("a", "1")],
      watch: (response) => {
        response.flushHeaders();
        setTimeout(() => response.destroy(), 20);
      },
    });
    const errorResponse = { status: 500, body: { message: "etcd is gone" } };
    const api = await startScriptedApi((request, response) => {
      if (isBroken) sendJson(response, errorResponse);
      else healthyHandler(request, response);
    });
    const informer = startInformer(api);
    await eventually("the informer has synced", () => informer.state().kind === "synced");
    isBroken = true;
    await eventually("the informer is unreadable", () => informer.state().kind === "unreadable");
    expect([namesIn(informer).join(), informer.state().reason]).toEqual([
      "a",
      "list of ConfigMap (v1) in namespace shop: etcd is gone",
    ]);
    isBroken = false;
    await eventually("the informer has synced again", () => informer.state().kind === "synced");
  });

  test("a handler that throws is logged, and the watch continues", async () => {
    const errors: string[] = [];
    const log: LogPort = { ...SILENT_LOG, error: (message) => errors.push(message) };
    const api = await startScriptedApi(
      handlerOf({
        list: () => [],
        watch: (response) => response.write(eventLine("ADDED", configMap("a", "2"))),
      }),
    );
    const informer = startInformer(api, {
      log,
      onChange: () => {
        throw new Error("handler");
      },
    });
    await eventually("a is cached", () => namesIn(informer).join() === "a");
    expect(new Set(errors)).toEqual(new Set(["a watch event handler failed; the watch continues"]));
  });

  test("the informer updates its map of objects in place, and increases the state's version", async () => {
    const api = await startScriptedApi(
      handlerOf({
        list: () => [configMap("a", "1")],
        watch: (response) =>
          setTimeout(() => response.write(eventLine("ADDED", configMap("b", "2"))), 100),
      }),
    );
    const informer = startInformer(api);
    await eventually("the informer has synced", () => informer.state().kind === "synced");
    const before = informer.state();
    await eventually("b is cached", () => namesIn(informer).join() === "a,b");
    expect(before.objects).toBe(informer.state().objects);
    expect(informer.state().version).toBeGreaterThan(before.version);
  });
});

interface Script {
  readonly list: () => readonly JsonObject[];
  readonly watch: (response: ServerResponse) => void;
}

function handlerOf(script: Script): (request: IncomingMessage, response: ServerResponse) => void {
  return (request, response) => {
    if (request.url?.includes("watch=true") === true) {
      script.watch(response);
      return;
    }
    const metadata = { resourceVersion: "10" };
    sendJson(response, { body: { kind: "ConfigMapList", metadata, items: script.list() } });
  };
}

function startInformer(
  api: ScriptedApi,
  options: {
    readonly times?: typeof TIMINGS;
    readonly log?: LogPort;
    readonly onChange?: () => void;
  } = {},
): Informer {
  const informer = new Informer({
    client: api.client,
    selection: { ...CONFIG_MAPS, namespace: "shop" },
    findKind: async () => KIND,
    onChange: options.onChange ?? (() => {}),
    log: options.log ?? SILENT_LOG,
    times: options.times ?? TIMINGS,
  });
  onTestFinished(() => informer.stop());
  return informer;
}

function configMap(name: string, resourceVersion: string, uid = `uid-${name}`): JsonObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "shop", uid, resourceVersion },
  };
}

function eventLine(type: string, object: JsonObject): string {
  return `${JSON.stringify({ type, object })}\n`;
}

function watchUrls(api: ScriptedApi): readonly URL[] {
  return api.requests
    .filter((request) => request.includes("watch=true"))
    .map((request) => new URL(request.replace("GET ", ""), api.url));
}

function countLists(api: ScriptedApi): number {
  return api.requests.filter((request) => !request.includes("watch=true")).length;
}
