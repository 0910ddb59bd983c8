import { z } from "zod";
import { CONVENTIONS } from "../../catalogue/delivery/tool-names.ts";
import { failingSetOf } from "../../compat/argocd/set-mapping.ts";
import type { PullRequestOrigin, StackConfig } from "../../config/agent-config.ts";
import { withAccount } from "../../config/secret-refs.ts";
import { findWithheldTexts } from "../../config/withheld-texts.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import {
  isDeeperThan,
  type Json,
  type JsonObject,
  objectAt,
  parseJson,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import {
  CHILD_SETTINGS_KEY,
  type ChildRecord,
  type RecordedChild,
} from "../../state/records/child-record.ts";
import type { Declaration } from "../declarations/declarations.ts";
import type { ChildConfig } from "./inheritance.ts";
import type { StateOwners } from "./names.ts";

const positions = z.object({ chart: z.int(), folder: z.int() });

const toolSchema = z.object({
  name: z.enum(CONVENTIONS),
  id: z.object({ group: z.string(), kind: z.string(), namespace: z.string(), name: z.string() }),
  prunesOnRemoval: z.boolean(),
  isOnHub: z.literal(true).optional(),
  generatedFor: z.string().optional(),
  keptBecause: z.string().max(200).optional(),
  sourceOrder: z
    .object({ positions, laterStacks: z.array(z.object({ name: z.string(), positions })) })
    .optional(),
});

const environmentSchema = z.object({
  repository: z.string(),
  number: z.int(),
  endsOnClose: z.literal(true).optional(),
});

/**
 * Builds the record that a child's state ConfigMap stores. Once Git no longer declares the child,
 * its objects are pruned with these settings. They include inherited rights, so that pruning cannot
 * use rights that the parent gains later.
 *
 * @param validSpec The `spec` of the child's declaration, if that is valid.
 */
export function recordOf(child: ChildConfig, validSpec: JsonObject | undefined): ChildRecord {
  // A child that never had a valid declaration gets a placeholder path, so that its record passes
  // validation.
  const spec: JsonObject = validSpec ?? { source: { path: "(unknown)" } };
  const { parent, serviceAccount, helm } = child;
  // Unlike other inputs, the namespace's annotations are not stored in a Secret.
  const hasWithheldSetting = findWithheldTexts(child, [child.namespaceMetadata]).length > 0;
  const settings = {
    file: parent.file,
    tool: parent.tool && {
      ...parent.tool,
      chartSecrets: undefined,
      skipsHealth: undefined,
      syncOptions: undefined,
    },
    sharesCommit: parent.sharesCommit,
    declaredNamespace: parent.declaredNamespace,
    environment: parent.environment && {
      repository: parent.environment.repository,
      number: parent.environment.number,
      endsOnClose: true,
    },
    spec: {
      // Pruning needs the source, to read an orphan's mode annotation from the commit that applied
      // it.
      source: spec["source"],
      helm: {
        chart: helm.chart && withAccount(helm.chart, undefined),
        releaseName: helm.releaseName,
        skipCrds: helm.skipCrds,
      },
      // Without this key, an earlier commit would be read as a folder of manifests.
      resourceSet: child.resourceSet && {},
      namespace: child.namespace,
      serviceAccount: serviceAccount && `${serviceAccount.namespace}/${serviceAccount.name}`,
      allow: child.allow,
      // Only the declared mode is stored. It is capped at the parent's mode when the child is
      // removed.
      mode: spec["mode"],
      prune: {
        enabled: parent.tool?.prunesOnRemoval ?? child.prune.isEnabled,
        limit: valueAt(spec, "prune", "limit"),
      },
      dependsOn: spec["dependsOn"],
      associations: spec["associations"],
    },
    ...(validSpec &&
      !hasWithheldSetting &&
      storedDeclarationOf(withInheritedManual(validSpec, child))),
  };
  const [root = parent.name] = parent.lineage;
  return { parent: parent.name, root, settings: JSON.stringify(settings) };
}

/**
 * Copies an inherited `apply.manual` into the spec, so that a child that is restored from its
 * record stays manual even if its parent's settings are lost.
 */
function withInheritedManual(spec: JsonObject, { apply }: ChildConfig): JsonObject {
  if (apply.manual !== true) return spec;
  return { ...spec, apply: { ...objectAt(spec, "apply"), manual: true } };
}

/**
 * The part of the record that `restoreDeclaration` reads. It leaves out values, variables and
 * patches, which may be large or private and are stored in a separate Secret. `isPartial` says that
 * the child has such inputs.
 */
