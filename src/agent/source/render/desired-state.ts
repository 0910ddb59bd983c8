import { isDeepStrictEqual } from "node:util";
import { type Digests, withDigest } from "../../../core/manifests/inputs/render-digest.ts";
import type { SecretValues } from "../../../core/manifests/inputs/secret-values.ts";
import type { Manifest, ParsedManifest, ScopeOf } from "../../../core/manifests/manifest.ts";
import {
  type AssembledManifests,
  type AssembleOptions,
  type Assembly,
  assembleManifests,
} from "../../../core/manifests/parsing/assembly.ts";
import { reassemble, reuseUnchanged } from "../../../core/manifests/parsing/reassembly.ts";
import { memoizeScan } from "../../../core/model/base/memoize.ts";
import { kindKey, type ObjectKey, parseKind } from "../../../core/model/object/object-id.ts";
import { findTargetKinds } from "../../../core/rollout/graph/edges.ts";
import { buildGraph } from "../../../core/rollout/graph/graph.ts";
import type { GraphInput } from "../../../core/rollout/graph/input.ts";
import type { Graph } from "../../../core/rollout/graph/model/edge.ts";
import { isGraphReusable } from "../../../core/rollout/graph/reuse.ts";
import type { TimeSlices } from "../../runtime/turns.ts";

export interface BuildOptions
  extends Omit<GraphInput, "manifests" | "scopeOf" | "isPartial">,
    Pick<AssembleOptions, "isChartLast"> {
  readonly defaultNamespace: string;
  /** Lockstep's own objects, such as the state ConfigMap, which Git must not define. */
  readonly ownObjects: ReadonlySet<ObjectKey>;
  /** Looks up whether the kinds of these objects are namespaced. */
  readonly findScopes: (
    parsedManifests: readonly ParsedManifest[],
    targetKinds: readonly string[],
  ) => Promise<ScopeOf>;
}

/** The objects of one file. An unchanged file gives the same array. */
type FileObjects = readonly ParsedManifest[];

interface AssemblyResult {
  readonly assembly: Assembly;
  readonly files: ReadonlySet<FileObjects>;
  /** One object of each kind, sorted by kind. */
  readonly samples: readonly ParsedManifest[];
  /** The kinds of the objects that the manifests depend on. */
  readonly targetKinds: readonly string[];
  readonly scopeOf: ScopeOf;
  /** Everything besides the files that the result depends on. */
  readonly settings: unknown;
}

interface BaseRevision extends AssemblyResult {
  readonly assembledManifests: AssembledManifests;
  readonly graph: Graph;
}

/**
 * Builds the manifests and graph of a revision incrementally from the last valid one. Unchanged
 * objects keep their identity.
 */
export class DesiredStateBuilder {
  #base: BaseRevision | undefined;
  /** What the stack built with its earlier settings, until it has a base. */
  #earlier: AssembledManifests | undefined;
  #digestCache = new WeakMap<
    Manifest,
    { readonly keyFingerprint: string; readonly manifest: Manifest }
  >();

