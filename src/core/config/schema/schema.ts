import { z } from "zod";
import { REFERENCE_FORMATS } from "../../catalogue/schema/integration.ts";
import { MODES } from "../../model/base/mode.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkDuration } from "../../model/values/duration.ts";
import { checkBranch } from "../values/git.ts";
import {
  checkDottedPath,
  checkExpression,
  checkFieldPath,
  checkManagerPattern,
} from "../values/rules.ts";
import { checkSchedule } from "../values/schedule.ts";
import { checkFieldPattern, STRING_CHECKS } from "../values/text.ts";
import { agentConfig, clusterConfig } from "./agent.ts";
import { analysisConfig, stableForConfig } from "./analysis.ts";
import { namespaceMetadataConfig, projectConfig } from "./argocd.ts";
import { checkReplacedObject, childrenConfig } from "./children.ts";
import {
  dnsLabel,
  kindName,
  optionalFlag,
  optionalString,
  section,
  stackName,
  text,
  wholeNumber,
} from "./fields.ts";
import { celConfig, healthChecksConfig } from "./health-checks.ts";
import { ignoreConfig } from "./ignore.ts";
import { autoscalerConfig, endpointConfig, recreateConfig } from "./integrations.ts";
import { kustomizeConfig } from "./kustomize.ts";
import { receiverConfig } from "./notifications.ts";
import { commonMetadataConfig, helmConfig } from "./render.ts";
import { previewsConfig, reportsConfig } from "./reports.ts";
import { onFailureConfig, windowsConfig } from "./rollouts.ts";
import { secretRefConfig } from "./secret-refs.ts";
import { sourceConfig } from "./sources.ts";
import { resourceSetConfig, substituteConfig } from "./substitution.ts";

const serviceAccountConfig = text(checkServiceAccount);

const allowConfig = section({
  namespaces: z
    .array(dnsLabel)
    .default([])
    .describe("The namespaces that the stack may use. Empty allows all."),
  kinds: z
    .array(kindName)
    .default([])
    .describe("The kinds that the stack may write. Empty allows all."),
  projects: z.array(projectConfig).optional(),
});

