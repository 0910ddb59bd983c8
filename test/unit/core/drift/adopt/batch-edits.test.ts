import { expect, test } from "vitest";
import { planAdoption } from "../../../../../src/core/drift/adopt/plan.ts";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";

const FILE = "shop/all.yaml";
const MANIFEST_HEADER = "apiVersion: example.dev/v1\nkind: Gadget\n";

test("adopts a hundred values in one large file as a single batch", () => {
  const text = Array.from({ length: 430 }, (_, document) => {
    const lines = Array.from({ length: 20 }, (__, index) => `  k${index}: "value ${index}"\n`);
    return `---\n${MANIFEST_HEADER}metadata: {name: a${document}}\nm:\n${lines.join("")}`;
  }).join("");
  const parsed = parseFile({ path: FILE, text });
  const manifests = parsed.ok ? parsed.value.manifests : [];
  const drifts = manifests.slice(0, 100).map(({ id }) => ({
    id,
    class: "changed" as const,
    path: "/m/k7",
    desired: "value 7",
    live: "new",
  }));
  const plan = planAdoption({ manifests, files: new Map([[FILE, text]]), drifts });
  expect(plan.unadopted).toEqual([]);
  const textsBetweenEdits = (plan.files.get(FILE) ?? "").split('k7: "new"\n');
  expect(textsBetweenEdits).toHaveLength(101);
  expect(textsBetweenEdits.join('k7: "value 7"\n')).toBe(text);
}, 60_000);
