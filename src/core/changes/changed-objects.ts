import { dequal } from "dequal";
import type { Declarations } from "../children/declarations/declarations.ts";
import { listChangedChildren } from "../children/declarations/newest-declarations.ts";
import type { Manifest } from "../manifests/manifest.ts";
import type { Digest } from "../model/base/digest.ts";
import type { JsonObject } from "../model/object/json.ts";
import { podTemplateOrPodOf } from "../model/object/kind-family.ts";
import { objectKey } from "../model/object/object-id.ts";
import { declaredVersion, type VersionPaths } from "../rollout/graph/declared-version.ts";
import { listImages } from "../rollout/versions/image-history.ts";
import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import { pairChangedManifests, type RenderedContent, toolBodiesOf } from "./content.ts";
import { type ChangedObject, type LoggedChange, OBJECTS_MAX, toDeclared } from "./log.ts";

const IMAGES_MAX = 5;
const DECLARED_MAX = 500;
const DIGEST_LENGTH = 8;

const NO_DECLARATIONS: Declarations = { children: [], isComplete: true };

/** A valid render, with its content id. */
export interface Rendered {
  readonly id: string;
  readonly checkout: RenderedContent;
}

export interface DescribeOptions {
  readonly stack: string;
  readonly digest: Digest;
  readonly mask: (text: string) => string;
  readonly versionPaths: VersionPaths;
}

/** The objects and declarations in which two renders differ. */
export function describeChangedObjects(
  before: Rendered,
  after: Rendered,
  options: DescribeOptions,
): Required<Pick<LoggedChange, "objects">> & Pick<LoggedChange, "declared" | "more"> {
  const pairs = pairChangedManifests(before.checkout, after.checkout);
  const workloads = new Set(pairs.filter(([, a, b]) => changesPods(a?.body, b?.body)));
  const versioned = pairs.filter(([, a, b]) => versionOf(a, options) !== versionOf(b, options));
  const listed = [...new Set([...versioned, ...workloads, ...pairs])].slice(0, OBJECTS_MAX);
  const manifests = listed.map((pair) => {
    const [id, earlier, later] = pair;
    const version = { before: versionOf(earlier, options), after: versionOf(later, options) };
    const old = new Set(earlier && listImages(earlier.body));
    const images = (later ? listImages(later.body) : []).filter((each) => !old.has(each));
    return {
      id,
      ...(earlier && { before: digestOf(earlier, before, options.digest) }),
      ...(later && { after: digestOf(later, after, options.digest) }),
      ...(workloads.has(pair) && { pods: true as const }),
      ...(images.length > 0 && { images: images.slice(0, IMAGES_MAX).map(options.mask) }),
      ...(version.before !== version.after && { version }),
    };
  });
  const declarations = describeDeclarations(before, after, options.stack);
  const objects = [...manifests, ...declarations].slice(0, OBJECTS_MAX);
  const more = pairs.length + declarations.length - objects.length;
  if (more === 0) return { objects };
  const stacks = declarations.filter(({ id }) => id.startsWith(STACK_PREFIX));
  const declared = Object.fromEntries(stacks.map((each) => [each.id, toDeclared(each)]));
  return { objects, more, ...(stacks.length <= DECLARED_MAX && { declared }) };
}

function versionOf(manifest: Manifest | undefined, options: DescribeOptions): string | null {
  const version = manifest && declaredVersion(manifest.body, options.versionPaths);
  return version === undefined ? null : options.mask(version);
}

function changesPods(before: JsonObject | undefined, after: JsonObject | undefined): boolean {
  const [a, b] = [before, after].map((it) => it && (podTemplateOrPodOf(it) ?? listImages(it)));
  return !dequal(a ?? [], b ?? []);
}

/** A digest of a Secret alone could confirm a guess of its values, so the stack's id takes its place. */
function digestOf(manifest: Manifest, { id }: Rendered, digest: Digest): string {
  const text = manifest.digest ?? (manifest.id.kind === "Secret" ? id : undefined);
  return (text ?? digest(JSON.stringify(manifest.body))).slice(-DIGEST_LENGTH);
}

/** A declaration may have secrets too. An error that belongs to no child counts for the stack itself. */
function describeDeclarations(
  before: Rendered,
  after: Rendered,
  stack: string,
): readonly ChangedObject[] {
  const { declarations: earlier = NO_DECLARATIONS } = before.checkout;
  const { declarations: later = NO_DECLARATIONS } = after.checkout;
  if (earlier === later) return [];
  const [a, b] = [toolBodiesOf(before.checkout), toolBodiesOf(after.checkout)];
  const hasOtherErrors = !dequal(listErrors(earlier), listErrors(later));
  const stacks = [...listChangedChildren(earlier, later), ...(hasOtherErrors ? [stack] : [])];
  const ids = [
    ...stacks.map((name) => STACK_PREFIX + name),
    ...[...new Set([...a.keys(), ...b.keys()])].filter((key) => !dequal(a.get(key), b.get(key))),
  ];
  const [had, has] = [listIds(earlier, stack), listIds(later, stack)];
  return ids.map((id) => ({
    id,
    ...(had.has(id) && { before: before.id.slice(-DIGEST_LENGTH) }),
    ...(has.has(id) && { after: after.id.slice(-DIGEST_LENGTH) }),
  }));
}

function listErrors({ problems = [] }: Declarations): readonly string[] {
  return problems.map(({ what, where }) => `${where} ${what}`);
}

function listIds({ children, toolObjects = [] }: Declarations, stack: string): ReadonlySet<string> {
  return new Set([
    ...[stack, ...children.map(({ name }) => name)].map((name) => STACK_PREFIX + name),
    ...toolObjects.map(({ id }) => objectKey(id)),
  ]);
}
