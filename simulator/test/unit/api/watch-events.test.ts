import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { toWatchEvent } from "../../../src/api/watch/watch-events.ts";
import type { Change } from "../../../src/store/object-store.ts";

const MATCHING = { app: "x" };
const NOT_MATCHING = { app: "y" };

// The watch selects `app=x` in the namespace `shop`. Each change is from resourceVersion 3 to 9.
// Events are written as `type label @resourceVersion`, and `-` is no event.
test.each<[string, Change, string]>([
  ["a new matching object is ADDED", change("added", { after: MATCHING }), "ADDED app=x @9"],
  [
    "a new object that does not match gives no event",
    change("added", { after: NOT_MATCHING }),
    "-",
  ],
  [
    "a changed matching object is MODIFIED",
    change("modified", { before: MATCHING, after: MATCHING }),
    "MODIFIED app=x @9",
  ],
  [
    "an object that starts to match is ADDED",
    change("modified", { before: NOT_MATCHING, after: MATCHING }),
    "ADDED app=x @9",
  ],
  [
    "an object that stops matching is DELETED, with its old content and the new version",
    change("modified", { before: MATCHING, after: NOT_MATCHING }),
    "DELETED app=x @9",
  ],
  [
    "a changed object that never matches gives no event",
    change("modified", { before: NOT_MATCHING, after: NOT_MATCHING }),
    "-",
  ],
  [
    "a deleted matching object is DELETED",
    change("deleted", { before: MATCHING, after: MATCHING }),
    "DELETED app=x @9",
  ],
  [
    "a deleted object that does not match gives no event",
    change("deleted", { before: NOT_MATCHING, after: NOT_MATCHING }),
    "-",
  ],
  [
    "an object in another namespace gives no event",
    { ...change("added", { after: MATCHING }), location: locationIn("other") },
    "-",
  ],
])("%s", (_, storeChange, expected) => {
  const filter = {
    namespace: "shop",
    matches: (candidate: JsonObject) => textAt(candidate, "metadata", "labels", "app") === "x",
  };
  const event = toWatchEvent(storeChange, filter);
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
    location: locationIn("shop"),
    object: object(after, "9"),
    before: before === undefined ? undefined : object(before, "3"),
    revision: 9,
  };
}

function locationIn(namespace: string): Change["location"] {
  return { group: "", plural: "configmaps", namespace, name: "a" };
}

function object(labels: JsonObject, resourceVersion: string): JsonObject {
  return { metadata: { name: "a", labels, resourceVersion } };
}
