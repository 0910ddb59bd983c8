import { expect, test } from "vitest";
import { renderReportMarkdown } from "../../../../src/core/edits/report/markdown-report.ts";
import { driftReport, reportEntry } from "../../../support/documents/report-builder.ts";

test("drift that cannot be adopted is listed with the reason, unless it is gone", () => {
  const unadoptable = { reason: "kustomize", where: "shop/kustomization.yaml:1" } as const;
  const entries = [
    reportEntry("Deployment.apps/shop/web"),
    reportEntry("Deployment.apps/shop/built", { unadoptable }),
    reportEntry("Secret/shop/keys", {
      state: "open",
      unadoptable: { reason: "secret", where: "a|b.yaml:3" },
    }),
    reportEntry("Deployment.apps/shop/gone", { unadoptable, state: "gone" }),
  ];
  const lines = renderReportMarkdown(driftReport({ entries }), "").split("\n");
  const headingIndex = lines.indexOf("## Cannot be adopted automatically");
  expect(lines.slice(headingIndex + 2, lines.indexOf("", headingIndex + 2))).toEqual([
    "| Difference | Reason |",
    "| --- | --- |",
    "| `Secret/shop/keys` `spec.replicas` | values of Secrets are never written into Git (`a\\u007cb.yaml:3`) |",
    "| `Deployment.apps/shop/built` `spec.replicas` | kustomize builds this object: change the base, the overlay, the patch or the kustomize setting that sets the value (`shop/kustomization.yaml:1`) |",
  ]);
});

test("the section is omitted if all drift can be adopted", () => {
  expect(renderReportMarkdown(driftReport(), "")).not.toContain("Cannot be adopted automatically");
});
