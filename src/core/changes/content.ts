import { dequal } from "dequal";
import {
  type Declaration,
  type Declarations,
  haveSameSettings,
} from "../children/declarations/declarations.ts";
import type { ToolObject } from "../compat/tool.ts";
import type { StackConfig } from "../config/agent-config.ts";
import type { Footprint } from "../manifests/files/footprint.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { CONTROL_KEYS } from "../model/base/control-keys.ts";
import type { Digest } from "../model/base/digest.ts";
import { memoize, memoizeScan } from "../model/base/memoize.ts";
import { canonicalText } from "../model/object/json.ts";
import { annotationOf } from "../model/object/live-object.ts";
import { objectKey } from "../model/object/object-id.ts";

/** What a render gives a stack. */
export interface RenderedContent {
  readonly desired: { readonly manifests: readonly Manifest[] };
  readonly declarations?: Declarations | undefined;
  readonly footprint?: Footprint;
}

/**
 * The id of a stack's content: its name, settings, objects and declarations. It is the same in every process,
 * and at every commit that changes none of them.
 */
export function contentIdOf(
  { declarations, desired: { manifests } }: RenderedContent,
  config: StackConfig,
  digest: Digest,
  digestManifests: ContentDigest,
): string {
  const content = [
    listSettings(config),
    config.parent?.isRemoved,
    digestManifests(manifests),
    // The digest of a rendered manifest leaves out its mode.
    manifests.map(({ body }) => annotationOf(body, CONTROL_KEYS.mode)),
    declarations && digestDeclarations(declarations, digest),
  ];
  return digest(JSON.stringify(content)).slice(-16);
}

/** Digests of a stack's settings, and of those that decide whether the same objects roll out. */
export function describeSettings(
  config: StackConfig,
  digest: Digest,
): { readonly settings: string; readonly gates: string } {
  const { dependsOn, gates, mode, parent } = config;
  return {
    settings: digest(JSON.stringify([listSettings(config), parent?.isRemoved])).slice(-16),
    gates: digest(JSON.stringify([mode, dependsOn, gates.healthChecks])).slice(-16),
  };
}

/** An id is not keyed, so it leaves out the settings that may have secrets. The objects show their effect. */
function listSettings(config: StackConfig): object {
  const { parent, withheldTexts: _, ...settings } = config;
  const { helm: __, kustomize: ___, substitute: ____, ...others } = settings;
  return parent?.secrets?.length ? others : settings;
}

/** From this many objects on, their text is kept, so that a commit serializes only what it changes. */
const KEPT_TEXT_COUNT_MIN = 500;

/** A rollout's record stores the result as `content`. */
export type ContentDigest = (manifests: readonly Manifest[]) => string;

export function createContentDigest(digest: Digest): ContentDigest {
  const describeSlices = memoizeScan((slice: readonly Manifest[]) => [describeManifests(slice)]);
  return memoize((manifests: readonly Manifest[]) => {
    const isSmall = manifests.length < KEPT_TEXT_COUNT_MIN;
    const text = isSmall ? describeManifests(manifests) : describeSlices(manifests).join();
    return digest(text).slice(-16);
  });
}

function describeManifests(manifests: readonly Manifest[]): string {
  return manifests.map((each) => each.digest ?? JSON.stringify(each.body)).join();
}

/**
 * A digest of the child declarations, which a rollout's record stores as `declarations`. The digest
 * is not keyed, so it could be used to test guesses of a secret. It therefore leaves out the body
 * of any Flux or Argo CD object that may contain one.
 */
export function digestDeclarations(
  { children, toolObjects = [] }: Declarations,
  digest: Digest,
): string | undefined {
  const texts = [
    ...children.flatMap(({ name, object, spec }) => (object ? [] : name + canonicalText(spec))),
    ...toolObjects.map(
      (each) => objectKey(each.id) + (mayContainSecret(each) ? "" : canonicalText(each.body)),
    ),
  ];
  return texts.length === 0 ? undefined : digest(texts.toSorted().join()).slice(-16);
}

export function mayContainSecret({ secrets = [], problems = [] }: ToolObject): boolean {
  return secrets.length + problems.length > 0;
}

/**
 * The stacks, among one and its descendants, whose content differs between two revisions.
 * `pending`: children cannot be compared yet, for example while one is starting.
 * `unknown`: a commit or its inputs cannot be read.
 */
export type ChangedStacks = ReadonlySet<string> | "pending" | "unknown";

/** Whether two checkouts have the same objects and declarations, wherever in the files they are. */
export function haveSameContent(a: RenderedContent, b: RenderedContent): boolean {
  return (
    haveSameObjects(a, b) &&
    dequal(toolBodiesOf(a), toolBodiesOf(b)) &&
    findChildrenWithChangedDeclaration(a, b).length === 0
  );
}

export function haveSameObjects(a: RenderedContent, b: RenderedContent): boolean {
  return pairChangedManifests(a, b).length === 0;
}

/** The objects that differ, or that only one side has. */
export function pairChangedManifests(
  a: RenderedContent,
  b: RenderedContent,
): readonly (readonly [key: string, before: Manifest | undefined, after: Manifest | undefined])[] {
  // A render reuses the manifests of unchanged files, so only the others need an index.
  const [before, after] = [differingFrom(a, b), differingFrom(b, a)];
  return [...new Set([...before.keys(), ...after.keys()])]
    .map((key) => [key, before.get(key), after.get(key)] as const)
    .filter(([, earlier, later]) => earlier === undefined || !isSameManifest(earlier, later));
}

function differingFrom(a: RenderedContent, b: RenderedContent): ReadonlyMap<string, Manifest> {
  const manifests = a.desired.manifests.filter((it, index) => it !== b.desired.manifests[index]);
  return manifestsByKey({ desired: { manifests } });
}

export function manifestsByKey({ desired }: RenderedContent): ReadonlyMap<string, Manifest> {
  return new Map(desired.manifests.map((each) => [objectKey(each.id), each]));
}

/** The children whose declaration differs, or is in only one of the checkouts. */
export function findChildrenWithChangedDeclaration(
  a: RenderedContent,
  b: RenderedContent,
): readonly string[] {
  const [before, after] = [declarationsByName(a), declarationsByName(b)];
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => !haveSameSettings(before.get(name), after.get(name)),
  );
}

export function declarationsByName({
  declarations,
}: RenderedContent): ReadonlyMap<string, Declaration> {
  return new Map(declarations?.children.map((each) => [each.name, each]));
}

export function toolBodiesOf({
  declarations,
}: RenderedContent): ReadonlyMap<string, ToolObject["body"]> {
  return new Map(declarations?.toolObjects?.map(({ id, body }) => [objectKey(id), body]));
}

/**
 * Compares manifests by digest if both have one, to ignore the generated values that differ in each
 * render. The digest also ignores the mode annotation, which is therefore compared separately.
 */
function isSameManifest(a: Manifest, b: Manifest | undefined): boolean {
  if (a === b || b === undefined) return a === b;
  if (a.digest === undefined || b.digest === undefined) return dequal(a.body, b.body);
  return (
    a.digest === b.digest &&
    annotationOf(a.body, CONTROL_KEYS.mode) === annotationOf(b.body, CONTROL_KEYS.mode)
  );
}
