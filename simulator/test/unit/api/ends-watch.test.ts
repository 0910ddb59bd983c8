import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { crdChangeStopsWatch } from "../../../src/api/watch/watch-stream.ts";
import { CRDS } from "../../../src/kinds/model/collections.ts";
import type { Resource } from "../../../src/kinds/model/resource.ts";
import type { Change } from "../../../src/store/object-store.ts";
import { openClusterContext } from "../requests/cluster-context.ts";

const SERVED = { versions: [{ name: "v1", served: true }] };
const NAMES = { plural: "widgets", kind: "Widget" };

function definition(more: JsonObject = {}): JsonObject {
  return { metadata: {}, spec: SERVED, status: { acceptedNames: NAMES }, ...more };
}

function crdChange(kind: Change["kind"], object: JsonObject, name: string): Change {
  const location = { ...CRDS, namespace: "", name };
  return {
    kind,
    location,
    object,
    before: kind === "added" ? undefined : definition(),
    revision: 2,
  };
}

function widgets(isCustom: boolean): Resource {
  const configMaps = openClusterContext().catalogue.find({
    group: "",
    version: "v1",
    plural: "configmaps",
  });
  if (configMaps === undefined) throw new Error("no configmaps");
  return { ...configMaps, group: "example.com", plural: "widgets", isCustom };
}

interface Case {
  readonly what: string;
  readonly kind: Change["kind"];
  readonly more?: JsonObject;
  readonly ends: boolean;
}

const TERMINATING = {
  status: { acceptedNames: NAMES, conditions: [{ type: "Terminating", status: "True" }] },
};

test.each<Case>([
  { what: "is deleted", kind: "deleted", ends: true },
  { what: "is recreated", kind: "added", ends: true },
  { what: "changes its versions", kind: "modified", more: { spec: { versions: [] } }, ends: true },
  {
    what: "gets other names",
    kind: "modified",
    more: { status: { acceptedNames: {} } },
    ends: true,
  },
  { what: "gets a label", kind: "modified", more: { metadata: { labels: {} } }, ends: false },
  { what: "gets a condition", kind: "modified", more: TERMINATING, ends: false },
])("when the CRD $what, the watch is closed: $ends", ({ kind, more, ends }) => {
  const change = crdChange(kind, definition(more), "widgets.example.com");
  expect(crdChangeStopsWatch(change, widgets(true))).toBe(ends);
  expect(crdChangeStopsWatch(change, widgets(false))).toBe(false);
  const other = crdChange(kind, definition(more), "gadgets.example.com");
  expect(crdChangeStopsWatch(other, widgets(true))).toBe(false);
});
