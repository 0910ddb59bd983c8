import { describe, expect, test } from "vitest";
import { ResponseCache } from "../../../../src/agent/cache/response-cache.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../../src/core/model/object/observation.ts";
import type {
  ObjectSelection,
  ResourceWatch,
  WatchState,
} from "../../../../src/ports/cluster-port.ts";
import { CONFIG_MAPS, configMapRef } from "../../../support/cluster/config-maps.ts";
import { keyOf } from "../../../support/plan/snapshot-builder.ts";

const REF = configMapRef("shop", "a");
const SELECTION_BY_NAME: ObjectSelection = { ...CONFIG_MAPS, namespace: "shop", name: "a" };

/** The ConfigMap `a` at `<uid>@<resourceVersion>`, such as `u@7`. */
function objectAt(version: string): JsonObject {
  const [uid = "", resourceVersion = ""] = version.split("@");
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a", namespace: "shop", uid, resourceVersion },
  };
}

interface Watch {
  readonly kind: WatchState["kind"];
  /** The watch's resource version. */
  readonly watchVersion?: string;
  /** The version of `a` in the watch's cache, as `<uid>@<resourceVersion>`. */
  readonly cachedVersion?: string;
}

interface Row {
  readonly title: string;
  /** The version of `a` that our own write returned. */
  readonly writtenVersion?: string;
  /** Whether a GET found no `a`. */
  readonly isAbsent?: boolean;
  /** The watch that selects by the stack's label. */
  readonly watch?: Watch;
  /** A watch by name, in addition to the one by label. */
  readonly watchByName?: Watch;
  readonly expected: string;
}

function stateOf({ kind, watchVersion = "0", cachedVersion }: Watch): WatchState {
  const objects = cachedVersion === undefined ? [] : [objectAt(cachedVersion)];
  return {
    kind,
    reason: kind === "unreadable" ? "forbidden" : "",
    objects: new Map(objects.map((object) => [keyOf(object), object])),
    deletedJobs: new Map(),
    resourceVersion: watchVersion,
    version: 1,
  };
}

function observationOf(row: Row): Observation | undefined {
  const cache = new ResponseCache();
  const resourceWatches: ResourceWatch[] = [];
  const watches = [
    [CONFIG_MAPS, row.watch],
    [SELECTION_BY_NAME, row.watchByName],
  ] as const;
  for (const [selection, watch] of watches) {
    if (watch === undefined) continue;
    const state = stateOf(watch);
    const resourceWatch = {
      selection,
      state: () => state,
      stop: () => undefined,
      relist: () => undefined,
    };
    resourceWatches.push(resourceWatch);
  }
  if (row.isAbsent === true) cache.recordAbsence(keyOf(objectAt("u@1")));
  if (row.writtenVersion !== undefined) {
    cache.recordWrite(objectKey(REF.id), objectAt(row.writtenVersion));
  }
  return cache.observe(objectKey(REF.id), resourceWatches);
}

function formatObservation(observation: Observation | undefined): string {
  if (observation === undefined) return "nothing known";
  if (observation.kind === "unreadable") return `unreadable: ${observation.reason}`;
  if (observation.kind !== "present") return observation.kind;
  return `${uidOf(observation.object)}@${resourceVersionOf(observation.object)}`;
}

