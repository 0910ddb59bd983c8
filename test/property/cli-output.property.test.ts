import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseArguments } from "../../src/cli/arguments/parser.ts";
import { renderJson } from "../../src/cli/output/document.ts";
import { renderValidationErrors } from "../../src/cli/output/errors.ts";
import { progressFrame } from "../../src/cli/progress/frame.ts";
import { progressLines } from "../../src/cli/progress/lines.ts";
import { renderPlan } from "../../src/cli/status/plan.ts";
import { renderStatus } from "../../src/cli/status/report.ts";
import { fitLine, textWidth } from "../../src/cli/terminal/fit.ts";
import { type Line, paintLine, type StyledText } from "../../src/cli/terminal/line.ts";
import { choosePalette, PLAIN } from "../../src/cli/terminal/palette.ts";
import { redactStored } from "../../src/core/model/masking/redaction.ts";
import type { StackStatus } from "../../src/core/state/status/status-document.ts";
import { NOW_MS } from "../support/documents/status-builder.ts";

/** Characters that move the cursor, or that colour, hide or reverse text. */
const HARMFUL = /[\p{Cc}\p{Cf}\p{Co}\p{Cs}\u2028\u2029]/u;

const hostileString = fc.oneof(
  fc.string({ unit: "binary", maxLength: 8 }),
  fc.constantFrom(
    "",
    "\u001B[2J\u001B[31m",
    "\u009B1A",
    "\r\n\n",
    "\u202Egpj.exe",
    "\u200B\u2066",
    "\uD800",
    "a\u0000b",
    "\u{E0041}",
  ),
);
const hostileStrings = fc.array(hostileString, { maxLength: 2 });
const revision = fc.oneof(hostileString, fc.constant("1a2b3c4d"));

const blocker = fc.record({
  to: hostileString,
  gate: hostileString,
  origin: hostileString,
  reason: fc.oneof(
    hostileString,
    fc.constantFrom("VersionBehind", "OwnedByOther", "RollingOut", "VersionUnsatisfiable"),
  ),
  // What the gate requires of the target, and what the target has.
  want: hostileString,
  have: hostileString,
  since: hostileString,
});

const object = fc.record({
  id: hostileString,
  tier: fc.nat(3),
  phase: fc.constantFrom("Ready", "Stalled", "DelayingChanges", "ApplyingChanges", "Done"),
  action: fc.constantFrom("apply", "hold", "keep", "revert", "restart", "prune", "skip"),
  conditions: fc.array(
    fc.record({ type: fc.constant("Drifted"), since: hostileString, message: hostileString }),
    { maxLength: 1 },
  ),
  version: fc.record({ declared: fc.option(hostileString), running: hostileStrings }),
  blockers: fc.array(blocker, { maxLength: 2 }),
  appliedRevision: revision,
  takesOver: hostileStrings,
  cause: fc.record({ pod: hostileString, reason: hostileString, message: hostileString }),
});

const driftValue = fc
  .oneof(hostileString, fc.dictionary(hostileString, hostileString, { maxKeys: 2 }))
  .map(redactStored);

const drift = fc.record({
  id: hostileString,
  class: fc.oneof(hostileString, fc.constantFrom("changed", "added", "removed", "missing")),
  path: hostileString,
  desired: driftValue,
  live: driftValue,
  manager: hostileString,
  operation: hostileString,
  at: hostileString,
  attribution: hostileString,
  sharedWith: hostileStrings,
  action: hostileString,
});

const stack: fc.Arbitrary<StackStatus> = fc.record({
  name: hostileString,
  revision,
  tip: revision,
  inSync: fc.boolean(),
  writes: fc.nat(),
  objects: fc.array(object, { maxLength: 4 }),
  drift: fc.array(drift, { maxLength: 2 }),
  fights: fc.constant([]),
  orphans: fc.array(
    fc.record({ id: hostileString, action: hostileString, reason: hostileString }),
    { maxLength: 2 },
  ),
  cycles: fc.array(hostileStrings, { maxLength: 1 }),
  problems: fc.array(
    fc.record({ where: hostileString, what: hostileString, expected: hostileString }),
    {
      maxLength: 2,
    },
  ),
  // `lints` are warnings, and `refusals` are errors from the API server, Git or the forge.
  lints: fc.array(fc.record({ where: hostileString, what: hostileString }), { maxLength: 2 }),
  refusals: fc.array(
    fc.record({ id: hostileString, code: hostileString, message: hostileString }),
    { maxLength: 2 },
  ),
});