  /** The manifests that depend on more than the commit, and so need a digest. */
  readonly findRendered = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(({ rendering }) => rendering !== undefined),
  );

  /** Takes over only what is compared by content, because the other builder had other settings. */
  continueFrom(earlier: DesiredStateBuilder): void {
    this.#earlier = earlier.#base?.assembledManifests;
    this.#digestCache = earlier.#digestCache;
  }

  async assemble(fileList: readonly FileObjects[], options: BuildOptions): Promise<AssemblyResult> {
    const base = this.#base;
    const files = new Set(fileList);
    const incrementalResult =
      base && files.size === fileList.length
        ? await assembleIncrementally(base, files, options)
        : undefined;
    if (incrementalResult !== undefined) return incrementalResult;
    const parsedManifests = fileList.flat();
    const byKind = new Map(parsedManifests.map((each) => [kindKey(each.id), each]));
    const samples = [...byKind.keys()].toSorted().flatMap((kind) => byKind.get(kind) ?? []);
    const targetKinds = findTargetKinds(parsedManifests, options.associations);
    const context = await readScopesAndSettings({ samples, targetKinds }, options);
    const fullAssembly = assembleManifests(parsedManifests, {
      ...options,
      scopeOf: context.scopeOf,
    });
    const known = base?.assembledManifests ?? this.#earlier;
    const assembly =
      fullAssembly.ok && known
        ? { ...fullAssembly, value: reuseUnchanged(known, fullAssembly.value) }
        : fullAssembly;
    return { ...context, assembly, files };
  }

  /**
   * Builds the dependency graph, or reuses the last one. A valid, complete revision becomes the
   * base for the next.
   */
  buildGraph(assemblyResult: AssemblyResult, options: BuildOptions, isPartial: boolean): Graph {
    const { assembly, scopeOf, settings } = assemblyResult;
    const manifests = assembly.ok ? assembly.value.manifests : assembly.readableManifests;
    const input = { ...options, manifests, scopeOf, isPartial };
    if (!assembly.ok || isPartial) return buildGraph(input);
    const base = this.#base;
    const graph =
      base &&
      isDeepStrictEqual(base.settings, settings) &&
      isGraphReusable(base.graph, base.assembledManifests.manifests, input)
        ? base.graph
        : buildGraph(input);
    this.#base = { ...assemblyResult, assembledManifests: assembly.value, graph };
    this.#earlier = undefined;
    return graph;
  }

  async withDigests(
    manifests: readonly Manifest[],
    digests: Digests,
    slices: TimeSlices,
  ): Promise<readonly Manifest[]> {
    const currentKeyFingerprint = digests.keyed("");
    const results: Manifest[] = [];
    for (const each of manifests) {
      const keyFingerprint = each.rendering?.isSensitive === true ? currentKeyFingerprint : "";
      let cached = each.rendering && this.#digestCache.get(each);
      if (each.rendering !== undefined && cached?.keyFingerprint !== keyFingerprint) {
        if (slices.isOver) await slices.next();
        cached = { keyFingerprint, manifest: withDigest(each, digests) };
        this.#digestCache.set(each, cached);
      }
      results.push(cached?.manifest ?? each);
    }
    return results;
  }
}

/** The graph of manifests that were assembled earlier. */
export async function rebuildGraph(
  manifests: readonly Manifest[],
  options: BuildOptions,
): Promise<Graph> {
  const targetKinds = findTargetKinds(manifests, options.associations);
  const scopeOf = await options.findScopes(manifests, targetKinds);
  return buildGraph({ ...options, manifests, scopeOf, isPartial: false });
}

export function maskGraph(graph: Graph, secretValues: SecretValues): Graph {
  const refused = [...graph.refused];
  const masked = secretValues.maskMessages(refused);
  return JSON.stringify(masked) === JSON.stringify(refused)
    ? graph
    : { ...graph, refused: new Map(masked) };
}

async function assembleIncrementally(
  base: BaseRevision,
  files: ReadonlySet<FileObjects>,
  options: BuildOptions,
): Promise<AssemblyResult | undefined> {
  const removedObjects = [...base.files].filter((each) => !files.has(each)).flat();
  const addedObjects = [...files].filter((each) => !base.files.has(each)).flat();
  // `reassemble` can only replace objects. It also assembles them twice, so skip it if most have
  // changed, as with a chart.
  if (
    removedObjects.length !== addedObjects.length ||
    addedObjects.length > base.assembledManifests.manifests.length / 2
  ) {
    return undefined;
  }
  const targetKinds = findTargetKinds(addedObjects, options.associations);
  if (targetKinds.some((kind) => !base.targetKinds.includes(kind))) return undefined;
  const value = reassemble(
    base.assembledManifests,
    { before: removedObjects, after: addedObjects },
    { ...options, scopeOf: base.scopeOf },
  );
  if (value === undefined) return undefined;
  const context = await readScopesAndSettings(base, options);
  if (!isDeepStrictEqual(context.settings, base.settings)) return undefined;
  return { ...context, assembly: { ok: true, value }, files };
}

async function readScopesAndSettings(
  { samples, targetKinds }: Pick<AssemblyResult, "samples" | "targetKinds">,
  options: BuildOptions,
): Promise<Pick<AssemblyResult, "samples" | "scopeOf" | "targetKinds" | "settings">> {
  const { defaultNamespace, ownObjects, associations, versionPaths, templates, inferOrder } =
    options;
  const scopeOf = await options.findScopes(samples, targetKinds);
  const scopes = [...samples.map(({ id }) => id), ...targetKinds.map(parseKind)].map((kind) => [
    kindKey(kind),
    scopeOf(kind),
  ]);
  return {
    samples,
    targetKinds,
    scopeOf,
    settings: {
      scopes,
      defaultNamespace,
      ownObjects,
      associations,
      versionPaths,
      templates,
      inferOrder,
    },
  };
}
