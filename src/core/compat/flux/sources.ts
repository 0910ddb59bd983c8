import { PROFILES } from "../../catalogue/profiles/profiles.ts";
import { toolChildDefaultsOf } from "../../config/agent-config.ts";
import { entryOf } from "../../config/values/entries.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import { isWithin, normalizeFolder } from "../../manifests/files/source-tree.ts";
import { splitDigest } from "../../manifests/render/published-chart.ts";
import type { Parsed } from "../../model/base/problem.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { describeToolObject, type MappingContext, type ToolObject } from "../tool.ts";
import { findGitOrigin } from "./artifact-generator.ts";
import { isTopLevelSource } from "./configured-sources.ts";
import { refuse } from "./keys.ts";
import { FLUX_SYSTEM, GROUPS } from "./names.ts";
import { readSpec, SOURCE_SPEC, type SourceSpec, type TypedReference } from "./specs.ts";
import { verifyKeysOf } from "./verification.ts";

/** A reference from one object to its source. */
export interface SourceRequest {
  /** The object that holds the reference. */
  readonly referrer: ToolObject;
  readonly reference: TypedReference;
  readonly context: SourceContext;
}

type SourceContext = Pick<MappingContext, "find" | "parent" | "toSourceSettings">;

export interface Source {
  readonly object: ToolObject;
  readonly spec: SourceSpec;
}

/** A folder of a Git repository or an OCI artifact. */
interface Folder {
  /** The keys of `source`. */
  readonly source: JsonObject;
  /**
   * Whether the source has `spec.suspend`. Flux then fetches nothing new, so Git may be ahead of the
   * cluster.
   */
  readonly isSuspended: boolean;
}

export function findSource(request: SourceRequest): Parsed<Source> {
  const object = request.context.find(idOfSource(request));
  if (object === undefined) return missingSourceError(request);
  const spec = readSpec(object, SOURCE_SPEC);
  return spec.ok ? { ok: true, value: { object, spec: spec.value } } : spec;
}

export function refuseKind(
  { referrer, reference }: SourceRequest,
  expected: string,
): Parsed<never> {
  return refuse(
    referrer,
    `has a source of the kind ${reference.kind}, which is not supported`,
    expected,
  );
}

/**
 * A path in a source. As in Flux, `..` stops at its top.
 * Source: `SecureJoin` in internal/controller/kustomization_controller.go of github.com/fluxcd/kustomize-controller.
 */
export function clampPath(rawPath: string): string {
  const segments: string[] = [];
  for (const segment of normalizeFolder(rawPath).split("/")) {
    if (segment === "..") segments.pop();
    else segments.push(segment);
  }
  return normalizeFolder(segments.join("/"));
}

export function locateFolder(request: SourceRequest, rawPath: string): Parsed<Folder> {
  const path = clampPath(rawPath);
  const { kind } = request.reference;
  if (kind === "GitRepository" || kind === "OCIRepository") return locateInSource(request, path);
  if (kind !== "ExternalArtifact") return refuseKind(request, "a GitRepository or OCIRepository");
  const { context } = request;
  const generator = context.find(idOfSource(request));
  if (generator === undefined) {
    const expected = "an ArtifactGenerator for it among the manifests of a stack";
    return missingSourceError(request, expected);
  }
  const origin = findGitOrigin(generator, idOfSource(request), path);
  if (!origin.ok) return origin;
  const { reference } = origin.value;
  return locateInSource({ referrer: generator, reference, context }, origin.value.path);
}

/**
 * The Flux Operator and Terraform create the source `flux-system` outside Git. It is assumed to have the
 * files of the top-level stack. `children.sources` can say the same of another.
 */
function isImplicitSource(request: SourceRequest): boolean {
  const id = idOfSource(request);
  const found = request.context.find(id);
  return found ? isTopLevelSource(found) : id.name === FLUX_SYSTEM && id.namespace === FLUX_SYSTEM;
}

function locateInSource(request: SourceRequest, path: string): Parsed<Folder> {
  const { context, reference } = request;
  if (isImplicitSource(request)) {
    const source = { ...context.toSourceSettings({}), path, conventions: "flux" };
    return { ok: true, value: { source, isSuspended: false } };
  }
  const found = findSource(request);
  if (!found.ok) return found;
  const locate = reference.kind === "GitRepository" ? locateInGit : locateInArtifact;
  return locate(found.value, path, context);
}

