import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DisclosureRule } from "../../src/core/drift/disclosure/rule.ts";
import { parseReport } from "../../src/core/edits/report/json-report.ts";
import { planReport, type ReportDecision } from "../../src/core/edits/report/plan.ts";
import type { Json } from "../../src/core/model/object/json.ts";
import { driftReportSchema } from "../../src/core/report/documents/drift-report.ts";
import { describeDrift } from "../../src/core/report/entries/drift.ts";
import { graphOf } from "../support/documents/report-builder.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const SHOWS_ALL = new DisclosureRule({ showsAll: true });

const SECRET = "hunter2-0123456789";

/** JSON in which every string value contains the secret. */
const secretJson: fc.Arbitrary<Json> = fc.letrec<{ value: Json }>((tie) => ({
  value: fc.oneof(
    { depthSize: "small" },
    fc.string().map((text) => text + SECRET),
    fc.array(tie("value"), { maxLength: 3 }),
    fc.dictionary(fc.string({ maxLength: 4 }), tie("value"), { maxKeys: 3 }),
  ),
})).value;

const secretPath = fc.oneof(
  fc.constantFrom("", "/data", "/stringData", "/metadata/annotations", "/metadata/annotations/x"),
  fc.string({ maxLength: 6 }).map((key) => `/data/${key}`),
);

const baseInput = {
  location: { path: "r", cluster: "demo", stack: "shop" },
  present: [],
  ended: [],
  dropped: 0,
  nowMs: 0,
  lastCommitAtMs: undefined,
  everyMs: 1,
  status: { revision: "", objects: [], fights: [], orphans: [] },
  graph: graphOf(),
};

function filesOf(decision: ReportDecision): ReadonlyMap<string, string> {
  return decision.kind === "commit" ? decision.files : new Map();
}

/** Renders all output about one drift: the status, both report files and the commit message. */
function renderAllOutput(drift: Parameters<typeof describeDrift>[0]): string {
  const status = describeDrift(drift, { action: "reverted" }, SHOWS_ALL);
  const decision = planReport({ ...baseInput, previous: undefined, ended: [status] });
  const reportTexts =
    decision.kind === "commit" ? [...decision.files.values(), decision.message] : ["none"];
  return [JSON.stringify(status), ...reportTexts].join("\n");
}

const DRIFT_DEFAULTS = {
  class: "changed",
  manager: "kubectl-edit",
  operation: "Update",
  at: "2026-01-01T00:00:00Z",
  attribution: "recorded",
  sharedWith: [],
} as const;

test("no output contains a Secret's value", async () => {
  const id = { group: "", kind: "Secret", namespace: "shop", name: "db" };
  await fc.assert(
    fc.property(
      secretPath,
      secretJson,
      fc.option(secretJson, { nil: undefined }),
      (path, live, desired) => {
        // In a whole Secret, only the data is secret, not arbitrary fields beside it.
        const body =
          path === ""
            ? { kind: "Secret", data: live, stringData: live, metadata: { annotations: live } }
            : live;
        expect(renderAllOutput({ ...DRIFT_DEFAULTS, id, path, live: body, desired })).not.toContain(
          SECRET,
        );
      },
    ),
    propertyRuns(200),
  );
});

test("no output contains a URL's credentials", async () => {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: "a" };
  const user = fc.stringMatching(/^[A-Za-z0-9._~!$&()*+,;=:@-]{0,20}$/);
  await fc.assert(
    fc.property(user, fc.string(), fc.string(), (userName, before, after) => {
      const live = `${before} https://${userName}${SECRET}@git.example/${after}`;
      const drift = {
        ...DRIFT_DEFAULTS,
        id,
        path: `/data/${live}`,
        live: { [live]: [live] },
        desired: live,
        manager: live,
      };
      expect(renderAllOutput(drift)).not.toContain(SECRET);
    }),
    propertyRuns(200),
  );
});

const driftFields = fc.uniqueArray(
  fc.record({ path: fc.string(), live: fc.string(), manager: fc.string() }),
  { maxLength: 6, selector: (each) => JSON.stringify(each) },
);

test("a report matches its schema, does not depend on the order of detection, and is not committed again for the same drifts", async () => {
  const id = { group: "apps", kind: "Deployment", namespace: "shop", name: "web" };
  await fc.assert(
    fc.property(driftFields, (fieldChanges) => {
      const drifts = fieldChanges.map((each) =>
        describeDrift(
          { ...DRIFT_DEFAULTS, ...each, id, desired: 1 },
          { action: "observed" },
          SHOWS_ALL,
        ),
      );
      const input = { ...baseInput, previous: undefined };
      const files = filesOf(planReport({ ...input, present: drifts }));
      expect(filesOf(planReport({ ...input, present: drifts.toReversed() }))).toEqual(files);
      const json = files.get("r/demo/shop.json");
      expect(json === undefined).toBe(drifts.length === 0);
      const committedReport: unknown = json === undefined ? undefined : JSON.parse(json);
      expect(
        committedReport === undefined || driftReportSchema.safeParse(committedReport).success,
      ).toBe(true);
      // `keep` means that the report is unchanged, so no commit is needed.
      expect(
        planReport({ ...input, previous: parseReport(committedReport), present: drifts }).kind,
      ).toBe("keep");
    }),
    propertyRuns(100),
  );
});
