import * as fc from "fast-check";
import { expect, test } from "vitest";
import { diffFrame } from "../../../../src/web/events/frames.ts";
import { element, type PageNode } from "../../../../src/web/html/node.ts";
import { pageLines } from "../../../support/web/page-text.ts";

function card(id: string, text: string): PageNode {
  return element("li", { id }, text);
}

function list(...cards: readonly PageNode[]): PageNode {
  return element("main", {}, element("ul", { id: "list" }, cards), element("p", {}, "end"));
}

test.each([
  ["nothing", list(card("a", "1"), card("b", "2")), ["(kept list)", "end"]],
  ["one text", list(card("a", "1"), card("b", "3")), ["(kept a)", "3", "end"]],
  [
    "the list (an added item)",
    list(card("a", "1"), card("b", "2"), card("c", "3")),
    ["(kept a)(kept b)", "3", "end"],
  ],
  ["the order", list(card("b", "2"), card("a", "1")), ["(kept b)(kept a)", "end"]],
  ["the list (a removed item)", list(card("b", "2")), ["(kept b)", "end"]],
])(
  "when %s changed, the page update replaces each unchanged element with a reference (`kept <id>`)",
  (_, next, lines) => {
    expect(pageLines(diffFrame(list(card("a", "1"), card("b", "2")), next))).toEqual(lines);
  },
);

test("an element that moved to another parent is sent in full", () => {
  const before = element(
    "main",
    {},
    element("ul", { id: "x" }, card("a", "1")),
    element("ul", { id: "y" }),
  );
  const next = element(
    "main",
    {},
    element("ul", { id: "x" }),
    element("ul", { id: "y" }, card("a", "1")),
  );
  expect(pageLines(diffFrame(before, next))).toEqual(["1"]);
});

/**
 * Mimics the browser when it receives a frame (a page update): resolves each `kept` reference among
 * the children of the same parent in the previous frame.
 */
function applyFrame(before: PageNode | undefined, next: PageNode): PageNode {
  const children = next.children.map((child) => {
    if (typeof child === "string") return child;
    const id = "kept" in child ? child.kept : child.attributes["id"];
    const old = before?.children.find(
      (each): each is PageNode =>
        typeof each !== "string" && "tag" in each && each.attributes["id"] === id,
    );
    if (!("kept" in child)) return applyFrame(old, child);
    if (old === undefined) throw new Error(`nothing to keep for ${child.kept}`);
    return old;
  });
  return { ...next, children };
}

const cards = fc
  .uniqueArray(fc.tuple(fc.constantFrom("a", "b", "c", "d"), fc.constantFrom("1", "2")), {
    selector: ([id]) => id,
  })
  .map((all) => all.map(([id, text]) => card(id, text)));

/** Random pages with up to three lists. A card's id starts with its list's id, to be unique. */
const frames = fc.uniqueArray(fc.constantFrom("x", "y", "z")).chain((ids) =>
  fc
    .tuple(
      ...ids.map((id) =>
        cards.map((all) =>
          element(
            "ul",
            { id },
            all.map((each) =>
              element(
                "li",
                { ...each.attributes, id: `${id}-${each.attributes["id"] ?? ""}` },
                each.children.filter((child) => typeof child === "string"),
              ),
            ),
          ),
        ),
      ),
    )
    .map((lists) => element("main", {}, lists)),
);

test("any frame diff, applied to the previous frame, gives the full frame", async () => {
  await fc.assert(
    fc.property(frames, frames, (before, next) => {
      expect(applyFrame(before, diffFrame(before, next))).toEqual(next);
    }),
  );
});
