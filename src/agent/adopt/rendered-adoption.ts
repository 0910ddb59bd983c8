import type {
  AdoptableDrift,
  AdoptedDrift,
  Adoption,
  UnadoptedDrift,
  UnadoptedReason,
} from "../../core/drift/adopt/adoption.ts";
import {
  replacesHash,
  withEarlierHashes,
  withoutSuffixes,
} from "../../core/drift/adopt/built/hashes.ts";
import { valuesChanges } from "../../core/drift/adopt/built/helm-values.ts";
import {
  compareRenders,
  findRenderedField,
  type RenderedField,
} from "../../core/drift/adopt/built/render-comparison.ts";
import { lineOfEdit, type SourceEdit } from "../../core/drift/adopt/built/source-edit.ts";
import { findUnadoptableReason, type LocatedDrift } from "../../core/drift/adopt/eligibility.ts";
import type { ValueChange } from "../../core/drift/adopt/text/text-change.ts";
import { KUSTOMIZATION_FILE, type SelectedFile } from "../../core/manifests/files/selection.ts";
import { folderOf, isWithin } from "../../core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../core/manifests/manifest.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import { invariant } from "../../core/model/base/invariant.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { offload } from "../../workers/pool.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { takeTurn } from "../runtime/turns.ts";
import type { InputOptions } from "../source/inputs.ts";
import { selectSource } from "../source/render/files.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import {
  type EditContext,
  findComputedHashes,
  findOverlayScope,
  findValuesFile,
  isSetByStackSettings,
  readValues,
} from "./build-inputs.ts";
import { findEdits } from "./candidates.ts";
import { DeclarationEditor } from "./declaration.ts";
import { DraftCommit } from "./draft-commit.ts";
import { SharedFiles } from "./shared-files.ts";

const TRIALS_PER_FIELD_MAX = 12;
/** The time limit for the search. No new render starts after it. */
export const SEARCH_MS_MAX = 120_000;

/** What trial renders start from. */
export interface TrialRequest {
  readonly setup: StackSetup;
  readonly inputs: InputOptions;
  /** The repository, or a working tree. */
  readonly source: SourcePort;
  readonly revision: string;
  readonly isCancelled?: () => boolean;
}

interface RenderedAdoptionRequest<D extends AdoptableDrift> extends TrialRequest {
  readonly drifts: readonly LocatedDrift<D>[];
}

export interface RenderedAdoption<D extends AdoptableDrift> extends Adoption<D> {
  /** Whether a render failed with a transient error, so that another attempt may adopt more. */
  readonly hadTransientError: boolean;
}

/**
 * Finds the file edits that bring the live values of drifted fields into Git ("adopts" the drift),
 * for objects that kustomize or Helm builds. It tries candidate edits, and keeps one only if the
 * build then renders the live value and changes nothing else but hashes. @throws {AgentError}
 */
export async function adoptRenderedDrift<D extends AdoptableDrift>(
  request: RenderedAdoptionRequest<D>,
): Promise<RenderedAdoption<D>> {
  const { setup, source, revision, drifts, inputs } = request;
  if (drifts.length === 0) {
    return { files: new Map(), edited: [], unadopted: [], hadTransientError: false };
  }
  const purpose = { kind: "trial", inputs, running: inputs } as const;
  const { options } = new StackRenderer(toRenderable(setup, source), purpose);
  const { builds } = await selectSource(revision, options);
  const entries = await source.readRepositoryTree(revision);
  const draft = new DraftCommit(source, entries, options);
  const otherStacks = setup.otherStacksOnBranch();
  const sharedFiles = await SharedFiles.read(entries, source, otherStacks, setup.config);
  const deadlineMs = options.now() + SEARCH_MS_MAX;
  const hasChartDrift = drifts.some(({ file }) => !KUSTOMIZATION_FILE.test(file));
  const declaration = hasChartDrift ? await DeclarationEditor.open(request, draft) : undefined;
  // Start from the inline values in `source`: in a working tree, they may differ from those of the
  // running stack.
  if (declaration !== undefined) {
    draft.acceptHelmSettings(await declaration.helmSettingsWith(options.helm));
  }
  const search = new EditSearch<D>(
    { draft, sharedFiles, declaration, stack: setup.config },
    () => options.now() > deadlineMs || request.isCancelled?.() === true,
  );
  for (const [unit, unitDrifts] of Map.groupBy(drifts, ({ file }) => renderUnitOf(file))) {
    await search.run(
      builds.filter(({ path }) => renderUnitOf(path) === unit),
      unitDrifts.map(({ drift }) => drift),
    );
  }
  const edited: AdoptedDrift<D>[] = [];
  const unadopted: UnadoptedDrift<D>[] = [];
  for (const { drift, file } of drifts) {
    const outcome = search.outcomes.get(drift) ?? "render-failed";
    if (typeof outcome === "string") {
      unadopted.push({ drift, ...locateFailure(outcome, file, setup) });
    } else {
      const { text } = (await draft.open(outcome.path)) ?? {};
      await takeTurn();
      const line = await offload(text?.length ?? 0, lineOfEdit, outcome, text);
      edited.push({ drift, file: outcome.path, line });
    }
  }
  const { editedFiles: files, hadTransientError } = draft;
  return { files, edited, unadopted, hadTransientError };
}

