import { dequal } from "dequal";
import { splitAddress } from "../../config/values/git.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import { normalizeFolder } from "../../manifests/files/source-tree.ts";
import { STORE_REFERENCES_FIELD } from "../../manifests/inputs/values/store-references.ts";
import { GIT_PREFIX } from "../../manifests/render/published-chart.ts";
import { withoutTrailing } from "../../model/base/text.ts";
import { type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import type { MappingContext, ToolObject } from "../tool.ts";
import type { Diagnostics } from "./diagnostics.ts";
import { createExpander } from "./environment.ts";
import { mapHelm } from "./helm.ts";
import { mapKustomize } from "./kustomize.ts";
import type { AddCredentials } from "./repository-access.ts";
import {
  findSourceByRef,
  isOci,
  isPublishedChart,
  referencedSourcesOf,
  type StackSources,
  sourcesOf,
  urlAndRevisionOf,
} from "./sources.ts";
import { flagAt, isUnsetOrEmpty, nonEmptyAt } from "./values.ts";

interface Context extends Pick<MappingContext, "memos" | "toSourceSettings"> {
  readonly application: ToolObject;
  /** The name, after the namespace and `_` if that is not Argo CD's own. */
  readonly instanceName: string;
  readonly addCredentials: AddCredentials;
  readonly diagnostics: Diagnostics;
}

/** Converts the sources of one stack to its `source`, `helm` and `kustomize`. */
export function mapSources(stackSources: StackSources, context: Context): JsonObject {
  const { application, diagnostics, memos } = context;
  const { source } = stackSources;
  const sources = sourcesOf(application.body);
  const areValuesElsewhere = hasValuesElsewhere(source, context);
  const isChartFetchedSeparately = areValuesElsewhere || isPublishedChart(source);
  checkSource(source, context);
  const expand = createExpander(environmentOf(context, source), diagnostics);
  function locateFile(path: string): string {
    if (findSourceByRef(path, sources) !== undefined) return path.slice(path.indexOf("/"));
    if (/^\$(?!\{?ARGOCD_)[^/]+\//.test(path)) {
      diagnostics.fail(`reads ${path}, but no source has this ref`, "a source with the ref");
    }
    // An absolute path starts at the root of the chart's repository, not at the chart.
    if (areValuesElsewhere && path.startsWith("/")) {
      diagnostics.fail(`reads ${path} from the repository of its chart`, "a path inside the chart");
    }
    return isChartFetchedSeparately ? `chart:${path.replace(/^\/+/, "")}` : path;
  }
  const helm = mapHelm(source["helm"], { expand, diagnostics, locateFile, memos });
  return withoutUnset({
    source: {
      ...stackSourceOf(source, isChartFetchedSeparately ? stackSources.folder : source, context),
      conventions: "argocd",
    },
    helm: {
      releaseName: application.id.name,
      templateOnly: true,
      ...helm,
      ...(diagnostics.accepts(STORE_REFERENCES_FIELD) && { allowStoreReferences: true }),
      // These are for the charts of a kustomization.
      ...withoutUnset({
        kubeVersion: nonEmptyAt(source, "kustomize", "kubeVersion"),
        apiVersions: listAt(source, "kustomize", "apiVersions"),
      }),
      ...(isChartFetchedSeparately && {
        chart: context.addCredentials(chartOf(source), urlOf(source)),
      }),
    },
    kustomize: mapKustomize(source["kustomize"], expand, diagnostics),
  });
}

function checkSource(source: JsonObject, { application: { body }, diagnostics }: Context): void {
  if (nonEmptyAt(source, "repoURL") === undefined) {
    diagnostics.fail("has no source to render", "a repoURL, with a path or a chart");
  }
  const types = ["helm", "kustomize", "directory"].filter((key) => !isUnsetOrEmpty(source[key]));
  if (types.length > 1) diagnostics.fail(`has a source with ${types.join(" and ")}`, "one of them");
  const namespace = nonEmptyAt(source, "helm", "namespace");
  if (namespace !== undefined && namespace !== textAt(body, "spec", "destination", "namespace")) {
    diagnostics.refuse("spec.source.helm.namespace", namespace);
  }
}

/**
 * Argo CD's build environment. `ARGOCD_APP_REVISION…` is left out, because a stack's settings must not
 * change with each commit.
 */
function environmentOf(
  { application: { body }, instanceName }: Context,
  source: JsonObject,
): Record<string, string> {
  return {
    ARGOCD_APP_NAME: instanceName,
    ARGOCD_APP_NAMESPACE: textAt(body, "spec", "destination", "namespace") ?? "",
    ARGOCD_APP_PROJECT_NAME: nonEmptyAt(body, "spec", "project") ?? "default",
    ARGOCD_APP_SOURCE_REPO_URL: textAt(source, "repoURL") ?? "",
    ARGOCD_APP_SOURCE_PATH: textAt(source, "path") ?? "",
    ARGOCD_APP_SOURCE_TARGET_REVISION: textAt(source, "targetRevision") ?? "",
  };
}

/**
 * Whether a chart in Git reads `$values` from another repository or revision. If so, the stack's `source`
 * points at the values, and `helm.chart` at the chart.
 */
function hasValuesElsewhere(
  source: JsonObject,
  { application, toSourceSettings }: Context,
): boolean {
  if (isPublishedChart(source) || isOci(source)) return false;
  const chartLocation = toSourceSettings(urlAndRevisionOf(source));
  const references = referencedSourcesOf(source, sourcesOf(application.body));
  return references.some(
    (each) => isOci(each) || !dequal(toSourceSettings(urlAndRevisionOf(each)), chartLocation),
  );
}

/**
 * The stack's `source` keys.
 *
 * @param folderSource The Application source whose folder the stack reads, if there is one.
 */
function stackSourceOf(
  source: JsonObject,
  folderSource: JsonObject | undefined,
  context: Context,
): JsonObject {
  const { application, toSourceSettings, addCredentials, diagnostics } = context;
  const [repository = {}, ...others] = [
    folderSource ?? [],
    referencedSourcesOf(source, sourcesOf(application.body)),
  ]
    .flat()
    .map((each) =>
      isOci(each)
        ? { artifact: addCredentials(artifactOf(each), urlOf(each)) }
        : addCredentials(toSourceSettings(urlAndRevisionOf(each)), urlOf(each)),
    );
  if (others.some((each) => !dequal(each, repository))) {
    diagnostics.fail(
      "has a chart whose values are in several Git repositories or revisions",
      "all its $values at one revision of one repository",
    );
  }
  if (folderSource === undefined) return repository;
  const directory = withoutUnset({
    recurse: flagAt(folderSource["directory"], "recurse"),
    include: nonEmptyAt(folderSource, "directory", "include"),
    exclude: excludeOf(folderSource, diagnostics),
    disableExtensionFilter: flagAt(folderSource["directory"], "disableExtensionFilter"),
    build: ["helm", "kustomize"].find((key) => !isUnsetOrEmpty(folderSource[key])),
    application: context.instanceName,
  });
  return { ...repository, path: normalizeFolder(textAt(folderSource, "path") ?? ""), directory };
}

/**
 * To Argo CD, several lines are one glob, in which a line break matches nothing. Nor does `//`, which a
 * stack's settings allow. The same in `include` stays an error, because it would prune every object.
 */
function excludeOf(source: JsonObject, diagnostics: Context["diagnostics"]): string | undefined {
  const glob = nonEmptyAt(source, "directory", "exclude");
  if (glob?.includes("\n") !== true) return glob;
  diagnostics.warn(
    "has a line break in directory.exclude, which matches no file; write {a.yaml,b.yaml} instead",
    "exclude-lines",
  );
  return glob.replaceAll("\n", "//");
}

function urlOf(source: JsonObject): string {
  return textAt(source, "repoURL") ?? "";
}

function chartOf(source: JsonObject): JsonObject {
  const url = withoutTrailing(splitAddress(urlOf(source)).url, "/");
  if (!isPublishedChart(source)) {
    const name = normalizeFolder(textAt(source, "path") ?? "");
    return { repository: GIT_PREFIX + url, name, version: urlAndRevisionOf(source).revision };
  }
  const revision = nonEmptyAt(source, "targetRevision") ?? "*";
  const version = revision.startsWith("sha256:")
    ? { version: "*", digest: revision }
    : { version: revision };
  // An `oci://` URL ends in the chart's name. A URL without a scheme names an OCI registry.
  if (isOci(source)) {
    const slash = url.lastIndexOf("/");
    const [repository, name] = [url.slice(0, slash), url.slice(slash + 1)];
    // Argo CD resolves the tag of such a source to its digest on every refresh.
    return { repository, name, ...version, followTag: true };
  }
  const path = (textAt(source, "chart") ?? "").split("/");
  const repository = [url.includes("://") ? url : `oci://${url}`, ...path.slice(0, -1)].join("/");
  return { repository, name: path.at(-1) ?? "", ...version };
}

/**
 * The `source.artifact` settings for an OCI source. `mediaType` skips other layers, such as an
 * attestation. A Helm chart has another type, and is read from its own layer.
 */
function artifactOf(source: JsonObject): JsonObject {
  const revision = nonEmptyAt(source, "targetRevision") ?? "latest";
  const tagKey = /^\w[\w.+-]*$/.test(revision) && !/\.x$/i.test(revision) ? "tag" : "semver";
  return {
    url: urlOf(source),
    [revision.startsWith("sha256:") ? "digest" : tagKey]: revision,
    mediaType: "application/vnd.oci.image.layer.v1.tar+gzip",
  };
}
