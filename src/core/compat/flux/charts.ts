import type { StackConfig } from "../../config/agent-config.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import type { Parsed } from "../../model/base/problem.ts";
import type { JsonObject } from "../../model/object/json.ts";
import type { FluxDeployable } from "./deployable.ts";
import { refuse, trueIfAny } from "./keys.ts";
import {
  clampPath,
  findSource,
  locateFolder,
  ociRefOf,
  refuseKind,
  type Source,
  type SourceRequest,
  secretRefsOf,
} from "./sources.ts";
import type { HelmChartSpec, HelmReleaseSpec } from "./specs.ts";
import { verifyKeysOf } from "./verification.ts";

/** The keys of a stack that say where its chart is. */
interface Chart {
  readonly source?: JsonObject;
  readonly helm: JsonObject;
  readonly isSuspended: boolean;
}

export function locateChart({
  object,
  spec,
  context,
}: FluxDeployable<HelmReleaseSpec>): Parsed<Chart> {
  const { chart, chartRef } = spec;
  if (chart === undefined && chartRef !== undefined) {
    const request = { referrer: object, reference: chartRef, context };
    return chartRef.kind === "OCIRepository"
      ? locateArtifact(request)
      : refuseKind(request, "an OCIRepository, or spec.chart");
  }
  if (chart === undefined || chartRef !== undefined) {
    return refuse(object, "does not name one chart", "either spec.chart or spec.chartRef");
  }
  if (chart.kind === "OCIRepository") {
    // Flux creates that source in the release's namespace, so the release can stand for it.
    return { ok: true, value: chartOfArtifact({ object, spec: chart.spec }, context.parent) };
  }
  const template = chart.spec;
  const reference = template.sourceRef;
  const request = { referrer: object, reference, context };
  const verify = verifyKeysOf(template.verify, object, context.parent);
  if (reference.kind === "HelmRepository") return locateInHelmRepository(request, template, verify);
  if (verify !== undefined) {
    return refuse(object, "verifies a chart that is not in a registry", "an OCI HelmRepository");
  }
  return reference.kind === "GitRepository"
    ? locateInGit(request, template)
    : refuseKind(request, "a HelmRepository or GitRepository");
}

function locateArtifact(request: SourceRequest): Parsed<Chart> {
  const found = findSource(request);
  if (!found.ok) return found;
  return { ok: true, value: chartOfArtifact(found.value, request.context.parent) };
}

function chartOfArtifact(source: Source, parent: StackConfig): Chart {
  const { object, spec } = source;
  const { digest, semver, tag } = ociRefOf(spec);
  const chart = withoutUnset({
    ...addressOf(source, spec.url),
    // Without an operator, a range such as `1.2` would be read as a tag.
    version: semver?.replace(/^(?=v?\d+(?:\.\d+)?$)/, "=") ?? tag ?? spec.ref.tag,
    digest,
    followTag: trueIfAny(digest === undefined),
    verify: verifyKeysOf(spec.verify, object, parent),
  });
  return { helm: { chart, versionSuffix: "digest" }, isSuspended: spec.suspend === true };
}

function locateInHelmRepository(
  request: SourceRequest,
  template: HelmChartSpec,
  verify: JsonObject | undefined,
): Parsed<Chart> {
  const found = findSource(request);
  if (!found.ok) return found;
  const { url, suspend, type } = found.value.spec;
  const chart = {
    ...addressOf(found.value, `${url.replace(/\/$/, "")}/${template.chart}`),
    version: template.version,
    ...(verify && { verify }),
  };
  const helm = { chart, ...valuesFilesOf(template, "chart:") };
  // Flux does not reconcile a HelmRepository of type `oci`, so `suspend` has no effect on it.
  return { ok: true, value: { helm, isSuspended: suspend === true && type !== "oci" } };
}

/** The keys that say where to pull a chart. `url` is the repository's URL plus the chart's name. */
function addressOf(source: Source, url: string): JsonObject {
  const [, repository, name] = /^(.*)\/([^/]+)\/?$/.exec(url) ?? [];
  const insecure = trueIfAny(source.spec.insecure);
  return withoutUnset({ repository, name, insecure, ...secretRefsOf(source) });
}

function locateInGit(request: SourceRequest, template: HelmChartSpec): Parsed<Chart> {
  if (template.chart.endsWith(".tgz")) {
    return refuse(request.referrer, "names a packaged chart in Git", "the folder of a chart");
  }
  // Point `source.path` at `Chart.yaml`, because the folder alone could be read as manifests or a
  // kustomization.
  const folder = locateFolder(request, `${template.chart}/Chart.yaml`);
  if (!folder.ok) return folder;
  const helm = {
    ...valuesFilesOf(template, "/"),
    ...(template.reconcileStrategy === "Revision" && { versionSuffix: "commit" }),
  };
  return { ok: true, value: { ...folder.value, helm } };
}

/**
 * Converts `valuesFiles`. In Flux they are relative to the source's root, and replace the
 * chart's `values.yaml`. `prefix` selects that root: `chart:` for a published chart, `/` for Git.
 */
function valuesFilesOf(template: HelmChartSpec, prefix: string): JsonObject {
  const files = [template.valuesFile ?? [], template.valuesFiles].flat();
  if (files.length === 0) return {};
  return withoutUnset({
    valuesFiles: files.map((file) => prefix + clampPath(file)),
    replacesDefaultValues: true,
    versionCounter: true,
    ignoreMissingValuesFiles: trueIfAny(template.ignoreMissingValuesFiles),
  });
}
