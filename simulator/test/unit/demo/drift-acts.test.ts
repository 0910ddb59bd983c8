import { expect, test } from "vitest";
import { excerptReport, rowsForManager } from "../../../src/demo/drift-acts.ts";

const REPORT = `# Drift of example on demo

The cluster differs from Git.

| State | Who |
| --- | --- |
| reverted | \`kubectl-edit\` |
| reverted | \`night-scaler\` |

## Order

\`\`\`mermaid
flowchart
\`\`\`
`;

test("the excerpt ends before the diagram", () => {
  expect(excerptReport(REPORT).split("\n").at(-1)).toBe("| reverted | `night-scaler` |");
});

test("a report without a diagram is not shortened", () => {
  expect(excerptReport("# Drift\n\ntext\n")).toBe("# Drift\n\ntext");
});

test("finds the table rows that name a field manager", () => {
  expect(rowsForManager("night-scaler", REPORT)).toEqual(["| reverted | `night-scaler` |"]);
});
