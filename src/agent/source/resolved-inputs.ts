import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { withoutUnset } from "../../core/config/values/settings.ts";
import {
  type DataObject,
  type DataObjectId,
  isSameDataObject,
} from "../../core/manifests/inputs/data-objects.ts";
import {
  hideSecrets,
  isPlaceholder,
  placeholderForSecret,
} from "../../core/manifests/inputs/placeholders.ts";
import { holdsSecret } from "../../core/manifests/inputs/secret-fields.ts";
import {
  mergeReferencedValues,
  type ReferencedText,
} from "../../core/manifests/inputs/values/merge.ts";
import { VARIABLE_NAME } from "../../core/manifests/inputs/variables/expansion.ts";
import type { Variables } from "../../core/manifests/inputs/variables/substitution.ts";
import type { HelmSettings, ValuesReference } from "../../core/manifests/render/settings.ts";
import type { Parsed, Problem } from "../../core/model/base/problem.ts";
import { type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";

export type InputSettings = Pick<
  StackConfig,
  "helm" | "namespace" | "parent" | "resourceSet" | "serviceAccount" | "substitute"
>;

/** What is known of a ConfigMap or Secret. It is `unknown` when running without a cluster. */
export type SourceState =
  | ({
      readonly state: "present";
      readonly isIncomplete?: true;
      readonly object?: JsonObject;
    } & Pick<DataObject, "data" | "secrets" | "hasUnreadSecret">)
  | { readonly state: "absent" | "unknown" }
  | { readonly state: "unreadable"; readonly reason: string };

/** The inputs of a render that depend on ConfigMaps and Secrets. */
export interface ResolvedInputs {
  /** With `valuesFrom` merged into the values, unless `variables` has problems. */
  readonly helm: HelmSettings;
  /** The value is `undefined` when substitution is off. The problems include those of `helm.valuesFrom`. */
  readonly variables: Parsed<Variables | undefined>;
  /** The secret values in the stack's settings. */
  readonly secrets: readonly string[] | undefined;
}

/** Set when the settings come from an unmerged pull request. */
export interface PreviewLimits {
  /** The ConfigMaps in the cluster whose values may be shown. */
  readonly trustedConfigMaps: readonly DataObjectId[];
}

type Reference = Pick<ValuesReference, "kind" | "name" | "namespace" | "optional">;

interface Source {
  readonly id: DataObjectId;
  readonly where: string;
  readonly sourceState: SourceState;
  readonly isInGit: boolean;
}

/** The ConfigMaps and Secrets that were read. */
export type SourceStates = readonly (readonly [DataObjectId, SourceState])[];

/** `resolveInputs` with plain data, so that a worker can run it. Without `states`, there is no cluster. */
export function resolveFromStates(
  config: InputSettings,
  states?: SourceStates,
  preview?: PreviewLimits,
): ResolvedInputs {
  const missing = { state: states === undefined ? "unknown" : "absent" } as const;
  function stateOf(id: DataObjectId): SourceState {
    return states?.find(([each]) => isSameDataObject(each, id))?.[1] ?? missing;
  }
  return resolveInputs(config, stateOf, preview);
}

/**
 * Resolves `substitute` and `helm.valuesFrom` into variables and Helm values.
 * @param stateOf Looks up a ConfigMap or Secret. Not called for one that an ancestor's Git determines.
 */
export function resolveInputs(
  config: InputSettings,
  stateOf: (id: DataObjectId) => SourceState,
  preview?: PreviewLimits,
): ResolvedInputs {
  const { parent, substitute } = config;
  const secrets = new Set(parent?.secrets);
  const helm = withCopies(config, stateOf, secrets, preview);
  function locate<Entry extends Reference>(entry: Entry): Entry & Source {
    const { kind, name, namespace = config.namespace } = entry;
    const id = { kind, namespace, name };
    const inGit = parent?.dataObjects?.find((each) => isSameDataObject(each, id));
    const isInGit = inGit !== undefined && inGit.live === undefined;
    const sourceState: SourceState = isInGit
      ? { state: "present", ...inGit }
      : withKeysFromGit(stateOf(id), inGit);
    return {
      ...entry,
      id,
      where: objectKey({ group: "", ...id }),
      sourceState,
      isInGit,
    };
  }
  const variableSources = (substitute?.from ?? []).map(locate);
  const valueSources = (helm.valuesFrom ?? []).map(locate);
  const problems = [
    ...variableSources.flatMap((each) => checkSource(each, "substitute.from", config)),
    ...valueSources.flatMap((each) => [
      ...checkSource(each, "helm.valuesFrom", config),
      ...checkKey(each),
    ]),
  ];
  const texts = valueSources.flatMap((each) => readText(each, secrets, preview) ?? []);
  const merged: Parsed<HelmSettings> =
    helm.valuesFrom === undefined ? { ok: true, value: helm } : mergeReferencedValues(helm, texts);
  if (!merged.ok) problems.push(...merged.problems);
  secrets.delete("");
  return {
    helm: merged.ok && problems.length === 0 ? merged.value : helm,
    variables:
      problems.length > 0
        ? { ok: false, problems }
        : { ok: true, value: collectVariables(config, variableSources) },
    secrets: secrets.size === 0 ? undefined : [...secrets],
  };
}

/**
 * Adds `copies` to a ResourceSet's values: the content of each source of `copyFrom`, or its `fault`. A
 * fault is an error only if a rendered object uses that source.
 */
function withCopies(
  { helm, parent, resourceSet }: InputSettings,
  stateOf: (id: DataObjectId) => SourceState,
  secrets: Set<string>,
  preview: PreviewLimits | undefined,
): HelmSettings {
  function contentOf(id: DataObjectId): JsonObject {
    const live = stateOf(id);
    if (live.state === "unreadable") return { fault: `cannot be read: ${live.reason}` };
    const inGit = parent?.dataObjects?.find((each) => isSameDataObject(each, id));
    // An ancestor is about to create a Secret that it has in Git.
    const planned = live.state === "absent" ? inGit?.stored : undefined;
    const object = live.state === "present" ? (live.object ?? {}) : planned;
    if (object === undefined) {
      if (id.kind === "ConfigMap" && inGit && !inGit.secrets) return { data: inGit.data };
      return live.state === "absent" ? { fault: "does not exist" } : {};
    }
    const isSecret = isSecretSource({ id, isInGit: false }, preview);
    const [data, binaryData] = ["data", "binaryData"].map((field) => {
      const entries = Object.entries(objectAt(object, field) ?? {}).map(([key, value]) => {
        const shown = isSecret && preview !== undefined ? placeholderForSecret("") : value;
        if (isSecret && typeof shown === "string") secrets.add(shown);
        return [key, shown] as const;
      });
      return Object.fromEntries(entries);
    });
    return withoutUnset({ type: object["type"], data, binaryData });
  }
  if (resourceSet === undefined) return helm;
  const copies = resourceSet.copyFrom.map(
    (id) => [objectKey({ group: "", ...id }), contentOf(id)] as const,
  );
  return { ...helm, values: { ...helm.values, copies: Object.fromEntries(copies) } };
}

/** Combines a live object with its manifest, if other clients may write to it. */
function withKeysFromGit(live: SourceState, inGit: DataObject | undefined): SourceState {
  if (inGit === undefined || live.state === "unreadable") return live;
  if (live.state === "unknown") return { state: "present", ...inGit, isIncomplete: true };
  if (inGit.live === "replaces") return live;
  const data = { ...(live.state === "present" && live.data), ...inGit.data };
  return { state: "present", ...inGit, data };
}

/** Whether the object may have keys that were not read, because there is no cluster. */
function isUnread(source: SourceState): boolean {
  return source.state === "unknown" || (source.state === "present" && source.isIncomplete === true);
}

function checkSource(
  { where, sourceState, optional }: Reference & Source,
  setting: "substitute.from" | "helm.valuesFrom",
  { serviceAccount }: InputSettings,
): readonly Problem[] {
  const subject = `this source of ${setting === "substitute.from" ? "variables" : "values"}`;
  if (sourceState.state === "unreadable") {
    const expected = `permission to get, list and watch it; run ${serviceAccount === undefined ? "lockstep install and apply its output" : "lockstep check and grant what it lists"}`;
    return [{ where, what: `${subject} cannot be read: ${sourceState.reason}`, expected }];
  }
  if (sourceState.state !== "absent" || optional === true) return [];
  const expected = `the object in the cluster, or optional: true in ${setting}`;
  return [{ where, what: `${subject} does not exist`, expected }];
}

const DEFAULT_KEY = "values.yaml";

function checkKey(source: ValuesReference & Source): readonly Problem[] {
  const { where, sourceState, optional, valuesKey = DEFAULT_KEY } = source;
  if (
    sourceState.state !== "present" ||
    isUnread(sourceState) ||
    optional === true ||
    Object.hasOwn(sourceState.data, valuesKey)
  ) {
    return [];
  }
  const expected = "the key, another valuesKey, or optional: true in helm.valuesFrom";
  return [{ where, what: `this source of values has no key ${valuesKey}`, expected }];
}

/**
 * Reads the text of one `valuesFrom` entry.
 * @param secrets Collects the text's secret values. Some are added only later, when the text is merged.
 */
function readText(
  source: ValuesReference & Source,
  secrets: Set<string>,
  preview: PreviewLimits | undefined,
): ReferencedText | undefined {
  const { where, sourceState, targetPath, literal, valuesKey = DEFAULT_KEY } = source;
  const reference = { where, targetPath, literal };
  if (sourceState.state !== "present" || !Object.hasOwn(sourceState.data, valuesKey)) {
    // Without a cluster the value is unknown. Set a placeholder, because the chart may require one.
    const needsPlaceholder = isUnread(sourceState) && targetPath !== undefined;
    return needsPlaceholder
      ? { ...reference, text: "placeholder", isPlaceholder: true }
      : undefined;
  }
  const { data, secrets: embeddedSecrets = [] } = sourceState;
  const text = data[valuesKey] ?? "";
  // Without decryption, a fully encrypted text is one placeholder, and cannot be parsed as values.
  if (isPlaceholder(text) && targetPath === undefined) return undefined;
  function onValue(value: string | number): string | number {
    const effectiveValue = preview === undefined ? value : placeholderForSecret(value);
    secrets.add(String(effectiveValue));
    return effectiveValue;
  }
  if (isSecretSource(source, preview) || sourceState.hasUnreadSecret === true) {
    return { ...reference, text, onValue };
  }
  for (const secret of embeddedSecrets) onValue(secret);
  return { ...reference, text: preview === undefined ? text : hideSecrets(text, embeddedSecrets) };
}

/**
 * Whether a source's values are treated as secrets. A preview also treats untrusted ConfigMaps that
 * way, because the author of a pull request could otherwise print any ConfigMap.
 */
function isSecretSource(
  { id, isInGit }: Pick<Source, "id" | "isInGit">,
  preview: PreviewLimits | undefined,
): boolean {
  if (id.kind === "Secret") return true;
  return (
    preview !== undefined &&
    !isInGit &&
    !preview.trustedConfigMaps.some((each) => isSameDataObject(each, id))
  );
}

function collectVariables(
  { substitute, parent }: InputSettings,
  sources: readonly Source[],
): Variables | undefined {
  if (substitute === undefined) return undefined;
  const byName = new Map<string, { readonly value: string; readonly isSecret: boolean }>();
  function add(data: DataObject["data"], secrets: readonly string[] | "all" = []): void {
    for (const [name, value] of Object.entries(data)) {
      const isSecret = secrets === "all" || secrets.some((each) => holdsSecret(value, each));
      if (VARIABLE_NAME.test(name)) byName.set(name, { value, isSecret });
    }
  }
  for (const { id, sourceState } of sources) {
    if (sourceState.state === "present") {
      const isSecret = id.kind === "Secret" || sourceState.hasUnreadSecret === true;
      add(sourceState.data, isSecret ? "all" : sourceState.secrets);
    }
  }
  add(substitute.vars, parent?.secrets);
  const isIncomplete = sources.some(({ sourceState }) => isUnread(sourceState));
  // Without a single variable, Flux leaves even `${NAME:=default}` and `$$` as they are.
  const skipsWithoutVariables =
    !profileOf({ parent }).substitutesWithoutVariables && substitute.always !== true;
  if (skipsWithoutVariables && byName.size === 0 && !isIncomplete) return undefined;
  const entries = [...byName];
  const multilineNames = entries.flatMap(([name, { value }]) =>
    value.trim().includes("\n") ? [name] : [],
  );
  return {
    // Like Flux, remove all line breaks, such as the trailing newline of a file.
    values: Object.fromEntries(
      entries.map(([name, { value }]) => [name, value.replaceAll("\n", "")]),
    ),
    ...(multilineNames.length > 0 && { multilineNames }),
    secretNames: entries.flatMap(([name, { isSecret }]) => (isSecret ? [name] : [])),
    ...(isIncomplete && { isIncomplete }),
  };
}
