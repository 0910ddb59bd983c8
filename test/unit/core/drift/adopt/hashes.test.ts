import { expect, test } from "vitest";
import {
  replacesHash,
  withEarlierHashes,
  withoutSuffixes,
} from "../../../../../src/core/drift/adopt/built/hashes.ts";

const [OLD, NEW] = ["settings-bf9t7k2h4m", "settings-5g6d8c9tmk"];

/** A generated ConfigMap, and a Deployment that refers to it. */
function render(name: string, checksum: string, image = "web:1") {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name };
  return [
    { id, body: { metadata: { name } } },
    { id: { ...id, kind: "Deployment", name: "web" }, body: { volumes: [name], checksum, image } },
  ];
}

test("a generated name and a checksum that follow an edit are no difference", () => {
  const before = render(OLD, "0a1b2c3d4e5f");
  expect(withEarlierHashes(before, render(NEW, "99887766aabb"), [])).toEqual(before);
});

test("another change beside them stays a difference", () => {
  const after = withEarlierHashes(render(OLD, "0a1b2c3d"), render(NEW, "99887766", "web:2"), []);
  expect(after).toEqual(render(OLD, "0a1b2c3d", "web:2"));
});

test("a hash that the edit itself sets is kept", () => {
  const [before, after] = ["web:0a1b2c3d", "web:99887766"].map((image) => render(OLD, "", image));
  expect(withEarlierHashes(before, after, [{ live: "web:99887766" }])).toEqual(after);
});

test.each([
  ["another hash for a computed one", NEW, ["bf9t7k2h4m"], true],
  ["another hash for one that Git has", NEW, [], false],
  ["a name without a hash", "other", ["bf9t7k2h4m"], false],
])("whether %s replaces a computed hash", (_, live, computed, expected) => {
  expect(replacesHash({ rendered: OLD, live }, computed)).toBe(expected);
});

test("an overlay gets a generated name without its suffix", () => {
  expect(withoutSuffixes([{ name: OLD }, { name: NEW }], ["bf9t7k2h4m"])).toEqual([
    { name: "settings" },
    { name: NEW },
  ]);
});
