import { expect, test } from "vitest";
import { serverOrder } from "../../../src/schema/strategic-merge/list-merge.ts";

function itemsNamed(names: string): readonly { name: string }[] {
  return names === "" ? [] : names.split(" ").map((name) => ({ name }));
}

// `serverOrder` gives the live items as the real server sees them when it applies
// `$setElementOrder`. The server deletes from and appends to a Go slice in place, and then reads it
// at its old length. So the last item can appear twice, and added items can be cut off.
test.each([
  { live: "a b c", deleted: "", added: "x", order: "a b c" },
  { live: "a b c", deleted: "a", added: "", order: "b c c" },
  { live: "a b c", deleted: "a", added: "x", order: "b c x" },
  { live: "a b c", deleted: "a b", added: "x", order: "c x c" },
  { live: "a b c", deleted: "c", added: "x y", order: "a b x" },
])(
  "live items $live, after deleting $deleted and adding $added, are ordered $order",
  ({ live, deleted, added, order }) => {
    const patch = [
      ...itemsNamed(added),
      ...itemsNamed(deleted).map((item) => ({ ...item, $patch: "delete" })),
    ];
    const names = serverOrder(itemsNamed(live), patch, "name").map((item) => JSON.stringify(item));
    expect(names).toEqual(itemsNamed(order).map((item) => JSON.stringify(item)));
  },
);
