// Sources: `apply` in kustomize-controller's internal/controller/kustomization_controller.go, helm-controller's
// internal/action/diff.go and internal/reconcile, and Argo CD's controller/sync.go, controller/appcontroller.go,
// `GenerateManifests` in reposerver/repository/repository.go, and gitops-engine/pkg/sync/sync_context.go.

import { ARGO_CD_ADDONS, KEEL } from "../../../core/catalogue/delivery/automation.ts";
import { profileOf } from "../../../core/catalogue/profiles/profiles.ts";
import { hasForceMark } from "../../../core/catalogue/protections/force-marks.ts";
import { findProtections } from "../../../core/catalogue/protections/matching.ts";
import { allowsManager, usesKeel } from "../../../core/compat/content/keel.ts";
import type { ToolObject } from "../../../core/compat/tool.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Manifest, Warning } from "../../../core/manifests/manifest.ts";
import { objectAt, valueAt } from "../../../core/model/object/json.ts";
import { ROLLING_KINDS } from "../../../core/model/object/kind-family.ts";
import { annotationOf } from "../../../core/model/object/live-object.ts";
import { kindKey } from "../../../core/model/object/object-id.ts";
import { modeInManifest } from "../../../core/plan/model/mode.ts";
import { holdsData } from "../../../core/plan/policy/data-loss.ts";
import { isProtectedKind } from "../../../core/plan/policy/keep.ts";
import { ENCLOSING_KINDS } from "../../../core/plan/prune/removal.ts";
import type { StackContents } from "../../../core/report/diff/switch-effects.ts";
import { restartAnnotationOf } from "../../../core/rollout/restart/rules.ts";
import { findConfigSources, isFollowedByDefault } from "../../../core/rollout/restart/sources.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { LoadedConfig } from "../../context/config.ts";

interface Application {
  readonly config: StackConfig;
  /** The object that declares the stack. A top-level stack has none. */
  readonly object: ToolObject | undefined;
  /** Whose rules the old tool applied. */
  readonly kind: string;
  readonly plan: StackStatus;
  readonly manifests: readonly Manifest[];
  readonly dependencies: readonly StackConfig[];
}

interface Row {
  readonly code: string;
  /** What Lockstep does. */
  readonly what: string;
  /** What the old tool did. */
  readonly before: string;
  /** The key that keeps the old behaviour. It belongs to the top-level stack, unless it says otherwise. */
  readonly keep?: string;
  /** What to do if there is no such key. */
  readonly instead?: string;
}

export interface SwitchDifference extends Row {
  readonly stacks: readonly string[];
}

const RESTART_MARK = "/spec/template/metadata/annotations/*restartedAt";

