import { describe, expect, test } from "vitest";
import type { AdoptedDrift, UnadoptedDrift } from "../../../../../src/core/drift/adopt/adoption.ts";
import type {
  ProposedChange,
  ProposedDrift,
} from "../../../../../src/core/drift/proposals/proposal.ts";
import { renderPullRequest } from "../../../../../src/core/drift/proposals/pull-request.ts";
import { parseObjectId } from "../../../../../src/core/model/object/object-id.ts";

const BODY_MAX = 65_536;
const STATES = ["reverted", "open"] as const;

describe("the texts of a pull request", () => {
  test("have a summary, then the changes, then what to do", () => {
    const { title, body, message } = render({
      edited: [drift(), drift({ path: "/data/note", manager: "", desired: undefined })],
      refused: [drift({ id: "Service/shop/web", path: "/spec/type" })],
    });
    expect(title).toBe("Adopt 2 changes made in demo into stack shop");
    expect(
      body,
    ).toBe(`2 values of stack \`shop\` were changed in cluster \`demo\`: 1 reverted, 1 still in the cluster.

## Changes

| Difference: Git → cluster | Changed by | State |
| --- | --- | --- |
| **\`ConfigMap/shop/colours\`**<br>\`data.sky\`<br>\`"blue"\` → \`"grey"\`<br>in \`shop/colours.yaml:7\` | \`kubectl-edit\` | reverted |
| **\`ConfigMap/shop/colours\`**<br>\`data.note\`<br>not set → \`"grey"\`<br>in \`shop/colours.yaml:8\` | unknown | not reverted |

## What to do

- **Merge** to adopt the cluster's values into Git. Lockstep then reapplies the values that it reverted.
- **Close** to keep the values in Git. The same changes are not proposed again. Values that were not reverted remain as drift.
- **Leave it open** to decide later. Lockstep updates it when the drift changes, and closes it when nothing is left to propose.
- To adopt only some changes, commit them yourself. Lockstep then removes them from this pull request.

These values come from the cluster, so review them like an untrusted contribution: never merge automatically, and let CI treat the branch as untrusted. The full drift report is [\`drift-reports/demo/shop.md\`](https://git.example/report) on branch \`lockstep/demo/shop\`.

## Not included: 1 more difference

| Difference | Reason |
| --- | --- |
| \`Service/shop/web\` \`spec.type\` | the value shares a YAML anchor with other fields, which would change too: edit it by hand (\`shop/web.yaml:3\`) |
`);
    // The `Lockstep-Offer` trailer marks the commit as this stack's proposal.
    expect(message).toBe(`${title}

- ConfigMap/shop/colours data.sky
- ConfigMap/shop/colours data.note

Lockstep-Offer: demo/shop
`);
  });

  test("name the report without a link if its URL is unknown", () => {
    const { body } = render({ edited: [drift()], reportUrl: "" });
    expect(body).toContain("The full drift report is `drift-reports/demo/shop.md` on branch");
  });

  test.each([
    [
      1,
      ["reverted"],
      "1 value of stack `shop` was changed in cluster `demo`, and it was reverted.",
    ],
    [
      2,
      ["reverted"],
      "2 values of stack `shop` were changed in cluster `demo`, and they were reverted.",
    ],
    [
      1,
      ["open"],
      "1 value of stack `shop` was changed in cluster `demo`, and still differs from Git.",
    ],
    [
      2,
      ["open"],
      "2 values of stack `shop` were changed in cluster `demo`, and still differ from Git.",
    ],
  ] as const)("summarize %d changes in state %s as: %s", (count, states, firstLine) => {
    const edited = Array.from({ length: count }, (_, index) => drift({ path: `/data/${index}` }));
    const lines = render({ edited, states }).body.split("\n");
    const instructionsIndex = lines.indexOf("## What to do");
    expect(lines[0]).toBe(firstLine);
    expect(lines[instructionsIndex + 3]).toMatch(
      states[0] === "open" ? /remain as drift\.$/ : /not proposed again\.$/,
    );
    expect(lines[instructionsIndex + 2]).toMatch(
      states[0] === "open" ? /into Git\.$/ : /reapplies the values that it reverted\.$/,
    );
  });

  test("drop rows to fit the forge's limit, but keep the instructions", () => {
    const edited = Array.from({ length: 90 }, (_, index) => drift({ path: `/data/key-${index}` }));
    const { body } = render({ edited, bodyMax: 4_300 });
    expect(body.length).toBeLessThanOrEqual(4_300);
    expect(body).toContain("\n- **Close** ");
    expect(body).toContain("\n\n65 more rows do not fit here.\n");
  });

  test("put untrusted text in code spans, and keep it out of the commit message", () => {
    const hostileText = "`</code>|\n@team #1 [x](y)";
    const { body, message } = render({
      edited: [
        drift({
          desired: hostileText,
          live: hostileText,
          manager: hostileText,
          path: `/data/${hostileText}`,
        }),
      ],
      refused: [drift({ path: `/data/b${hostileText}` })],
    });
    expect(body.replaceAll(/`[^`\n]*`/g, "")).not.toMatch(/team|code>|\[x\]/);
    expect(message).not.toMatch(/@|#|\[x\]\(/);
  });
});

function drift(
  overrides: Partial<Omit<ProposedDrift, "id">> & { readonly id?: string } = {},
): ProposedDrift {
  const { id = "ConfigMap/shop/colours", ...rest } = overrides;
  const parsed = parseObjectId(id);
  if (parsed === undefined) throw new Error(`no id: ${id}`);
  return {
    id: parsed,
    class: "changed",
    path: "/data/sky",
    desired: "blue",
    live: "grey",
    manager: "kubectl-edit",
    ...rest,
  };
}

/** Renders a pull request. The edited drifts take the `states` in rotation. */
function render({
  edited,
  refused = [],
  states = STATES,
  bodyMax = BODY_MAX,
  reportUrl = "https://git.example/report",
}: {
  /** The drifts that were written into the manifests. */
  readonly edited: readonly ProposedDrift[];
  /** The drifts that could not be adopted. */
  readonly refused?: readonly ProposedDrift[];
  readonly states?: readonly ProposedChange["state"][];
  readonly bodyMax?: number;
  /** The report's URL, or empty if it is unknown. */
  readonly reportUrl?: string;
}): ReturnType<typeof renderPullRequest> {
  const proposals = edited.map((each, index): [ProposedDrift, ProposedChange] => {
    const state = states[index % states.length] ?? "open";
    return [each, { drift: each, state, foundAtMs: 0, pullRequest: 0, isDeclined: false }];
  });
  const adopted = edited.map(
    (each, index): AdoptedDrift<ProposedDrift> => ({
      drift: each,
      file: "shop/colours.yaml",
      line: 7 + index,
    }),
  );
  const unadopted = refused.map(
    (each): UnadoptedDrift<ProposedDrift> => ({
      drift: each,
      reason: "shared-anchor",
      file: "shop/web.yaml",
      line: 3,
    }),
  );
  return renderPullRequest({
    stack: "shop",
    cluster: "demo",
    adoption: { files: new Map(), edited: adopted, unadopted },
    deferredCount: 0,
    proposals: new Map(proposals),
    report: {
      path: "drift-reports/demo/shop.md",
      branch: "lockstep/demo/shop",
      url: reportUrl === "" ? undefined : reportUrl,
    },
    bodyMax,
  });
}
