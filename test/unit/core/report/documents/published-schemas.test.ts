import { expect, test } from "vitest";
import { z } from "zod";
import { renderReportJson } from "../../../../../src/core/edits/report/json-report.ts";
import { adoptionDocumentSchema } from "../../../../../src/core/report/documents/adoption-document.ts";
import { blameSchema } from "../../../../../src/core/report/documents/blame.ts";
import { consumersSchema } from "../../../../../src/core/report/documents/consumers.ts";
import { differencesSchema } from "../../../../../src/core/report/documents/difference.ts";
import { disownDocumentSchema } from "../../../../../src/core/report/documents/disown-document.ts";
import { driftReportSchema } from "../../../../../src/core/report/documents/drift-report.ts";
import { historyDocumentSchema } from "../../../../../src/core/report/documents/history-document.ts";
import { promotionDocumentSchema } from "../../../../../src/core/report/documents/promotion-document.ts";
import { releaseDocumentSchema } from "../../../../../src/core/report/documents/release-document.ts";
import { rollbackDocumentSchema } from "../../../../../src/core/report/documents/rollback-document.ts";
import { statusDocumentSchema } from "../../../../../src/core/state/status/status-document.ts";
import { formatJson } from "../../../../support/documents/format-json.ts";
import { driftReport } from "../../../../support/documents/report-builder.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const FOLDER = "../../../../../src/core/report";

// Regenerate the schemas with `npm run docs`.
test.each([
  ["drift-report", driftReportSchema, "Drift report of Lockstep, on the report branch"],
  ["release-document", releaseDocumentSchema, "What lockstep release --output json prints"],
  ["status-document", statusDocumentSchema, "Status of Lockstep: --output json, /status.json"],
  ["differences", differencesSchema, "What lockstep drift --output json prints"],
  ["history-document", historyDocumentSchema, "What lockstep history --output json prints"],
  ["rollback-document", rollbackDocumentSchema, "What lockstep rollback --output json prints"],
  ["consumers", consumersSchema, "What lockstep consumers --output json prints"],
  ["disown-document", disownDocumentSchema, "What lockstep disown --output json prints"],
  ["promotion-document", promotionDocumentSchema, "What lockstep promote --output json prints"],
  ["adoption-document", adoptionDocumentSchema, "What lockstep adopt --output json prints"],
  ["blame", blameSchema, "What lockstep blame --output json prints"],
])("%s.schema.json matches the schema in the code", async (name, schema, title) => {
  const published = { title, ...z.toJSONSchema(schema, { io: "input" }) };
  await expect(formatJson(published)).toMatchFileSnapshot(`${FOLDER}/${name}.schema.json`);
});

test("a rendered report conforms to the schema", () => {
  const report = driftReport();
  expect(driftReportSchema.parse(JSON.parse(renderReportJson(report)))).toEqual(report);
});

test("a status document conforms to the schema", () => {
  const document = {
    stacks: [
      stackStatus({
        objects: [
          objectStatus("Deployment.apps/shop/web", {
            blockers: [blockerStatus("Deployment.apps/shop/db")],
            cause: { pod: "web-1", reason: "ErrImagePull", message: "no such image" },
            takesOver: ["kubectl"],
          }),
        ],
        drift: [driftStatus("Deployment.apps/shop/web", { sharedWith: ["k9s"] })],
        orphans: [{ id: "ConfigMap/shop/old", action: "skip", reason: "pruning is off" }],
        problems: [{ where: "a.yaml:1:1", what: "it is broken", expected: "YAML" }],
      }),
    ],
  };
  expect(statusDocumentSchema.parse(JSON.parse(JSON.stringify(document)))).toEqual(document);
});

test("a field from a later version is accepted", () => {
  const document = { ...driftReport(), later: 1 };
  expect(driftReportSchema.safeParse(document).success).toBe(true);
});
