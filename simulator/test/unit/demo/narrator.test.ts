import { expect, test } from "vitest";
import { choosePalette, PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { openNarrator } from "../../../src/demo/narrator.ts";

interface Fixture {
  readonly narrator: ReturnType<typeof openNarrator>;
  readonly clock: { nowMs: number };
  readonly pausesMs: number[];
  readonly text: () => string;
}

function openTestNarrator(columns: number, palette = PLAIN): Fixture {
  let text = "";
  const clock = { nowMs: 0 };
  const pausesMs: number[] = [];
  const narrator = openNarrator({
    print: (more) => {
      text += more;
    },
    palette,
    columns,
    now: () => clock.nowMs,
    pause: async (delayMs) => {
      pausesMs.push(delayMs);
      await Promise.resolve();
    },
  });
  return { narrator, clock, pausesMs, text: () => text };
}

test("in a pipe, an act is plain text that is wrapped to the width", async () => {
  const { narrator, clock, text } = openTestNarrator(40);
  narrator.printTitle("Act 1: install");
  await narrator.printParagraphs(["Watch the order in which everything goes."]);
  narrator.printCommand("git commit");
  narrator.printLines([["db.yaml"]]);
  narrator.resetClock();
  clock.nowMs = 1_240;
  narrator.printEvents([
    { label: "applied", tone: "strong", text: "Namespace/shop, Namespace/elastic" },
  ]);
  narrator.printQuote("| reverted, `changed` | `Deployment.apps/shop/web` |\n");
  expect(text().split("\n")).toEqual([
    "",
    "Act 1: install",
    "",
    "  Watch the order in which everything",
    "  goes.",
    "",
    "    $ git commit",
    "      db.yaml",
    "",
    "   1.2s applied Namespace/shop,",
    "                Namespace/elastic",
    "    │ | reverted, `changed` |",
    "    │   `Deployment.apps/shop/web` |",
    "",
    "",
  ]);
});

test("the pause grows with the number of words", async () => {
  const { narrator, pausesMs } = openTestNarrator(80);
  await narrator.printParagraphs(["Three short words."]);
  await narrator.printParagraphs(["Here are", "six words in two paragraphs."]);
  expect(pausesMs[0]).toBeGreaterThan(0);
  expect((pausesMs[1] ?? 0) / (pausesMs[0] ?? 1)).toBeCloseTo(7 / 3);
});

test("colours come from the palette, never from the text", () => {
  const palette = choosePalette({ isTerminal: true, noColor: undefined, term: "xterm" });
  const coloured = openTestNarrator(80, palette);
  coloured.narrator.printEvents([{ label: "drift", tone: "bad", text: "\u001B[41mred" }]);
  expect(coloured.text()).toContain("\u001B[31mdrift");
  expect(coloured.text()).not.toContain("\u001B[41m");
});