/** Where Lockstep differs from Flux and Argo CD on purpose. A row stops applying once its key is set. */
export const DIFFERENCES: readonly (Row & { readonly applies: (to: Application) => boolean })[] = [
  {
    code: "HelmDriftReverted",
    what: "Edits of a HelmRelease's objects are reverted",
    before: "Without `driftDetection`, Flux leaves them until the next upgrade",
    keep: "`spec.driftDetection.mode: disabled` in the HelmRelease",
    applies: ({ kind, object, config }) =>
      kind === "HelmRelease" &&
      config.apply.selfHeal !== false &&
      valueAt(object?.body, "spec", "driftDetection", "mode") === undefined,
  },
  {
    code: "DriftMarkIgnored",
    what: "Edits of objects marked `driftDetection: disabled` are reverted",
    before: "Flux leaves them",
    keep: '`ignore: [{ pointer: "", names: [<object>] }]`',
    applies: ({ kind, config, manifests }) =>
      kind === "HelmRelease" &&
      config.apply.selfHeal !== false &&
      manifests.some(
        (each) =>
          hasMark(each, "helm.toolkit.fluxcd.io/driftDetection") &&
          !config.ignore.some(
            ({ pointer, names }) => pointer === "" && names.includes(each.id.name),
          ),
      ),
  },
  {
    code: "ChartEditsApplied",
    what: "A change to a chart in Git is applied, even without a new version",
    before: "Flux waits for a new `version`, unless `reconcileStrategy` is `Revision`",
    instead: "keep a change that should wait on another branch",
    applies: ({ object }) => {
      const chart = objectAt(object?.body, "spec", "chart", "spec");
      const isInGit = valueAt(chart, "sourceRef", "kind") === "GitRepository";
      return isInGit && valueAt(chart, "reconcileStrategy") !== "Revision";
    },
  },
  {
    code: "AddedFieldsRemoved",
    what: "Fields that kubectl adds are removed, which can restart pods",
    before: "Argo CD, a HelmRelease and `ssa: Merge` keep them",
    keep: '`ownership.allow: [{ manager: "kubectl*", addsOnly: true }]`',
    applies: ({ kind, config, manifests }) =>
      !allowsManager(config, "kubectl-set") &&
      manifests.some((each) => kind !== "Kustomization" || hasMark(each, "/ssa", "Merge")),
  },
  {
    code: "ForeignFieldsRemoved",
    what: "Fields that other programs add are removed, except an operator's",
    before: "Both tools keep them",
    keep: "`ownership.allow: [{ manager: <its field manager>, addsOnly: true }]`",
    applies: ({ manifests }) => manifests.length > 0,
  },
  {
    code: "RestartMarksKept",
    what: "The annotation of `kubectl rollout restart` stays",
    before: "A Kustomization removes it, which restarts the pods again",
    keep: `\`ownership.revert: [${RESTART_MARK}]\``,
    applies: ({ kind, config, manifests }) =>
      kind === "Kustomization" &&
      !config.ownership.revert.includes(RESTART_MARK) &&
      manifests.some(({ id }) => ROLLING_KINDS.has(kindKey(id))),
  },
  {
    code: "CommitsRestartPods",
    what: "A commit to a ConfigMap or Secret restarts the pods that read it at their start",
    before: "Both tools leave them running with the old value",
    keep: "`secrets.watch: labelled`",
    applies: ({ config, manifests }) =>
      manifests.some(
        ({ id, body }) =>
          ROLLING_KINDS.has(kindKey(id)) &&
          restartAnnotationOf(body) !== "off" &&
          findConfigSources(body, ["spec", "template"], config.secrets).some((source) =>
            isFollowedByDefault(source, config.secrets),
          ),
      ),
  },
  {
    code: "AutoscaledReplicasKept",
    what: "An autoscaler's replicas stay, although Git sets them",
    before: "Both tools reset them whenever they apply the workload",
    instead: "remove the autoscaler, if Git should decide",
    applies: ({ manifests }) => {
      const scaled = new Set(
        manifests.map(({ body }) => valueAt(body, "spec", "scaleTargetRef", "name")),
      );
      return manifests.some(
        ({ id, body }) => scaled.has(id.name) && valueAt(body, "spec", "replicas") !== undefined,
      );
    },
  },
  {
    code: "KeelReverted",
    what: "Images that Keel sets are reverted, so the two fight",
    before: "Without self-healing, or with the image ignored, they stay",
    keep: `\`${KEEL.rule}\``,
    applies: ({ config, manifests, plan }) =>
      manifests.some(({ body }) => usesKeel(body, config)) ||
      plan.drift.some(({ manager, action }) => manager === KEEL.manager && action !== "ignored"),
  },
  {
    code: "ImageUpdaterStops",
    what: "Argo CD Image Updater stops",
    before: "It updates the Application's images",
    instead: "use Renovate, or Flux's image controllers",
    applies: (application) => usesAddon(application, ARGO_CD_ADDONS[1].prefix),
  },
  {
    code: "NotificationsStop",
    what: "The old tool's alerts, subscriptions and receivers stop",
    before: "It sends notifications, and receives Git webhooks",
    instead: "set `notifications` and `agent.hooks`",
    applies: (application) =>
      hasWarning(application, "Notifications") || usesAddon(application, ARGO_CD_ADDONS[0].prefix),
  },
  {
    code: "EditsOutlastCommits",
    what: "Without self-healing, an edit can outlast commits to other objects",
    before: "The next sync or upgrade reverts it, and runs the hooks",
    instead: "annotate the live object with `lockstep.dev/revert=all`",
    applies: ({ config, manifests }) => config.apply.selfHeal === false && manifests.length > 0,
  },
  {
    code: "IgnoredFieldsStay",
    what: "A field in `ignoreDifferences` is applied only when Git changes it",
    before: "Argo CD resets it at every sync, without `RespectIgnoreDifferences`",
    instead: "remove the entry, so that edits are reverted",
    applies: ({ kind, config }) =>
      kind === "Application" && config.ignore.some(({ driftOnly }) => driftOnly),
  },
  {
    code: "IgnoredObjectsCreated",
    what: "A missing object with `reconcile: disabled` or `ssa: Ignore` is created",
    before: "Flux never applies it",
    keep: '`lockstep.dev/mode: "off"` as its annotation in Git',
    applies: ({ kind, manifests }) =>
      kind === "Kustomization" &&
      manifests.some(
        ({ body }) =>
          findProtections(body).some(({ effect }) => effect === "hands-off") &&
          modeInManifest(body) !== "off",
      ),
  },
  {
    code: "LargePrunesConfirmed",
    what: "Removing many objects or applications at once needs a confirmation",
    before: "Both tools delete them",
    keep: "`prune.limit: { percent: 100 }`",
    applies: ({ config }) => deletes(config) && config.prune.percentMax < 100,
  },
  {
    code: "ProtectedKindsKept",
    what: "Namespaces, CRDs, volumes and claims that leave Git are kept",
    before: "Both tools delete them, except that Argo CD keeps CRDs",
    keep: "`prune.allowKinds: [<kind>]`",
    applies: ({ config, manifests }) =>
      deletes(config) &&
      manifests.some(
        ({ id, isImplicit, rendering }) =>
          isProtectedKind(id) &&
          (isImplicit ?? rendering?.isChartCrd) !== true &&
          !config.prune.kinds.includes(kindKey(id)),
      ),
  },
  {
    code: "DataRemovalConfirmed",
    what: "Removing an application that holds data needs a confirmation",
    before: "Both tools uninstall it",
    instead: "add the trailer `Lockstep-Confirm-Prune: <stack>` to that commit",
    applies: ({ config, manifests }) =>
      config.parent?.tool?.prunesOnRemoval === true &&
      manifests.some(
        ({ body, id }) => holdsData(body, config.apply) && !ENCLOSING_KINDS.has(kindKey(id)),
      ),
  },
  {
    code: "PrunesWait",
    what: "A prune waits for pods, and stops at data, the last workload, or an empty folder or set",
    before:
      "Both tools delete at once, although Argo CD needs `allowEmpty` to empty an Application",
    instead:
      "remove the workload that uses it, confirm the prune, or remove the whole application or set",
    applies: ({ config }) => deletes(config),
  },
  {
    code: "OldOrphansPruned",
    what: "An object that leaves Git while pruning is off is deleted by a later prune or removal",
    before: "A Kustomization forgets it, and never deletes it",
    instead: "annotate it with `kustomize.toolkit.fluxcd.io/prune: disabled`",
    applies: ({ kind, config }) => kind === "Kustomization" && !config.prune.isEnabled,
  },
  {
    code: "ForceLimited",
    what: "`force` recreates only for an immutable field, and never what holds data",
    before: "Both tools recreate that too; with `Replace=true`, Argo CD recreates at every sync",
    instead: "delete the object with kubectl",
    applies: ({ config, manifests }) =>
      manifests.some(({ body }) => config.apply.force || hasForceMark(body, profileOf(config))),
  },
  {
    code: "RollbackHooksSkipped",
    what: "`pre-rollback` and `post-rollback` hooks never run",
    before: "Flux runs them when it rolls back",
    instead: "run the Job by hand after a rollback",
    applies: (application) =>
      application.kind === "HelmRelease" && hasWarning(application, "RollbackHook"),
  },
  {
    code: "OldHooksPruned",
    what: "What a hook left behind is pruned with the hook or its application",
    before: "Flux leaves it; Argo CD leaves it until the Application is deleted",
    instead: "save what you need, such as a Job's log, before you remove it",
    applies: ({ kind, config, manifests }) =>
      kind !== "Kustomization" &&
      deletes(config) &&
      manifests.some(({ hook }) => hook !== undefined),
  },
  {
    code: "HooksDeletedSooner",
    what: "A hook with `HookSucceeded` is deleted, even if the sync then waits or fails",
    before: "Argo CD deletes it only when the whole sync has succeeded",
    instead: "use `BeforeHookCreation` to keep the Job and its log",
    applies: ({ kind, manifests }) =>
      kind === "Application" &&
      manifests.some(({ body }) =>
        annotationOf(body, "argocd.argoproj.io/hook-delete-policy")?.includes("HookSucceeded"),
      ),
  },
  {
    code: "JobLabelsOmitted",
    what: "A Job without labels does not get those of its pods, unless it is a hook",
    before: "Kubernetes copies them, such as `job-name`, because Argo CD adds no label",
    instead: "write the labels that you select it by in Git",
    applies: ({ kind, manifests }) =>
      kind === "Application" &&
      manifests.some(
        ({ id, body, hook }) =>
          kindKey(id) === "Job.batch" && !hook && !valueAt(body, "metadata", "labels"),
      ),
  },
  {
    code: "UpgradeNotRetried",
    what: "An upgrade that was rolled back is not tried again",
    before: "Flux tries it `upgrade.remediation.retries` more times",
    instead: "commit a fix, or run `lockstep resume <stack>`",
    applies: ({ config }) => config.parent?.isRemediated === true,
  },
  {
    code: "HooksNeedChange",
    what: "A sync that changes nothing from Git runs no hook, and a changed hook runs at once",
    before: "Argo CD runs them at every full sync, but starts none for a changed hook",
    instead: "commit a change to the hook",
    applies: ({ kind, manifests }) =>
      kind === "Application" && manifests.some(({ hook }) => hook?.isTask),
  },
  {
    code: "DependentsWait",
    what: "A change waits until those of its `dependsOn` or earlier sync wave have rolled out",
    before:
      "It waits only with Flux's `wait` or `healthChecks`, or a health check for Applications",
    instead: "remove the `dependsOn` entry or the sync wave",
    applies: ({ kind, dependencies }) =>
      dependencies.some(({ parent }) => kind === "Application" || parent?.tool?.skipsHealth),
  },
  {
    code: "OrderInferred",
    what: "A release updates a workload only after those whose Service it names",
    before: "Both tools update them at once",
    keep: "`gates.inferOrder: false`",
    applies: ({ plan }) =>
      plan.objects.some(({ calls }) => calls?.some(({ together }) => !together)),
  },
  {
    code: "UnsetVariablesFail",
    what: "A variable that is not set is an error",
    before: "It is empty before kustomize-controller 1.9",
    keep: "`children.allowUnsetVariables: true`",
    applies: ({ config }) =>
      config.substitute !== undefined && config.children?.allowUnsetVariables !== true,
  },
  {
    code: "FieldsIgnored",
    what: "Some fields of the old tool's objects are ignored",
    before: "It follows them",
    instead: "see which with `lockstep validate`",
    applies: ({ object }) => object?.findings.some(({ status }) => status !== "unknown") === true,
  },
  {
    code: "NewSourcesHeld",
    what: "An application with a new repository, ref, chart host or service account is held",
    before: "The old tool deploys it, within its own limits",
    instead: "add it to `children.allow` or `source.allowHosts` first",
    applies: ({ config }) => config.parent === undefined,
  },
  {
    code: "LiveObjectsUnread",
    what: "Commands and edits for the old tool's live objects have no effect",
    before: "`flux suspend`, `argocd app set` and the like take effect",
    instead: "commit the change, or use `lockstep suspend` and `lockstep hotfix`",
    applies: () => true,
  },
];