describe("an observed object that we have not written", () => {
  test.each<Row>([
    {
      title: "an object in the watch",
      watch: { kind: "synced", watchVersion: "9", cachedVersion: "u@7" },
      expected: "u@7",
    },
    {
      title: "an empty watch does not prove absence, because the object may lack the stack's label",
      watch: { kind: "synced", watchVersion: "9" },
      expected: "nothing known",
    },
    {
      title: "an object that neither a GET nor a watch found",
      isAbsent: true,
      watch: { kind: "synced", watchVersion: "9" },
      expected: "absent",
    },
    {
      title: "a watch overrides an earlier GET that found nothing",
      isAbsent: true,
      watch: { kind: "synced", watchVersion: "9", cachedVersion: "u@7" },
      expected: "u@7",
    },
    {
      title: "a failed list does not prove absence",
      isAbsent: true,
      watch: { kind: "unreadable" },
      expected: "unreadable: forbidden",
    },
    {
      title: "a pending list does not prove absence",
      isAbsent: true,
      watch: { kind: "syncing" },
      expected: "unreadable: its kind has not been listed yet",
    },
    {
      title: "a failed list keeps its last known object",
      watch: { kind: "unreadable", watchVersion: "5", cachedVersion: "u@5" },
      expected: "u@5",
    },
    {
      title: "one list is unreadable, the other shows nothing",
      isAbsent: true,
      watch: { kind: "synced", watchVersion: "9" },
      watchByName: { kind: "unreadable" },
      expected: "unreadable: forbidden",
    },
    {
      title: "a kind that is not served",
      watch: { kind: "not-served" },
      watchByName: { kind: "not-served" },
      expected: "not-served",
    },
    { title: "no watch at all", expected: "nothing known" },
    {
      title: "an object that only the watch by name shows",
      watch: { kind: "synced", watchVersion: "9" },
      watchByName: { kind: "synced", watchVersion: "9", cachedVersion: "u@7" },
      expected: "u@7",
    },
  ])("$title: $expected", (row) => {
    expect(formatObservation(observationOf(row))).toBe(row.expected);
  });
});

describe("an observed object after our own write", () => {
  test.each<Row>([
    {
      title: "our write is used while the watch is behind",
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "9", cachedVersion: "u@7" },
      expected: "u@10",
    },
    {
      title: "our create is used while the watch is behind and empty",
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "9" },
      expected: "u@10",
    },
    {
      title: "the watch is used once it has caught up",
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "10", cachedVersion: "u@10" },
      expected: "u@10",
    },
    {
      title: "the watch is ahead and shows another client's write",
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "12", cachedVersion: "u@12" },
      expected: "u@12",
    },
    {
      title: "the watch is ahead and shows that the object was deleted",
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "12" },
      expected: "nothing known",
    },
    {
      title: "the watch shows an earlier object of the same name",
      writtenVersion: "v@10",
      watch: { kind: "synced", watchVersion: "9", cachedVersion: "u@7" },
      expected: "v@10",
    },
    {
      title: "versions compare as numbers",
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "9", cachedVersion: "u@9" },
      expected: "u@10",
    },
    {
      title: "versions of any length compare correctly",
      writtenVersion: "u@99999999999999999999",
      watch: {
        kind: "synced",
        watchVersion: "100000000000000000000",
        cachedVersion: "u@100000000000000000000",
      },
      expected: "u@100000000000000000000",
    },
    {
      title: "a failed list does not hide our write",
      writtenVersion: "u@10",
      watch: { kind: "unreadable", watchVersion: "12" },
      expected: "u@10",
    },
    {
      title: "our create overrides an earlier GET that found nothing",
      isAbsent: true,
      writtenVersion: "u@10",
      watch: { kind: "synced", watchVersion: "9" },
      expected: "u@10",
    },
  ])("$title: $expected", (row) => {
    expect(formatObservation(observationOf(row))).toBe(row.expected);
  });

  test("our write is forgotten once the watch has caught up, even if the watch restarts", () => {
    const cache = new ResponseCache();
    const watches: ResourceWatch[] = [];
    let state = stateOf({ kind: "synced", watchVersion: "10", cachedVersion: "u@10" });
    const resourceWatch = {
      selection: CONFIG_MAPS,
      state: () => state,
      stop: () => undefined,
      relist: () => undefined,
    };
    watches.push(resourceWatch);
    cache.recordWrite(objectKey(REF.id), objectAt("u@10"));
    cache.observe(objectKey(REF.id), watches);
    state = stateOf({ kind: "syncing" });
    expect(formatObservation(cache.observe(objectKey(REF.id), watches))).toMatch(/^unreadable/);
  });
});
