import { describe, expect, test } from "vitest";
import { ResponseCache } from "../../../../src/agent/cache/response-cache.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../../src/core/model/object/observation.ts";
import type { ResourceWatch, Selection, WatchState } from "../../../../src/ports/cluster-port.ts";
import { CONFIG_MAPS, configMapRef } from "../../../support/cluster/config-maps.ts";
import { keyOf } from "../../../support/plan/snapshot-builder.ts";

const REF = configMapRef("shop", "a");
const NAMED: Selection = { ...CONFIG_MAPS, namespace: "shop", name: "a" };

/** The ConfigMap `a` at `<uid>@<resourceVersion>`, such as `u@7`. */
function objectAt(written: string): JsonObject {
  const [uid = "", resourceVersion = ""] = written.split("@");
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a", namespace: "shop", uid, resourceVersion },
  };
}

interface Watch {
  readonly kind: WatchState["kind"];
  /** The watch's resource version. */
  readonly at?: string;
  /** The version of `a` in the watch's cache, as `<uid>@<resourceVersion>`. */
  readonly shows?: string;
}

interface Row {
  readonly title: string;
  /** The version of `a` that our own write returned. */
  readonly written?: string;
  /** Whether a GET found no `a`. */
  readonly isAbsent?: boolean;
  readonly watch?: Watch;
  /** A watch by name, in addition to the one by label. */
  readonly named?: Watch;
  readonly sees: string;
}

function stateOf({ kind, at = "0", shows }: Watch): WatchState {
  const objects = shows === undefined ? [] : [objectAt(shows)];
  return {
    kind,
    reason: kind === "unreadable" ? "forbidden" : "",
    objects: new Map(objects.map((object) => [keyOf(object), object])),
    gone: new Map(),
    resourceVersion: at,
    version: 1,
    changedAtMs: 0,
  };
}

function observationOf(row: Row): Observation | undefined {
  const view = new ResponseCache();
  const followings: ResourceWatch[] = [];
  const watches = [
    [CONFIG_MAPS, row.watch],
    [NAMED, row.named],
  ] as const;
  for (const [selection, watch] of watches) {
    if (watch === undefined) continue;
    const state = stateOf(watch);
    const following = {
      selection,
      state: () => state,
      stop: () => undefined,
      relist: () => undefined,
    };
    followings.push(following);
  }
  if (row.isAbsent === true) view.noteAbsent(keyOf(objectAt("u@1")));
  if (row.written !== undefined) view.noteWritten(objectKey(REF.id), objectAt(row.written));
  return view.observe(objectKey(REF.id), followings);
}

function brief(observation: Observation | undefined): string {
  if (observation === undefined) return "nothing known";
  if (observation.kind === "unreadable") return `unreadable: ${observation.reason}`;
  if (observation.kind !== "present") return observation.kind;
  return `${uidOf(observation.object)}@${resourceVersionOf(observation.object)}`;
}

describe("an observed object that we have not written", () => {
  test.each<Row>([
    {
      title: "an object in the watch",
      watch: { kind: "synced", at: "9", shows: "u@7" },
      sees: "u@7",
    },
    {
      title: "an empty watch does not rule out an object without our label",
      watch: { kind: "synced", at: "9" },
      sees: "nothing known",
    },
    {
      title: "an object that neither a GET nor a watch found",
      isAbsent: true,
      watch: { kind: "synced", at: "9" },
      sees: "absent",
    },
    {
      title: "a watch overrides an earlier GET that found nothing",
      isAbsent: true,
      watch: { kind: "synced", at: "9", shows: "u@7" },
      sees: "u@7",
    },
    {
      title: "a failed list does not prove absence",
      isAbsent: true,
      watch: { kind: "unreadable" },
      sees: "unreadable: forbidden",
    },
    {
      title: "a pending list does not prove absence",
      isAbsent: true,
      watch: { kind: "syncing" },
      sees: "unreadable: its kind has not been listed yet",
    },
    {
      title: "a failed list keeps its last known object",
      watch: { kind: "unreadable", at: "5", shows: "u@5" },
      sees: "u@5",
    },
    {
      title: "one list is unreadable, the other shows nothing",
      isAbsent: true,
      watch: { kind: "synced", at: "9" },
      named: { kind: "unreadable" },
      sees: "unreadable: forbidden",
    },
    {
      title: "a kind that is not served",
      watch: { kind: "not-served" },
      named: { kind: "not-served" },
      sees: "not-served",
    },
    { title: "no watch at all", sees: "nothing known" },
    {
      title: "an object that only the watch by name shows",
      watch: { kind: "synced", at: "9" },
      named: { kind: "synced", at: "9", shows: "u@7" },
      sees: "u@7",
    },
  ])("$title: $expected", (row) => {
    expect(brief(observationOf(row))).toBe(row.sees);
  });
});

describe("an observed object after our own write", () => {
  test.each<Row>([
    {
      title: "our write is used while the watch is behind",
      written: "u@10",
      watch: { kind: "synced", at: "9", shows: "u@7" },
      sees: "u@10",
    },
    {
      title: "our create is used while the watch is behind and empty",
      written: "u@10",
      watch: { kind: "synced", at: "9" },
      sees: "u@10",
    },
    {
      title: "the watch is used once it has caught up",
      written: "u@10",
      watch: { kind: "synced", at: "10", shows: "u@10" },
      sees: "u@10",
    },
    {
      title: "the watch is ahead and shows another client's write",
      written: "u@10",
      watch: { kind: "synced", at: "12", shows: "u@12" },
      sees: "u@12",
    },
    {
      title: "the watch is ahead and shows that the object was deleted",
      written: "u@10",
      watch: { kind: "synced", at: "12" },
      sees: "nothing known",
    },
    {
      title: "the watch shows an earlier object of the same name",
      written: "v@10",
      watch: { kind: "synced", at: "9", shows: "u@7" },
      sees: "v@10",
    },
    {
      title: "versions compare as numbers",
      written: "u@10",
      watch: { kind: "synced", at: "9", shows: "u@9" },
      sees: "u@10",
    },
    {
      title: "versions of any length compare correctly",
      written: "u@99999999999999999999",
      watch: { kind: "synced", at: "100000000000000000000", shows: "u@100000000000000000000" },
      sees: "u@100000000000000000000",
    },
    {
      title: "a failed list does not hide our write",
      written: "u@10",
      watch: { kind: "unreadable", at: "12" },
      sees: "u@10",
    },
    {
      title: "our create overrides an earlier GET that found nothing",
      isAbsent: true,
      written: "u@10",
      watch: { kind: "synced", at: "9" },
      sees: "u@10",
    },
  ])("$title: $expected", (row) => {
    expect(brief(observationOf(row))).toBe(row.sees);
  });

  test("our write is forgotten once the watch has caught up, even if the watch restarts", () => {
    const view = new ResponseCache();
    const watches: ResourceWatch[] = [];
    let state = stateOf({ kind: "synced", at: "10", shows: "u@10" });
    const following = {
      selection: CONFIG_MAPS,
      state: () => state,
      stop: () => undefined,
      relist: () => undefined,
    };
    watches.push(following);
    view.noteWritten(objectKey(REF.id), objectAt("u@10"));
    view.observe(objectKey(REF.id), watches);
    state = stateOf({ kind: "syncing" });
    expect(brief(view.observe(objectKey(REF.id), watches))).toMatch(/^unreadable/);
  });
});