/** `stack-setting`: the stack's own `kustomize` settings set the field. */
type SearchFailure = UnadoptedReason | "stack-setting";

/**
 * The reason and file to report for a drift that was not adopted. The file is the child's
 * declaration if the field may come from its settings or inline values.
 */
function locateFailure(
  reason: SearchFailure,
  file: string,
  { config: { helm, parent } }: StackSetup,
): { readonly reason: UnadoptedReason; readonly file: string } {
  if (reason === "stack-setting") return { reason: "kustomize", file: parent?.file ?? file };
  if (parent === undefined) return { reason, file };
  if (reason === "declaration") return { reason, file: parent.file };
  const mayComeFromInlineValues =
    parent.tool === undefined &&
    ["no-value", "no-values-file"].includes(reason) &&
    Object.keys(helm.values).length > 0;
  return mayComeFromInlineValues
    ? { reason: "inline-values", file: parent.file }
    : { reason, file };
}

/**
 * Names the group of builds that a file is rendered with: its kustomization, or all charts of the
 * stack, because they share the values files.
 */
function renderUnitOf(file: string): string {
  return KUSTOMIZATION_FILE.test(file) ? file : "charts";
}

/** Builds that are rendered together (see `renderUnitOf`), with the drifts of their objects. */
interface RenderUnit<D> {
  readonly builds: readonly SelectedFile[];
  readonly drifts: readonly D[];
  /** The objects as rendered with the edits accepted so far. */
  objects: readonly ParsedManifest[];
}

/** The search for one drift. */
interface Goal<D> {
  readonly drift: D;
  readonly unit: RenderUnit<D>;
  /** The hashes in the field that the render computes. No file may get them. */
  readonly computed: readonly string[];
}

/** Searches, for each drift, an edit that makes the build render the live value. */
class EditSearch<D extends AdoptableDrift> {
  readonly outcomes = new Map<D, SourceEdit | SearchFailure>();
  readonly #context: EditContext;
  readonly #shouldStop: () => boolean;

  constructor(context: EditContext, shouldStop: () => boolean) {
    this.#context = context;
    this.#shouldStop = shouldStop;
  }

