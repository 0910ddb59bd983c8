import * as fc from "fast-check";
import { expect, test } from "vitest";
import { timeElement } from "../../../../src/web/html/elements.ts";
import { element } from "../../../../src/web/html/node.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { NOW_MS } from "../../../support/documents/status-builder.ts";

test.each([
  ["a text", element("p", {}, "a", "b"), "<p>ab</p>"],
  ["empty children", element("p", {}, undefined, "", []), "<p></p>"],
  ["a list", element("p", {}, ["a", [element("b", {}, "c")]]), "<p>a<b>c</b></p>"],
  [
    "an element without content",
    element("input", { type: "search", checked: "" }),
    '<input type="search" checked>',
  ],
  ["an undefined attribute", element("p", { id: undefined }), "<p></p>"],
  [
    "markup",
    element("p", { title: `"'<&>` }, "<b>&"),
    '<p title="&quot;&#39;&lt;&amp;&gt;">&lt;b&gt;&amp;</p>',
  ],
  [
    "bidirectional and invisible characters",
    element("p", {}, "a\u202Eb\u200Bc\u0000"),
    "<p>a\\u202eb\\u200bc\\u0000</p>",
  ],
  [
    "a very long text",
    element("p", {}, "x".repeat(301)),
    `<p>${"x".repeat(300)}… (301 characters)</p>`,
  ],
  [
    "an age",
    element("p", {}, timeElement("2026-03-01T11:58:00Z")),
    '<p><time datetime="2026-03-01T11:58:00.000Z" title="2026-03-01 11:58:00 UTC" data-age>2m</time></p>',
  ],
  ["an invalid time", element("p", {}, timeElement("soon")), "<p>soon</p>"],
])("renders %s as HTML", (_, node, html) => {
  expect(renderHtml(node, NOW_MS)).toBe(html);
});

test("no text or attribute value can inject markup", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "binary" }), fc.string({ unit: "binary" }), (text, value) => {
      const html = renderHtml(element("p", { title: value }, text), NOW_MS);
      const found = /^<p(?: title(?:="([^"<>]*)")?)?>([^<>]*)<\/p>$/.exec(html);
      expect(found).not.toBeNull();
      expect(html).not.toMatch(/[\p{Cc}\p{Cf}]/u);
    }),
  );
});
