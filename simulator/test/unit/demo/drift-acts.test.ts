import { expect, test } from "vitest";
import { excerptReport, linesForManager } from "../../../src/demo/drift-acts.ts";

const REPORT = `# Drift of example on demo

The cluster differs from Git.

Edited by \`kubectl-edit\`.

Edited by \`night-scaler\`.

## Order

\`\`\`mermaid
flowchart
\`\`\`
`;

test("the excerpt ends before the diagram", () => {
  expect(excerptReport(REPORT).split("\n").at(-1)).toBe("Edited by `night-scaler`.");
});

test("a report without a diagram is not shortened", () => {
  expect(excerptReport("# Drift\n\ntext\n")).toBe("# Drift\n\ntext");
});

test("finds the lines that name a field manager", () => {
  expect(linesForManager("night-scaler", REPORT)).toEqual(["Edited by `night-scaler`."]);
});