  async run(builds: readonly SelectedFile[], drifts: readonly D[]): Promise<void> {
    const objects = this.#shouldStop() ? [] : await this.#context.draft.render(builds);
    if (objects === undefined) return;
    const unit = { builds, drifts, objects };
    for (const drift of drifts) {
      if (!this.outcomes.has(drift)) this.outcomes.set(drift, await this.#adopt(drift, unit));
    }
  }

  async #adopt(drift: D, unit: RenderUnit<D>): Promise<SourceEdit | SearchFailure> {
    if (this.#shouldStop()) return "search-limit";
    const field = findRenderedField(unit.objects, drift);
    if (typeof field === "string") return field;
    // The drift was checked against the active revision, but a working tree may encrypt or
    // substitute the value.
    const reason = findUnadoptableReason(drift, { manifest: field.object, includesRights: true });
    if (reason !== undefined) return reason;
    const { file } = field.object.location;
    const build = unit.builds.find(({ path }) => isWithin(file, folderOf(path))) ?? unit.builds[0];
    if (build === undefined) return "no-file";
    if (await isSetByStackSettings(field, drift, build, this.#context.draft)) {
      return "stack-setting";
    }
    const computed = await findComputedHashes(field, { ...unit, build }, this.#context.draft);
    if (replacesHash(field, computed)) return "computed";
    const goal = { drift, unit, computed };
    if (!KUSTOMIZATION_FILE.test(file)) return this.#adoptInValues(goal, field, build);
    const live = drift.live && withoutSuffixes(drift.live, computed);
    const fieldInOverlay = findRenderedField(unit.objects, { ...drift, live });
    if (typeof fieldInOverlay === "string") return fieldInOverlay;
    const scope = await findOverlayScope(fieldInOverlay, build, this.#context);
    if (typeof scope === "string") return scope;
    return (
      (await this.#tryEdits(goal, await findEdits(scope, TRIALS_PER_FIELD_MAX))) ?? "kustomize"
    );
  }

  /** Tries the stack's values file, and then the values in its HelmRelease or Application. */
  async #adoptInValues(
    goal: Goal<D>,
    field: RenderedField,
    chartFile: SelectedFile,
  ): Promise<SourceEdit | SearchFailure> {
    const { draft, declaration, stack } = this.#context;
    const { tool } = stack.parent ?? {};
    const file = await findValuesFile(chartFile, this.#context);
    if ((file ?? declaration) === undefined) return tool ? "declaration" : "no-values-file";
    const values = await readValues(chartFile, draft);
    if (values === undefined) return "render-failed";
    const scope = { kind: "values", field, files: file ? [file] : [], values } as const;
    const outcome = await this.#tryEdits(goal, await findEdits(scope, TRIALS_PER_FIELD_MAX));
    if (outcome !== undefined) return outcome;
    if (declaration === undefined) {
      return tool && Object.keys(draft.helm.values).length > 0 ? "declaration" : "no-value";
    }
    const changes = valuesChanges(field, declaration.values, values);
    return (await this.#tryEdits(goal, changes)) ?? "no-value";
  }

  async #prepareTrial(candidate: SourceEdit | ValueChange): Promise<Trial> {
    const { draft, declaration } = this.#context;
    if ("text" in candidate) {
      return {
        edit: candidate,
        helm: draft.helm,
        accept: async () => {
          await draft.acceptEdit(candidate);
          return candidate;
        },
      };
    }
    invariant(declaration !== undefined, "only a declaration has changes of inline values");
    const helm = await declaration.helmSettingsWith(draft.helm, candidate);
    return { helm, accept: async () => declaration.edit(candidate) };
  }

  /**
   * Keeps the first candidate that renders the live value and changes only drifted fields. If none
   * does, returns the reason, or `undefined` if there is no specific one.
   */
  async #tryEdits(
    { drift, unit, computed }: Goal<D>,
    candidates: Iterable<SourceEdit | ValueChange>,
  ): Promise<SourceEdit | UnadoptedReason | undefined> {
    const { draft } = this.#context;
    const triedTexts = new Set<string>();
    let reason: UnadoptedReason | undefined;
    for (const candidate of candidates) {
      if (triedTexts.size === TRIALS_PER_FIELD_MAX) break;
      if (this.#shouldStop()) return "search-limit";
      const text = textOf(candidate);
      if (triedTexts.has(text)) continue;
      triedTexts.add(text);
      const { edit, helm, accept } = await this.#prepareTrial(candidate);
      const trialObjects = await draft.render(unit.builds, edit, { helm });
      if (trialObjects === undefined) continue;
      const renderedObjects = withEarlierHashes(unit.objects, trialObjects, unit.drifts);
      const { adopted, isExact } = compareRenders(unit.objects, renderedObjects, unit.drifts);
      if (!adopted.includes(drift)) continue;
      reason = isExact ? "computed" : "side-effects";
      if (!isExact || computed.some((hash) => text.includes(hash))) continue;
      const editOrReason = await accept();
      if (typeof editOrReason === "string") return editOrReason;
      draft.acceptHelmSettings(helm);
      unit.objects = renderedObjects;
      for (const each of adopted) this.outcomes.set(each, editOrReason);
      return editOrReason;
    }
    return reason;
  }
}

function textOf(candidate: SourceEdit | ValueChange): string {
  return "text" in candidate ? candidate.text : JSON.stringify(candidate);
}

/** A candidate edit, ready to be rendered: an edited file, or Helm settings with changed inline values. */
interface Trial {
  readonly edit?: SourceEdit;
  readonly helm: HelmSettings;
  /** Adds the edit to the draft commit, or returns why no file can be edited. */
  readonly accept: () => Promise<SourceEdit | UnadoptedReason>;
}
