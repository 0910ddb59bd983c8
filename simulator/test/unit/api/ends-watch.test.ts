import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { crdChangeStopsWatch } from "../../../src/api/watch/watch-stream.ts";
import { CRDS } from "../../../src/kinds/model/collections.ts";
import type { Resource } from "../../../src/kinds/model/resource.ts";
import type { Change } from "../../../src/store/object-store.ts";
import { openClusterContext } from "../requests/cluster-context.ts";

const SERVED_SPEC = { versions: [{ name: "v1", served: true }] };
const NAMES = { plural: "widgets", kind: "Widget" };

function widgetCrd(overrides: JsonObject = {}): JsonObject {
  return { metadata: {}, spec: SERVED_SPEC, status: { acceptedNames: NAMES }, ...overrides };
}

function crdChange(kind: Change["kind"], object: JsonObject, name: string): Change {
  const location = { ...CRDS, namespace: "", name };
  return {
    kind,
    location,
    object,
    before: kind === "added" ? undefined : widgetCrd(),
    revision: 2,
  };
}

function widgetResource(isCustom: boolean): Resource {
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
  readonly overrides?: JsonObject;
  readonly ends: boolean;
}

const TERMINATING = {
  status: { acceptedNames: NAMES, conditions: [{ type: "Terminating", status: "True" }] },
};

test.each<Case>([
  { what: "is deleted", kind: "deleted", ends: true },
  { what: "is recreated", kind: "added", ends: true },
  {
    what: "changes its versions",
    kind: "modified",
    overrides: { spec: { versions: [] } },
    ends: true,
  },
  {
    what: "gets other names",
    kind: "modified",
    overrides: { status: { acceptedNames: {} } },
    ends: true,
  },
  { what: "gets a label", kind: "modified", overrides: { metadata: { labels: {} } }, ends: false },
  { what: "gets a condition", kind: "modified", overrides: TERMINATING, ends: false },
])("when the CRD $what, the watch is closed: $ends", ({ kind, overrides, ends }) => {
  const change = crdChange(kind, widgetCrd(overrides), "widgets.example.com");
  expect(crdChangeStopsWatch(change, widgetResource(true))).toBe(ends);
  expect(crdChangeStopsWatch(change, widgetResource(false))).toBe(false);
  const other = crdChange(kind, widgetCrd(overrides), "gadgets.example.com");
  expect(crdChangeStopsWatch(other, widgetResource(true))).toBe(false);
});
