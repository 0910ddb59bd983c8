import type { Integration } from "../schema/integration.ts";

export const ARGO_WORKFLOWS: Integration = {
  name: "Argo Workflows",
  sources: ["https://github.com/argoproj/argo-workflows/tree/HEAD/pkg/apis/workflow/v1alpha1"],
  health: [
    {
      kind: "Workflow.argoproj.io",
      ready: `status.phase == "Succeeded"`,
      failed: `status.phase in ["Failed", "Error"]`,
    },
    {
      kind: "CronWorkflow.argoproj.io",
      ready: "true",
      failed: "condition(SubmissionError) || condition(SpecError)",
    },
  ],
};