const view = { nowMs: NOW_MS, palette: PLAIN };

function findHarmfulLines(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => HARMFUL.test(line));
}

const TIMES = { nowMs: NOW_MS, startedAtMs: 0 };

test("no control or invisible character reaches the output, whatever names and values are", async () => {
  await fc.assert(
    fc.property(stack, stack, (previous, next) => {
      const outputLines = [
        renderStatus({ stacks: [previous, next] }, view),
        renderPlan({ stacks: [next] }, view),
        renderValidationErrors(next.problems, PLAIN),
        renderJson({ stacks: [next] }),
      ].flatMap((text) => text.split("\n"));
      const displayLines = progressFrame([next], { ...view, columns: 60, rows: 12 });
      expect(
        findHarmfulLines([
          ...outputLines,
          ...progressLines(previous, next, TIMES).map(({ text }) => text),
          ...displayLines,
        ]),
      ).toEqual([]);
    }),
  );
});

test("with colours, the palette's codes are the only control characters", async () => {
  const palette = choosePalette({ isTerminal: true, noColor: undefined, term: "xterm" });
  await fc.assert(
    fc.property(stack, (status) => {
      // oxlint-disable-next-line no-control-regex -- the codes of the palette
      const colourCodePattern = /\u001B\[(?:31|32|33|2|1)m([^\u001B]*)\u001B\[0m/g;
      const text = renderStatus({ stacks: [status] }, { ...view, palette });
      expect(findHarmfulLines(text.replaceAll(colourCodePattern, "$1").split("\n"))).toEqual([]);
    }),
  );
});

test("JSON output parses back to the same document", async () => {
  await fc.assert(
    fc.property(stack, (status) => {
      expect(JSON.parse(renderJson(status))).toEqual(JSON.parse(JSON.stringify(status)));
    }),
  );
});

test("a fitted line never exceeds the width, and ends in an ellipsis if it was truncated", async () => {
  const span: fc.Arbitrary<StyledText> = fc.oneof(
    hostileString,
    hostileString.map((text) => ({ text, tone: "bad" as const })),
  );
  await fc.assert(
    fc.property(fc.array(span, { maxLength: 4 }), fc.nat(40), (line: Line, columns) => {
      const fittedLine = paintLine(fitLine(line, columns), PLAIN);
      const fullLine = paintLine(line, PLAIN);
      expect(textWidth(fittedLine)).toBeLessThanOrEqual(columns);
      expect(fittedLine === fullLine || fittedLine.endsWith("…") || columns === 0).toBe(true);
    }),
  );
});

test("the progress display fits in the terminal", async () => {
  await fc.assert(
    fc.property(fc.array(stack, { maxLength: 3 }), fc.nat(80), fc.nat(12), (stacks, ...size) => {
      const [columns, rows] = size;
      const displayLines = progressFrame(stacks, { ...view, columns, rows });
      expect(displayLines.length).toBeLessThanOrEqual(Math.max(1, rows - 1));
      for (const line of displayLines) {
        expect(textWidth(line)).toBeLessThanOrEqual(Math.max(1, columns - 1));
      }
    }),
  );
});

test("no command line makes the parser throw", async () => {
  const word = fc.oneof(
    hostileString,
    fc.constantFrom("run", "sync", "plan", "graph", "validate", "help", "--help", "--version"),
    fc.constantFrom("--one-pass", "--timeout", "10m", "--output", "json", "--stack=a", "--", "-x"),
  );
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 5 }), (argv) => {
      const parsed = parseArguments(argv, "0.1.0");
      expect(parsed.ok || parsed.problems.length > 0).toBe(true);
    }),
  );
});
