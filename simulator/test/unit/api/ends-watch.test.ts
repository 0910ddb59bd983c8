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
  const configMaps = openClusterContext().servedResources.find({
    group: "",
    version: "v1",
    plural: "configmaps",
  });
  if (configMaps === undefined) throw new Error("no configmaps");
  return { ...configMaps, group: "example.com", plural: "widgets", isCustom };
}

interface Case {
  readonly title: string;
  readonly kind: Change["kind"];
  readonly overrides?: JsonObject;
  readonly isClosed: boolean;
}

const TERMINATING = {
  status: { acceptedNames: NAMES, conditions: [{ type: "Terminating", status: "True" }] },
};

test.each<Case>([
  { title: "is deleted", kind: "deleted", isClosed: true },
  { title: "is recreated", kind: "added", isClosed: true },
  {
    title: "changes its versions",
    kind: "modified",
    overrides: { spec: { versions: [] } },
    isClosed: true,
  },
  {
    title: "gets other names",
    kind: "modified",
    overrides: { status: { acceptedNames: {} } },
    isClosed: true,
  },
  {
    title: "gets a label",
    kind: "modified",
    overrides: { metadata: { labels: {} } },
    isClosed: false,
  },
  { title: "gets a condition", kind: "modified", overrides: TERMINATING, isClosed: false },
])(
  "when a CRD $title, watches of its resources are closed: $isClosed",
  ({ kind, overrides, isClosed }) => {
    const change = crdChange(kind, widgetCrd(overrides), "widgets.example.com");
    expect(crdChangeStopsWatch(change, widgetResource(true))).toBe(isClosed);
    // A watch of a built-in kind stays open, even if the kind has the CRD's group and plural.
    expect(crdChangeStopsWatch(change, widgetResource(false))).toBe(false);
    const otherCrdChange = crdChange(kind, widgetCrd(overrides), "gadgets.example.com");
    expect(crdChangeStopsWatch(otherCrdChange, widgetResource(true))).toBe(false);
  },
);