function locateInGit(found: Source, path: string, context: SourceContext): Parsed<Folder> {
  const { object, spec } = found;
  const ref = gitRefOf(spec);
  if (ref === undefined) {
    return refuse(object, "follows an unsupported spec.ref.name", "refs/heads/… or refs/tags/…");
  }
  const { sparseCheckout: folders } = spec;
  if (folders.length > 0 && !folders.some((each) => isWithin(path, normalizeFolder(each)))) {
    return refuse(object, `does not check out all of ${path}`, "it in spec.sparseCheckout");
  }
  const repositoryKeys = context.toSourceSettings({ url: spec.url, ...ref });
  // A child that reads the repository of its parent (no `url`) or of the top-level stack inherits
  // the configured credentials, so it does not need Flux's Secrets.
  const inheritsCredentials = [undefined, toolChildDefaultsOf(context.parent).source.url].includes(
    textAt(repositoryKeys, "url"),
  );
  const source = withoutUnset({
    ...repositoryKeys,
    path,
    conventions: "flux",
    ignore: spec.ignore,
    submodules: submodulesOf(spec, context),
    ...(!inheritsCredentials && secretRefsOf(found)),
  });
  return { ok: true, value: { source, isSuspended: spec.suspend === true } };
}

/** A source without `recurseSubmodules` does not inherit the top-level stack's setting. */
function submodulesOf(spec: SourceSpec, { parent }: SourceContext): boolean | undefined {
  if (spec.recurseSubmodules === true) return true;
  return toolChildDefaultsOf(parent).source.submodules === true ? false : undefined;
}

/** The ref that Flux follows. Source: `clone` in git/gogit/client.go of github.com/fluxcd/pkg. */
function gitRefOf({ ref }: SourceSpec): JsonObject | undefined {
  const { commit, name, tag, semver, branch = PROFILES.Kustomization.defaultRef } = ref;
  if (commit !== undefined) return { commit };
  if (name !== undefined) {
    const [, type, short] = /^refs\/(heads|tags)\/(.+)$/.exec(name) ?? [];
    return short === undefined ? undefined : { [type === "tags" ? "tag" : "branch"]: short };
  }
  if (tag !== undefined) return { tag };
  return semver === undefined ? { branch } : { semver };
}

function locateInArtifact(found: Source, path: string, context: SourceContext): Parsed<Folder> {
  const { object, spec } = found;
  const artifact = withoutUnset({
    url: spec.url,
    ...ociRefOf(spec),
    mediaType: spec.layerSelector.mediaType,
    insecure: spec.insecure,
    ...secretRefsOf(found),
    verify: verifyKeysOf(spec.verify, object, context.parent),
  });
  const source = withoutUnset({ artifact, path, conventions: "flux", ignore: spec.ignore });
  return { ok: true, value: { source, isSuspended: spec.suspend === true } };
}

/** The ref that Flux pulls. Source: `getArtifactRef` in github.com/fluxcd/source-controller. */
export function ociRefOf({ ref }: SourceSpec): SourceSpec["ref"] {
  const { digest, semver, tag = "latest" } = ref;
  if (digest !== undefined) return { digest };
  if (semver !== undefined) return { semver };
  // Renovate pins a tag as `tag@sha256:…`. The digest then takes precedence over the tag.
  const pinned = splitDigest(tag);
  return pinned.digest === undefined ? { tag } : { digest: pinned.digest };
}

/** The Secrets of a source, which are in its own namespace. */
export function secretRefsOf({ object, spec }: Source): JsonObject {
  const { namespace } = object.id;
  return withoutUnset({
    secretRef: spec.secretRef && { ...spec.secretRef, namespace },
    certSecretRef: spec.certSecretRef && { ...spec.certSecretRef, namespace },
  });
}

function idOfSource({ referrer, reference }: Omit<SourceRequest, "context">): ObjectId {
  const { kind, name, namespace = referrer.id.namespace } = reference;
  return { group: GROUPS.source, kind, namespace, name };
}

function missingSourceError(request: SourceRequest, expected?: string): Parsed<never> {
  const id = idOfSource(request);
  return refuse(
    request.referrer,
    `refers to ${describeToolObject(id)}, which no stack declares`,
    expected ??
      `that object among the manifests of a stack, or ${entryOf(id)} in children.sources, in the agent's configuration`,
  );
}
