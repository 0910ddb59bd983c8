// Source: api/v2/helmrelease_types.go and internal/action in github.com/fluxcd/helm-controller.

import { HELM_HISTORY_MAX } from "../../config/schema/render.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { secondsOf } from "../durations.ts";
import { type Mapping, type MappingContext, removalPolicyOf, type ToolObject } from "../tool.ts";
import { locateChart } from "./charts.ts";
import {
  commonKeysOf,
  type FluxDeployable,
  findReasonToKeepObjects,
  findSuspendingSetting,
  ignoreKeysOf,
  overlayKeysOf,
  toProgressDeadline,
} from "./deployable.ts";
import { trueIfAny } from "./keys.ts";
import { shortenReleaseName } from "./names.ts";
import { HELM_RELEASE_SPEC, type HelmReleaseSpec, readSpec } from "./specs.ts";

/** The largest value that `onFailure.after` accepts. */
const AFTER_SECONDS_MAX = 24 * 3600;

/** `Create` is the default of Flux's profile. */
const CRD_POLICIES = { Skip: "skip", Create: undefined, CreateReplace: "replace" } as const;

export function mapHelmRelease(object: ToolObject, context: MappingContext): Mapping {
  const parsedSpec = readSpec(object, HELM_RELEASE_SPEC);
  if (!parsedSpec.ok) return { type: "invalid", problems: parsedSpec.problems };
  const spec = parsedSpec.value;
  const release = { object, spec, context };
  const chart = locateChart(release);
  if (!chart.ok) return { type: "invalid", problems: chart.problems };
  const { targetNamespace, install, upgrade, driftDetection, timeout = "5m" } = spec;
  const timeoutSeconds = Math.max(
    ...[install, upgrade].map((each) => secondsOf(each.timeout ?? timeout)),
  );
  const rollbackAfterSeconds = Math.min(secondsOf(upgrade.timeout ?? timeout), AFTER_SECONDS_MAX);
  const keys = withoutUnset({
    source: chart.value.source,
    namespace: targetNamespace ?? object.id.namespace,
    createNamespace: targetNamespace === undefined ? undefined : trueIfAny(install.createNamespace),
    helm: { ...chart.value.helm, ...helmKeysOf(release), ...hookKeysOf(spec), ...testKeysOf(spec) },
    ...commonKeysOf(release, chart.value.isSuspended),
    apply: (driftDetection.mode ?? "enabled") === "enabled" ? undefined : { selfHeal: false },
    gates: { progressDeadline: toProgressDeadline(timeoutSeconds) },
    // Flux treats an upgrade as failed only after its timeout, so roll back no earlier.
    onFailure: rollsBack(spec)
      ? { rollback: true, after: toProgressDeadline(rollbackAfterSeconds) }
      : undefined,
    ignore: ignoreKeysOf(driftDetection.ignore).map((rule) => ({ ...rule, driftOnly: true })),
  });
  const keepsObjectsOnUninstall = spec.uninstall.deletionPropagation === "orphan";
  return {
    type: "stack",
    spec: keys,
    ...removalPolicyOf(
      keepsObjectsOnUninstall
        ? "has spec.uninstall.deletionPropagation: orphan"
        : findReasonToKeepObjects(release),
    ),
    suspendedBy: findSuspendingSetting(release, chart.value.isSuspended),
  };
}

/**
 * Whether helm-controller would leave a stalled upgrade rolled back. It rolls back before each retry,
 * and after the last one only with `remediateLastFailure`. Negative `retries` are unlimited. With
 * `disableWait`, only a test can show it a stall.
 *
 * Source: `UpgradeRemediation`, and `actionForState` in internal/reconcile/atomic_release.go.
 */
function rollsBack(spec: HelmReleaseSpec): boolean {
  const { remediation, strategy, disableWait } = spec.upgrade;
  const isTested = spec.test.enable === true && !ignoresTestFailures(spec, "upgrade");
  const {
    retries,
    remediateLastFailure = retries > 0,
    strategy: remediationStrategy = "rollback",
  } = remediation;
  if (strategy.name === "RetryOnFailure" || (disableWait === true && !isTested)) return false;
  return remediationStrategy === "rollback" && (retries < 0 || remediateLastFailure);
}

/** Source: `MustIgnoreTestFailures`. */
function ignoresTestFailures(spec: HelmReleaseSpec, operation: "install" | "upgrade"): boolean {
  return spec[operation].remediation.ignoreTestFailures ?? spec.test.ignoreFailures ?? false;
}

/** Source: `GetRetry` and `RetriesExhausted` of `Install`. */
function hookKeysOf({ install, upgrade, uninstall }: HelmReleaseSpec): JsonObject {
  const disableHooks = Object.entries({ install, upgrade, delete: uninstall }).flatMap(
    ([operation, options]) => (options.disableHooks === true ? operation : []),
  );
  return withoutUnset({
    disableHooks: disableHooks.length === 0 ? undefined : disableHooks,
    installRetries: install.strategy.name === "RetryOnFailure" ? -1 : install.remediation.retries,
  });
}

/** Source: `newTest` in internal/action/test.go. */
function testKeysOf(spec: HelmReleaseSpec): JsonObject {
  const { enable, filters, timeout = spec.timeout ?? "5m" } = spec.test;
  if (enable !== true) return {};
  const testOptions = {
    timeout: toProgressDeadline(secondsOf(timeout)),
    include: filters.flatMap(({ exclude, name }) => (exclude === true ? [] : name)),
    exclude: filters.flatMap(({ exclude, name }) => (exclude === true ? name : [])),
    ignoreFailures: (["install", "upgrade"] as const).filter((each) =>
      ignoresTestFailures(spec, each),
    ),
  };
  return { test: true, testOptions };
}

function helmKeysOf({ object: { id }, spec }: FluxDeployable<HelmReleaseSpec>): JsonObject {
  const { install, upgrade, maxHistory } = spec;
  const defaultName = [spec.targetNamespace ?? [], id.name].flat().join("-");
  const { storageNamespace = id.namespace, targetNamespace = id.namespace } = spec;
  return withoutUnset({
    releaseName: shortenReleaseName(spec.releaseName ?? defaultName),
    storageNamespace: storageNamespace === targetNamespace ? undefined : storageNamespace,
    // To Helm, 0 and below mean no limit.
    maxHistory:
      maxHistory === undefined
        ? undefined
        : Math.min(maxHistory > 0 ? maxHistory : Infinity, HELM_HISTORY_MAX),
    values: spec.values,
    valuesFrom: spec.valuesFrom.map((each) => ({ ...each, namespace: id.namespace })),
    postRenderers: spec.postRenderers.flatMap(({ kustomize }) =>
      kustomize === undefined ? [] : overlayKeysOf(kustomize),
    ),
    postRenderStrategy: spec.postRenderStrategy,
    crds: crdPoliciesOf(spec),
    wait: trueIfAny(install.disableWait, upgrade.disableWait) === true ? false : undefined,
    skipHooks: trueIfAny(install.disableHooks === true && upgrade.disableHooks),
    skipSchemaValidation: trueIfAny(
      install.disableSchemaValidation,
      upgrade.disableSchemaValidation,
    ),
  });
}

function crdPoliciesOf({ install, upgrade }: HelmReleaseSpec): JsonObject {
  return withoutUnset({
    install: CRD_POLICIES[install.crds],
    upgrade: CRD_POLICIES[upgrade.crds],
    skipOtherKinds: true,
  });
}
