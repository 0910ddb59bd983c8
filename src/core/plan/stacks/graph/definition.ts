import { mayTakeFrom } from "../../../config/access/policy.ts";
import type { StackConfig } from "../../../config/agent-config.ts";
import { compileHealth } from "../../../config/health-rules.ts";
import type { Manifest } from "../../../manifests/manifest.ts";
import { indexOfKey } from "../../../manifests/parsing/reassembly.ts";
import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import type { Memos } from "../../../model/base/memoize.ts";
import type { Mode } from "../../../model/base/mode.ts";
import { annotationOf } from "../../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { DesiredState } from "../../../revisions/desired-state.ts";
import { declaredVersion } from "../../../rollout/graph/declared-version.ts";
import type { Edge } from "../../../rollout/graph/model/edge.ts";
import { parseVersion, type Version } from "../../../rollout/versions/version.ts";
import { modeOf, modeRulesOf } from "../../model/mode.ts";

/** A stack and its objects in Git. */
export interface RenderedStack {
  readonly config: StackConfig;
  readonly desired: Pick<DesiredState, "manifests" | "graph">;
  /** It was rendered without its variables or values from the cluster, so names and versions may differ. */
  readonly lacksInputs?: boolean;
}

/** An object as one stack defines it. */
export interface Definition {
  readonly stack: RenderedStack;
  readonly manifest: Manifest;
  /** The edges that the object waits for, sorted by target. */
  readonly edges: readonly Edge[];
}

export function findDefinition(
  stack: RenderedStack,
  key: ObjectKey,
  memos: Memos,
): Definition | undefined {
  const { manifests } = stack.desired;
  const manifest = manifests[indexOfKey(manifests, key)];
  return manifest && definitionOf(stack, manifest, memos);
}

/** The Namespace of `createNamespace` has no definition, because it belongs to no stack. */
export function definitionOf(
  stack: RenderedStack,
  manifest: Manifest,
  memos: Memos,
): Definition | undefined {
  if (manifest.isImplicit === true) return undefined;
  const edgesByDependent = memos.call(indexGatedEdges, stack.desired.graph.edges);
  return { stack, manifest, edges: edgesByDependent.get(objectKey(manifest.id)) ?? [] };
}

export function modeIn({ stack, manifest }: Definition): Mode {
  return modeOf(manifest, modeRulesOf(stack.config)).mode;
}

function indexGatedEdges(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return Map.groupBy(
    edges.filter(({ informational }) => !informational),
    ({ dependent }) => objectKey(dependent),
  );
}

/**
 * The definitions of one object that compete for it. A stack does not if the object's mode is `off`
 * there, if another stack takes the object over, or if a later source of its Application has it.
 */
export function findContenders(definitions: readonly Definition[]): readonly Definition[] {
  if (definitions.length < 2) return definitions;
  const managed = definitions.filter((each) => modeIn(each) !== "off");
  const names = new Set(managed.map(({ stack }) => stack.config.name));
  const contenders = managed.filter(
    ({ stack: { config } }) =>
      !managed.some((each) => takesOverFrom(config, each)) &&
      config.parent?.tool?.sourceOrder?.laterStacks.some(({ name }) => names.has(name)) !== true,
  );
  // Stacks that take the object from each other still compete.
  return contenders.length === 0 ? managed : contenders;
}

function takesOverFrom(owner: StackConfig, { manifest, stack }: Definition): boolean {
  const name = annotationOf(manifest.body, CONTROL_KEYS.takeOver);
  return name === owner.name && name !== stack.config.name && mayTakeFrom(stack.config, owner);
}

/** The definition that decides what the object becomes; `undefined` if none or several may. */
export function chooseDefinition(definitions: readonly Definition[]): Definition | undefined {
  const contenders = findContenders(definitions);
  return contenders.length === 1 ? contenders[0] : undefined;
}

/** The object's version in Git, unless it may be a secret. */
export function publicVersionOf({ manifest, stack }: Definition): Version | undefined {
  const text = declaredVersion(manifest.body, compileHealth(stack.config.health).versionPaths);
  return text === undefined || mayBeSecret(text, manifest) ? undefined : parseVersion(text);
}

/**
 * Whether a text from the manifest may be a secret value, or a part of one. Only its own stack
 * knows how to mask that, so no finding may depend on it.
 */
export function mayBeSecret(text: string, { rendering }: Pick<Manifest, "rendering">): boolean {
  if (rendering?.isSensitive !== true) return false;
  const secrets = [rendering.decrypted ?? [], rendering.secretFields ?? []]
    .flat()
    .flatMap((each) => each.secrets);
  return secrets.length === 0 || secrets.some((each) => each.includes(text) || text.includes(each));
}