function storedDeclarationOf(spec: JsonObject): JsonObject {
  // An ApplicationSet's declaration is not stored at all, because its template contains its
  // Applications' values.
  if ("applicationSet" in spec) return {};
  const { helm: _, substitute: __, kustomize, commonMetadata, ...otherKeys } = spec;
  const { values, parameters, postRenderers, ...helm } = objectAt(spec, "helm") ?? {};
  const { vars, ...substitute } = objectAt(spec, "substitute") ?? {};
  // A parent with variables stores no declaration either. It would be restored without the
  // variables that its children inherit, so they would render new commits wrongly.
  if (vars !== undefined && "children" in spec) return {};
  return {
    declared: { ...otherKeys, helm, ...("substitute" in spec && { substitute }) },
    isPartial:
      "valuesFrom" in helm ||
      [values, parameters, postRenderers, vars, kustomize, commonMetadata].some(
        (each) => each !== undefined,
      ),
  };
}

/** Reads the stored part of the last valid declaration. The result must be validated again. */
export function restoreDeclaration(
  recorded: RecordedChild,
): { readonly declaration: Declaration; readonly isPartial: boolean } | undefined {
  const json = parseSettings(recorded.settings);
  const spec = objectAt(json, "declared");
  const isPartial = valueAt(json, "isPartial") !== false;
  return spec && { declaration: { ...recordedDeclarationOf(recorded), spec }, isPartial };
}

/** A failing set keeps its children, so only the environments of closed pull requests go. */
export function restoreFailingSet(recorded: RecordedChild): ReturnType<typeof restoreDeclaration> {
  const declaration = recordedDeclarationOf(recorded);
  const applicationSet = declaration.tool && failingSetOf(declaration.tool.id);
  if (applicationSet === undefined) return undefined;
  const spec = { ...declaration.spec, applicationSet };
  return { declaration: { ...declaration, spec }, isPartial: false };
}

/** The pull requests of a set's children that have a state ConfigMap. */
export function listRecordedEnvironments(
  set: string,
  states: StateOwners | undefined,
): readonly PullRequestOrigin[] {
  return [...(states?.values() ?? [])].flatMap((each) =>
    each === "foreign" || each.parent !== set
      ? []
      : (recordedDeclarationOf(each).environment ?? []),
  );
}

export function sharesCommitOf({ settings }: RecordedChild): boolean {
  return valueAt(parseSettings(settings), "sharesCommit") === true;
}

/** Whether a child runs without the settings of any valid declaration, and so renders nothing. */
export function hasPlaceholderSettings({ parent }: StackConfig): boolean {
  return parent?.invalid?.hasLastGood === false && parent.invalid.restored === undefined;
}

/**
 * A child's namespace, mode and path as one string, stored with the applied revision. With other
 * settings, that revision would produce objects or writes that no commit has asked for. Empty for a
 * top-level stack or a removed child.
 */
export function appliedSettingsKey({ parent, source, namespace, mode }: StackConfig): string {
  return parent === undefined || parent.isRemoved ? "" : `${namespace} ${mode} ${source.path}`;
}

/**
 * The record to store for a stack. A removed child, or an invalid one with no last valid
 * declaration, keeps the stored record: its objects were applied with those settings.
 */
export function chooseRecord(
  { parent }: Pick<StackConfig, "parent">,
  stored: ChildRecord | undefined,
): ChildRecord | undefined {
  const keepsStored = parent?.isRemoved === true || parent?.invalid?.hasLastGood === false;
  return keepsStored ? (stored ?? parent.record) : parent?.record;
}

/**
 * The settings that the record keeps for pruning, as a declaration. It must be validated like one
 * from Git, because users can edit the ConfigMap.
 */
export function recordedDeclarationOf({ name, settings }: RecordedChild): Declaration {
  const json = parseSettings(settings);
  const spec = objectAt(json, "spec");
  const where = `ConfigMap ${stackObjectName(name)}`;
  const file = textAt(json, "file") ?? where;
  const tool = toolSchema.safeParse(valueAt(json, "tool"));
  const environment = environmentSchema.safeParse(valueAt(json, "environment"));
  const damageError = {
    where,
    what: `${CHILD_SETTINGS_KEY} is damaged`,
    expected: "a JSON object",
  };
  return {
    name,
    spec: spec ?? {},
    file,
    where: file,
    problems: spec === undefined ? [damageError] : [],
    ...(tool.success && { tool: tool.data }),
    ...(environment.success && { environment: environment.data }),
  };
}

/** Higher than the depth limit of a manifest, so that the record of every valid child is read. */
const DEPTH_MAX = 300;

function parseSettings(text: string): Json | undefined {
  const json = parseJson(text);
  return isDeeperThan(DEPTH_MAX, json) ? undefined : json;
}
