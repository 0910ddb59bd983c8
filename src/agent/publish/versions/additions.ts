import { findChild } from "../../../core/children/declarations/declarations.ts";
import { findInlineValues } from "../../../core/compat/tools/inline-values.ts";
import type { EditScope } from "../../../core/drift/adopt/built/candidates.ts";
import type { InlineValues } from "../../../core/drift/adopt/built/declared-values.ts";
import { valuesChanges } from "../../../core/drift/adopt/built/helm-values.ts";
import {
  parseImage,
  type RenderedField,
} from "../../../core/drift/adopt/built/render-comparison.ts";
import type { SourceText } from "../../../core/drift/adopt/built/source-edit.ts";
import type { ValueChange } from "../../../core/drift/adopt/text/text-change.ts";
import type { PathElement } from "../../../core/drift/ownership/fields/path.ts";
import { KUSTOMIZATION_FILE } from "../../../core/manifests/files/selection.ts";
import { folderOf, isWithin } from "../../../core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../../core/manifests/manifest.ts";
import { objectAt, textAt, valueAt } from "../../../core/model/object/json.ts";
import type { FileText } from "../../../core/release/versions/replacements.ts";
import { pinText, type VersionMove } from "../../../core/release/versions/versions.ts";
import { findOverlayScope, findValuesFile, readValues } from "../../adopt/build-inputs.ts";
import { findEdits } from "../../adopt/candidates.ts";
import { DraftCommit } from "../../adopt/draft-commit.ts";
import type { SharedFiles } from "../../adopt/shared-files.ts";
import { selectSource } from "../../source/render/files.ts";
import type { PromotionTarget } from "./target.ts";

const EDITS_MAX = 8;

/** Where a HelmRelease and a Stack document name their chart. */
const CHART_PATHS = [
  ["spec", "chart", "spec"],
  ["spec", "helm", "chart"],
];

export interface AdditionContext {
  readonly target: PromotionTarget;
  readonly sharedFiles: SharedFiles;
  readonly editable: readonly FileText[];
}

/**
 * Candidate edits for a version that the target has only from a shared base or a chart's defaults. They add what drift
 * would: an entry of `images`, a patch or a value. @throws {AgentError}
 */
export async function listAdditions(
  move: VersionMove,
  context: AdditionContext,
): Promise<readonly FileText[]> {
  const { checkout, options } = context.target;
  const { source } = options;
  const entries = await source.readRepositoryTree(checkout.desired.revision);
  const scopes = await listScopes(move, new DraftCommit(source, entries, options), context);
  const edits = await Promise.all(scopes.map(async (each) => findEdits(each, EDITS_MAX)));
  return edits.flat();
}

async function listScopes(
  move: VersionMove,
  draft: DraftCommit,
  context: AdditionContext,
): Promise<readonly EditScope[]> {
  const { sharedFiles, target } = context;
  const object = findDeclaringObject(target);
  const field = toField(move);
  if (field === undefined) {
    const steps = CHART_PATHS.find((each) => objectAt(object?.body, ...each)) ?? [];
    const inline = object && { object, steps, values: objectAt(object.body, ...steps) ?? {} };
    const change = { kind: "set", steps: ["version"], value: pinText(move.to) } as const;
    return inDeclaration(inline, [change], draft, context);
  }
  const { builds } = await selectSource(target.checkout.desired.revision, target.options);
  const { file } = field.object.location;
  const build = builds.find(({ path }) => isWithin(file, folderOf(path))) ?? builds[0];
  const editContext = { draft, sharedFiles, declaration: undefined, stack: target.config };
  if (build === undefined) return [];
  if (KUSTOMIZATION_FILE.test(build.path)) {
    const scope = await findOverlayScope(field, build, editContext);
    return typeof scope === "string" ? [] : [scope];
  }
  const values = await readValues(build, draft);
  if (values === undefined) return [];
  const valuesFile = await findValuesFile(build, editContext);
  const inline = object && findValues(object, target);
  const changes = valuesChanges(field, inline?.values ?? {}, values).take(EDITS_MAX);
  return [
    { kind: "values", field, files: valuesFile ? [valuesFile] : [], values },
    ...(await inDeclaration(inline, [...changes], draft, context)),
  ];
}

function toField({ from: { field }, to }: VersionMove): RenderedField | undefined {
  if (field === undefined) return undefined;
  const { object, steps } = field;
  const rendered = textAt(object.body, ...steps) ?? "";
  const live = parseImage(rendered).name + (to.tag && ":") + pinText(to);
  const path = steps.map((step, depth): PathElement => {
    if (typeof step === "string") return { kind: "field", name: step };
    const name = valueAt(object.body, ...steps.slice(0, depth + 1), "name");
    return name ? { kind: "key", keys: new Map([["name", name]]) } : { kind: "index", index: step };
  });
  return { object, path, rendered, live, change: { kind: "set", steps, value: live } };
}

/** The Stack document, HelmRelease or Application of the target, as its parent renders it. */
function findDeclaringObject({ ancestors, config }: PromotionTarget): ParsedManifest | undefined {
  const declaration = findChild(ancestors.at(-1)?.checkout.declarations, config.name);
  if (declaration === undefined) return undefined;
  const { file, name, object, spec } = declaration;
  const { body = { apiVersion: "lockstep.dev/v1", spec } } = object ?? {};
  return {
    id: object?.id ?? { group: "lockstep.dev", kind: "Stack", namespace: "", name },
    apiVersion: textAt(body, "apiVersion") ?? "",
    body,
    location: { file, line: 1, column: 1 },
  };
}

function findValues(object: ParsedManifest, { config }: PromotionTarget): InlineValues | undefined {
  if (config.parent?.tool !== undefined) return findInlineValues([object], object.id, config.name);
  const steps = ["spec", "helm", "values"];
  return { object, steps, values: objectAt(object.body, ...steps) ?? {} };
}

async function inDeclaration(
  inline: InlineValues | undefined,
  changes: readonly ValueChange[],
  draft: DraftCommit,
  { editable }: AdditionContext,
): Promise<readonly EditScope[]> {
  if (inline === undefined) return [];
  const { id, location } = inline.object;
  const files: SourceText[] = [];
  for (const { path, text } of editable) {
    const mayDeclare = path === location.file || (text.includes(id.kind) && text.includes(id.name));
    const file = mayDeclare ? await draft.open(path) : undefined;
    if (file !== undefined) files.push(file);
  }
  const overlay = files.find(({ path }) => path === location.file && KUSTOMIZATION_FILE.test(path));
  return changes.map((change) => ({ kind: "inline-values", inline, change, files, overlay }));
}
