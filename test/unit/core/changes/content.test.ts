import { expect, test } from "vitest";
import { createContentDigest, haveSameContent } from "../../../../src/core/changes/content.ts";
import { findGeneratedFields } from "../../../../src/core/manifests/inputs/generated/generated-fields.ts";

import { withDigest } from "../../../../src/core/manifests/inputs/render-digest.ts";
import { digest } from "../../../support/plan/snapshot-builder.ts";

const id = { group: "", kind: "Secret", namespace: "shop", name: "keys" };

/** A checkout of one chart object. */
function checkoutOf(text: string, password: string) {
  const [body, ...pinned] = [password, "qqq", "zzz"].map((each) => ({
    x: text.replaceAll("%", each),
  }));
  const rendering = { generated: findGeneratedFields(body, pinned) };
  return { desired: { manifests: [withDigest({ id, body, rendering }, { plain: digest })] } };
}

test("commits differ if a line with a generated value is added, but not if only the value differs", () => {
  const before = checkoutOf("KEY_01=%\n", "AAA");
  expect(haveSameContent(before, checkoutOf("KEY_01=%\n", "BBB"))).toBe(true);
  expect(haveSameContent(before, checkoutOf("KEY_01=%\nKEY_02=%\n", "BBB"))).toBe(false);
});

test("a large stack's content digest covers the same text as stored ones, after any change", () => {
  const texts: string[] = [];
  const digestContent = createContentDigest((text) => String(texts.push(text)));
  const first = Array.from({ length: 700 }, (_, x) => ({ body: { x } }));
  const edited = first.with(300, { body: { x: "edited" } });
  const commits = [first, edited, edited.toSpliced(1, 1), edited.slice(0, 512), edited.slice(1)];
  for (const each of commits) digestContent(each);
  expect(texts).toEqual(commits.map((each) => each.map(({ body }) => JSON.stringify(body)).join()));
});
