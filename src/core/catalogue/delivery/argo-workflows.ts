import type { Integration } from "../schema/integration.ts";

export const ARGO_WORKFLOWS: Integration = {
  name: "Argo Workflows",
  sources: [
    "https://github.com/argoproj/argo-workflows/tree/HEAD/pkg/apis/workflow/v1alpha1",
    "https://github.com/argoproj/argo-workflows/tree/HEAD/workflow/cron",
  ],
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
  associations: [
    {
      kind: "Workflow.argoproj.io",
      field: "spec.workflowTemplateRef",
      target: "WorkflowTemplate.argoproj.io",
      gate: "exists",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["WorkflowTemplate.argoproj.io", "CronWorkflow.argoproj.io"],
        secrets: [
          "spec.**.*Secret",
          "spec.**.secretName",
          "spec.**.secretKeyRef",
          "spec.**.sources.secret",
          "spec.**.imagePullSecrets[]",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.**.configMap",
          "spec.**.*ConfigMap",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "workflow-controller",
        kinds: ["Workflow.argoproj.io", "CronWorkflow.argoproj.io"],
        paths: [
          "/metadata/labels/*workflows.argoproj.io~1*",
          "/metadata/annotations/*workflows.argoproj.io~1*",
        ],
        addsOnly: true,
        reason: "the phase, and the schedule that was last used",
      },
    ],
  },
};