function checkServiceAccount(rawValue: string): Checked<{ namespace?: string; name: string }> {
  const [, namespace, name] =
    /^(?:([^/]+)\/)?([a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?)$/.exec(rawValue) ?? [];
  if (name === undefined || !STRING_CHECKS.dnsLabel(namespace ?? "default").ok) {
    return invalid(
      "is not a valid service account",
      "name or namespace/name, such as shop/deployer",
    );
  }
  return { ok: true, value: namespace === undefined ? { name } : { namespace, name } };
}

const pathPattern = text(STRING_CHECKS.pathPattern);
const mode = z.enum(MODES);
const unknownVersion = z.enum(["hold", "allow"]).default("hold");

const association = section({
  kind: text(STRING_CHECKS.kindPattern).describe(
    "Kind or kind pattern of the dependent. Replaces a built-in association with the same kind and field.",
  ),
  field: text(STRING_CHECKS.field).describe(
    "Field with the target's name, or with an object of `name` and `namespace`.",
  ),
  target: kindName.describe("Kind of the target, unless the reference has a `kind`."),
  gate: text(STRING_CHECKS.gate)
    .default("lockstep")
    .describe("`lockstep`, `rolled-out`, `ready`, `exists` or a semver range."),
  compare: z
    .enum(["full", "minor"])
    .default("full")
    .describe("`minor` compares only major and minor versions."),
  informational: z.boolean().default(false).describe("Show the dependency without waiting for it."),
  optional: optionalFlag.describe(
    "If true, applies only to targets in the same stack, and is dropped if it forms a cycle.",
  ),
  selector: z
    .enum(REFERENCE_FORMATS)
    .optional()
    .describe(
      "`labels` or `labelsInAllNamespaces` if the field is a label selector. A type name from the catalogue, such as `ObjectSelector`, sets its fields.",
    ),
  unknownVersion: unknownVersion.describe("`hold` or `allow`, for this association."),
  trust: z
    .enum(["status", "pods"])
    .default("status")
    .describe("`status`, or `pods` to trust the pods' version when `status.version` lags."),
  enabled: z.boolean().default(true).describe("Set to false to disable a built-in association."),
}).refine((entry) => !entry.enabled || entry.gate !== "lockstep" || !entry.kind.includes("*"), {
  // Before a downgrade, the `lockstep` gate needs a list of the target's dependents. The API can
  // list a kind, but not a kind pattern.
  message: "has a kind pattern and the gate lockstep",
  params: { expected: "another gate, or one entry for each kind" },
});

const health = section({
  kind: text(STRING_CHECKS.kindPattern).describe(
    "Kind that the rule applies to, or a pattern: `*.group` or `Kind.*.group`.",
  ),
  ready: text(checkExpression)
    .optional()
    .describe("Expression that is true when the object is ready."),
  progressing: text(checkExpression)
    .optional()
    .describe("Expression that is true during a rollout, whatever `ready` says."),
  failed: text(checkExpression)
    .optional()
    .describe("Expression that is true when the object has failed."),
  cel: celConfig.optional(),
  lua: z
    .string()
    .min(1)
    .optional()
    .describe("Lua script that returns the object's health, as in Argo CD."),
  observedGeneration: z
    .enum(["required", "optional", "ignored"])
    .optional()
    .describe(
      "`required`, `optional` or `ignored`. By default, required if the CRD has `status.observedGeneration`.",
    ),
  workloads: z
    .enum(["required", "ignored"])
    .optional()
    .describe(
      "`required` or `ignored`. By default, a custom resource is ready only when the pods that it runs are.",
    ),
  version: section({
    declared: text(checkFieldPath).describe("Field to use instead of `spec.version`."),
    running: text(checkFieldPath)
      .optional()
      .describe("Field with the running version. If omitted, it is read from the object's pods."),
    container: optionalString.describe(
      "Container whose image tag is a pod's version. Pods without it are ignored.",
    ),
    podLabel: text(STRING_CHECKS.labelKey)
      .optional()
      .describe(
        "Pod label whose value is the object's name. If omitted, owner references are followed.",
      ),
    podField: text(checkFieldPath)
      .optional()
      .describe("Field of a pod that holds its version, if the image tag does not."),
    replicas: text(checkFieldPath)
      .optional()
      .describe(
        "Field to use instead of `spec.replicas`. At zero, the declared version counts as running.",
      ),
    runningReplicas: z
      .array(text(checkFieldPath))
      .optional()
      .describe("Status fields that count what still runs, if not `status.replicas`."),
    unless: text(checkExpression)
      .optional()
      .describe(
        "Expression that is true when the version fields cannot be trusted. The object then has no version.",
      ),
  }).optional(),
});

const ownership = section({
  allow: z
    .array(
      section({
        manager: text(checkManagerPattern).describe(
          "Field manager to allow: a name, `prefix*` or `/regular expression/`.",
        ),
        operation: z
          .enum(["Apply", "Update"])
          .optional()
          .describe("`Apply` or `Update`. If unset, both."),
        kinds: z
          .array(kindName)
          .default([])
          .describe("Kinds that the manager may change. Empty means all."),
        paths: z
          .array(pathPattern)
          .default([])
          .describe("Paths that the manager may change. Empty means all."),
        addsOnly: optionalFlag.describe(
          "If `true`, the manager may add fields, but not change values that Git sets.",
        ),
        annotation: optionalString.describe(
          "Limits the rule to objects that have this annotation in Git.",
        ),
        marker: optionalString.describe(
          "Applies the rule only while the manager owns this live annotation.",
        ),
        reason: optionalString.describe("Why the manager is allowed, for `lockstep blame`."),
      }),
    )
    .default([]),
  autoscalers: z.array(autoscalerConfig).optional(),
  revert: z
    .array(pathPattern)
    .default([])
    .describe("Paths to revert that are left alone by default."),
  strict: z.boolean().default(false).describe("Also revert what operators add."),
});

const prune = section({
  enabled: z.boolean().default(true).describe("Delete objects that are removed from Git."),
  limit: section({
    objects: wholeNumber({ min: 0, max: 100_000 })
      .default(10)
      .describe("A prune above both this count and `percent` needs confirmation."),
    percent: wholeNumber({ min: 0, max: 100 })
      .default(20)
      .describe(
        "A prune above both this share and `objects` needs confirmation. It applies to each child, and to their total. With 100, the last workload needs none either.",
      ),
  }).prefault({}),
  allowKinds: z
    .array(kindName)
    .default([])
    .describe("Normally protected kinds that Lockstep may delete."),
  protected: z
    .array(kindName)
    .default([])
    .describe("Deprecated alias of `allowKinds`: it removes protection. Setting both is an error."),
});

const external = section({
  endpoints: z.array(endpointConfig).optional(),
  allow: z
    .array(text(STRING_CHECKS.externalHost))
    .default([])
    .describe(
      "Hosts that may be polled for a version or asked by a metric check, as `host` or `host:port`.",
    ),
  poll: text(checkDuration("1s", "1h"))
    .prefault("30s")
    .describe("Polling interval while an object waits, 1s to 1h."),
});

const fights = section({
  budget: wholeNumber({ min: 1, max: 100 })
    .default(5)
    .describe("Reverts per path and window, 1 to 100. An object gets four times as many."),
  window: text(checkDuration("1s", "24h"))
    .prefault("10m")
    .describe("Window of the revert and restart budgets, 1s to 24h."),
  onBudget: z
    .enum(["slow", "stop"])
    .default("slow")
    .describe("Whether reverts `slow` down or `stop` over budget."),
});

const secrets = section({
  watch: z
    .enum(["commits", "labelled", "all", "off"])
    .default("commits")
    .describe(
      "What restarts pods: `labelled`, changes of labelled Secrets and ConfigMaps; `commits`, also commits to keys that a container reads at its start; `all`, every change; or `off`.",
    ),
  window: text(checkDuration("0s", "1h"))
    .prefault("5s")
    .describe("Changes within this time cause one restart, 0s to 1h."),
  imagePullSecrets: z.boolean().default(false).describe("Also watch image pull Secrets."),
  rollAtOnce: wholeNumber({ min: 1, max: 1_000 })
    .default(3)
    .describe("Workloads that restart at the same time, 1 to 1,000."),
  budget: wholeNumber({ min: 1, max: 100 })
    .default(10)
    .describe(
      "Restarts per workload, referenced object and `fights.window` before they slow down, 1 to 100. A workload gets four times as many in total.",
    ),
  duringRollout: z
    .enum(["restart", "wait"])
    .default("restart")
    .describe("`wait` delays a restart until the running rollout finishes or stalls."),
  templates: z
    .array(
      section({
        kind: kindName.describe("Custom kind to restart. One entry per kind."),
        path: text(checkDottedPath).describe("Field that holds the kind's pod template."),
      }),
    )
    .default([]),
  references: z
    .array(
      section({
        kinds: z
          .array(text(STRING_CHECKS.kindPattern))
          .describe(
            "Kinds or kind patterns that name Secrets or ConfigMaps outside a pod template.",
          ),
        secrets: z
          .array(text(checkFieldPattern))
          .default([])
          .describe("Patterns of the fields that name a Secret."),
        configMaps: z
          .array(text(checkFieldPattern))
          .default([])
          .describe("Patterns of the fields that name a ConfigMap."),
        namespace: dnsLabel
          .optional()
          .describe("Namespace of references that give none, if not the object's own."),
        annotation: optionalString.describe(
          "Counts only Secrets and ConfigMaps with this annotation, without a uid label.",
        ),
        uidLabel: z
          .boolean()
          .default(true)
          .describe("Set to false if the operator copies labels to its pod templates."),
        enabled: z
          .boolean()
          .default(true)
          .describe("Set to false to disable built-in references with the same kind and pattern."),
      }),
    )
    .default([]),
});

const waveCluster = section({
  name: dnsLabel.describe("The other cluster's `cluster.name`."),
  keysFile: text(STRING_CHECKS.plain).describe(
    "SSH public keys, one of which must sign the other cluster's reports.",
  ),
  branches: z
    .array(text(checkBranch))
    .min(1)
    .optional()
    .describe("The other cluster's report branches. If unset, `lockstep/<name>/*`."),
});

const promote = section({
  to: text(STRING_CHECKS.plain)
    .optional()
    .describe(
      "Stack or folder that gets the healthy versions by pull request. Children inherit it, with their name for `{name}`.",
    ),
  branch: text(checkBranch).optional().describe("Branch that healthy commits are promoted to."),
  after: text(checkDuration("0s", "168h"))
    .optional()
    .describe(
      "Time for which a commit must stay healthy, 0s to 168h. If unset, the longest `onFailure.within`.",
    ),
  pullRequest: z
    .boolean()
    .default(false)
    .describe(
      "With `branch`, open a pull request instead of pushing. Needs `reports.pullRequest`.",
    ),
  clusters: z
    .array(waveCluster)
    .optional()
    .describe("With `branch`, other clusters that must report the commit healthy for `after`."),
}).refine(({ branch, to }) => (branch === undefined) !== (to === undefined), {
  message: "needs one target",
  params: { expected: "exactly one of to and branch" },
});

const stack = section({
  name: stackName.describe("Name of the stack: up to 40 lower-case letters, digits and hyphens."),
  renamedFrom: z
    .array(stackName)
    .default([])
    .describe(
      "Earlier names, not used by another stack. Their objects move to this stack, or are pruned if Git lacks them. Update the roles first.",
    ),
  replaces: text(checkReplacedObject)
    .optional()
    .describe(
      "The live Flux object that the stack takes over, such as `Kustomization/flux-system/db`. While Flux reconciles it, the stack only observes.",
    ),
  source: sourceConfig,
  namespace: dnsLabel.default("default").describe("Namespace for objects that specify none."),
  createNamespace: optionalFlag.describe(
    "If true, creates the stack's `namespace` if it is missing.",
  ),
  namespaceMetadata: namespaceMetadataConfig.optional(),
  helm: helmConfig.prefault({}),
  kustomize: kustomizeConfig.optional(),
  commonMetadata: commonMetadataConfig.optional(),
  decryption: section({
    ageKeyFile: optionalString.describe(
      "File with the age private keys for SOPS. For a cloud KMS, write `decryption: {}` instead.",
    ),
    secretRef: secretRefConfig
      .optional()
      .describe(
        "Secret with private keys: age in entries named `*.agekey` or `*.txt`, PGP in `*.asc`.",
      ),
    ignoreMac: optionalFlag.describe(
      "If true, accepts files whose unencrypted parts were edited without sops, as Flux does.",
    ),
    shareWithTenants: optionalFlag.describe(
      "If true, tenants below can decrypt any file, even another team's.",
    ),
  }).optional(),
  substitute: substituteConfig.optional(),
  serviceAccount: serviceAccountConfig
    .optional()
    .describe("`name` or `namespace/name` of the account to impersonate."),
  allow: allowConfig.optional(),
  allowSkip: z
    .boolean()
    .default(true)
    .describe(
      "If `false`, forbids skip labels, hot-fixes, and a child's own `ignore` or `selfHeal: false`.",
    ),
  schedule: text(checkSchedule)
    .optional()
    .describe(
      "Cron schedule for polling a remote repository; six fields start with seconds. If unset, every minute, at a second that depends on `cluster.name`. Local repositories and the cluster are also watched.",
    ),
  mode: mode
    .default("enforce")
    .describe(
      "`enforce` applies, reverts and prunes. `observe` only reports. `create-only` creates what is missing. `off` does nothing.",
    ),
  modes: z
    .array(
      section({
        kind: kindName.describe("Kind with its own mode. One entry per kind."),
        mode: mode.describe("Mode for the objects of `kind`."),
      }),
    )
    .default([]),
  apply: section({
    preflight: z
      .boolean()
      .default(true)
      .describe("Dry-run each changed object before the first write of a revision."),
    neverRecreate: z.array(recreateConfig).optional(),
    force: optionalFlag.describe(
      "If `true`, recreate an object whose immutable field changes, unless it holds data.",
    ),
    selfHeal: optionalFlag.describe("If `false`, report drift without reverting it."),
    manual: optionalFlag.describe(
      "If `true`, changes to the stack and its children wait for approval, on the status page or with `lockstep sync --stack`.",
    ),
  }).prefault({}),
  gates: section({
    progressDeadline: text(checkDuration("1s", "168h"))
      .prefault("10m")
      .describe("Time without progress before an object is `Stalled`, 1s to 168h."),
    unknownVersion: unknownVersion.describe(
      "`hold` or `allow` dependents when a target's version is unknown.",
    ),
    inferOrder: optionalFlag.describe(
      "If `false`, the addresses that workloads name do not order their releases. `true` unless set or inherited.",
    ),
    healthChecks: healthChecksConfig.optional(),
    stableFor: stableForConfig.describe(
      "How long a changed workload must stay up, with its metric checks passing, before it has rolled out, 0s to 24h. 0s unless set or inherited.",
    ),
    analysis: analysisConfig.optional(),
  }).prefault({}),
  dependsOn: z.array(stackName).optional().describe("Stacks that roll out first."),
  children: childrenConfig.optional(),
  applicationSet: section({
    namespace: dnsLabel.describe("Namespace of its Applications."),
    spec: z
      .record(z.string(), z.json())
      .describe(
        "An ApplicationSet's `spec`, which yields up to 2,000 children in 2 minutes. No manifests are read.",
      ),
  }).optional(),
  resourceSet: resourceSetConfig.optional(),
  history: section({
    revisions: wholeNumber({ min: 0, max: 20 })
      .default(3)
      .describe(
        "Earlier revisions to store for rollbacks, 0 to 20. With 0, not even the running one is stored.",
      ),
  }).prefault({}),
  promote: promote.optional(),
  onFailure: onFailureConfig.optional(),
  windows: windowsConfig.optional(),
  associations: z.array(association).default([]),
  health: z.array(health).default([]),
  external: external.prefault({}),
  prune: prune.prefault({}),
  ownership: ownership.prefault({}),
  ignore: z.array(ignoreConfig).default([]),
  fights: fights.prefault({}),
  skipLabels: z
    .array(text(STRING_CHECKS.labelKey))
    .default([])
    .describe("More label keys that act like `lockstep.dev/skip-reconciliation`."),
  secrets: secrets.prefault({}),
  reports: reportsConfig.prefault({}),
  previews: previewsConfig.optional(),
  notifications: z.array(receiverConfig).optional(),
});

/** The schema of the configuration file: every key, its validation, default and description. */
export const configFileSchema = section({
  cluster: clusterConfig,
  agent: agentConfig.prefault({}),
  withheldValuesFile: optionalString.describe(
    "JSON file with the value for each `withheld(<name>)`. `init` writes it.",
  ),
  stacks: z.array(stack).refine((stacks) => stacks.length > 0, {
    message: "is empty",
    params: { expected: "at least one stack" },
  }),
});

export type ConfigFile = z.output<typeof configFileSchema>;

export type ConfigFileStack = ConfigFile["stacks"][number];