/** The differences that concern at least one of the planned stacks. */
export function findDifferences(
  { config: { stacks }, children }: LoadedConfig,
  plans: readonly StackStatus[],
  contents: StackContents,
): readonly SwitchDifference[] {
  const configs = new Map(stacks.map((each) => [each.name, each]));
  const applications = plans.flatMap((plan): Application | [] => {
    const { config, manifests = [] } = contents.get(plan.name) ?? {};
    if (config === undefined) return [];
    const { declarations = [] } = children?.get(config.parent?.name ?? "") ?? {};
    const { name: kind } = profileOf(config);
    const rootKind = config.children?.from.includes("argocd") ? "Application" : "Kustomization";
    return {
      config,
      plan,
      object: declarations.find(({ name }) => name === plan.name)?.object,
      kind: kind === "Lockstep" ? rootKind : kind,
      manifests,
      dependencies: (config.dependsOn ?? []).flatMap((name) => configs.get(name) ?? []),
    };
  });
  return DIFFERENCES.flatMap(({ applies, ...row }) => {
    const names = applications.filter(applies).map(({ plan }) => plan.name);
    return names.length === 0 ? [] : { ...row, stacks: names };
  });
}

function deletes({ apply, parent, prune }: StackConfig): boolean {
  return prune.isEnabled || apply.manual === true || parent?.tool?.prunesOnRemoval === true;
}

function hasMark({ body }: Manifest, keySuffix: string, markValue = "disabled"): boolean {
  return findProtections(body).some(
    ({ key, value }) => key.endsWith(keySuffix) && value === markValue,
  );
}

function hasWarning({ plan }: Application, code: Warning["code"]): boolean {
  return plan.lints.some((each) => each.code === code);
}

function usesAddon({ object, manifests }: Application, prefix: string): boolean {
  const annotations = Object.keys(objectAt(object?.body, "metadata", "annotations") ?? {});
  return [...annotations, ...manifests.map(({ id }) => id.group)].some((each) =>
    each.startsWith(prefix),
  );
}
