import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { eventOf } from "../../../src/api/watch/watch-events.ts";
import type { Change } from "../../../src/store/object-store.ts";

const IN = { app: "x" };
const OUT = { app: "y" };

test.each<[string, Change, string]>([
  ["a new matching object is ADDED", change("added", { after: IN }), "ADDED app=x @9"],
  ["a new object that does not match gives no event", change("added", { after: OUT }), "-"],
  [
    "a changed matching object is MODIFIED",
    change("modified", { before: IN, after: IN }),
    "MODIFIED app=x @9",
  ],
  [
    "an object that starts to match is ADDED",
    change("modified", { before: OUT, after: IN }),
    "ADDED app=x @9",
  ],
  [
    "an object that stops matching is DELETED, with its old content and the new version",
    change("modified", { before: IN, after: OUT }),
    "DELETED app=x @9",
  ],
  [
    "a changed object that never matches gives no event",
    change("modified", { before: OUT, after: OUT }),
    "-",
  ],
  [
    "a deleted matching object is DELETED",
    change("deleted", { before: IN, after: IN }),
    "DELETED app=x @9",
  ],
  [
    "a deleted object that does not match gives no event",
    change("deleted", { before: OUT, after: OUT }),
    "-",
  ],
  [
    "an object in another namespace gives no event",
    { ...change("added", { after: IN }), place: place("other") },
    "-",
  ],
])("%s", (_, told, expected) => {
  const watched = {
    namespace: "shop",
    selects: (seen: JsonObject) => textAt(seen, "metadata", "labels", "app") === "x",
  };
  const event = eventOf(told, watched);
  const metadata = objectAt(event?.object, "metadata");
  const app = textAt(metadata, "labels", "app") ?? "";
  const version = textAt(metadata, "resourceVersion") ?? "";
  expect(event === undefined ? "-" : `${event.type} app=${app} @${version}`).toBe(expected);
});

function change(
  kind: Change["kind"],
  { before, after }: { readonly before?: JsonObject; readonly after: JsonObject },
): Change {
  return {
    kind,
    place: place("shop"),
    object: object(after, "9"),
    before: before === undefined ? undefined : object(before, "3"),
    revision: 9,
  };
}

function place(namespace: string): Change["place"] {
  return { group: "", plural: "configmaps", namespace, name: "a" };
}

function object(labels: JsonObject, resourceVersion: string): JsonObject {
  return { metadata: { name: "a", labels, resourceVersion } };
}
