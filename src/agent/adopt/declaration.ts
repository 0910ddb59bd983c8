import { findDefinitions } from "../../core/compat/definitions.ts";
import { findInlineValues } from "../../core/compat/tools/inline-values.ts";
import { isSetStack, type StackConfig } from "../../core/config/agent-config.ts";
import type { UnadoptedReason } from "../../core/drift/adopt/adoption.ts";
import {
  type InlineValues,
  overlapsVariable,
} from "../../core/drift/adopt/built/declared-values.ts";
import { compareRenders } from "../../core/drift/adopt/built/render-comparison.ts";
import type { SourceEdit, SourceText } from "../../core/drift/adopt/built/source-edit.ts";
import { type ValueChange, withChange } from "../../core/drift/adopt/text/text-change.ts";
import {
  hasManifestExtension,
  KUSTOMIZATION_FILE,
  type SelectedFile,
} from "../../core/manifests/files/selection.ts";
import { folderOf, isWithin, normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../core/manifests/manifest.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../core/model/object/json.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { offload } from "../../workers/pool.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { takeTurn } from "../runtime/turns.ts";
import type { CheckOutOptions } from "../source/checkout.ts";
import { InputSources } from "../source/input-sources.ts";
import { StackInputs } from "../source/inputs.ts";
import { selectSource } from "../source/render/files.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import { findEdits } from "./candidates.ts";
import { type DraftCommit, readEditable } from "./draft-commit.ts";
import { draftSource } from "./draft-source.ts";
import { SharedFiles } from "./shared-files.ts";

/** The most edits that are tried for one change of a value. Each takes a render of the parent stack. */
const TRIALS_MAX = 8;
/** The most files that are searched for a second declaration of the parent stack. */
const FILES_MAX = 5_000;

interface Request {
  readonly setup: StackSetup;
  readonly source: SourcePort;
  readonly revision: string;
}

/** The file or kustomization in the parent stack that renders the HelmRelease or Application. */
interface ParentBuild {
  readonly setup: StackSetup;
  readonly options: CheckOutOptions;
  readonly file: SelectedFile;
  /** The files that the build reads. Those in its own folder come first. */
  readonly paths: readonly string[];
}

interface RenderedDeclaration extends InlineValues {
  readonly objects: readonly ParsedManifest[];
}

/** Edits the inline Helm values in the HelmRelease or Application that declares a stack. */
export class DeclarationEditor {
  readonly #request: Request;
  readonly #draft: DraftCommit;
  readonly #parentBuild: ParentBuild;
  #rendered: RenderedDeclaration;

  /**
   * Finds and renders the declaration. Returns `undefined` unless it comes from a manifest or
   * kustomization in the stack's commit: an ApplicationSet's or chart's output has no text to edit.
   * @throws {AgentError}
   */
  static async open(request: Request, draft: DraftCommit): Promise<DeclarationEditor | undefined> {
    const build = await findParentBuild(request, draft);
    if (build === undefined) return undefined;
    const outputs = await draft.renderUnparsed([build.file], undefined, build.options);
    const objects = await draft.parse(outputs, build.options);
    const rendered = await findRenderedValues(objects, request.setup.config);
    if (rendered === undefined) return undefined;
    const folder = folderOf(build.file.path);
    const paths = [...new Set([build.file.path, ...outputs.accessedPaths])].toSorted(
      (a, b) => Number(isWithin(b, folder)) - Number(isWithin(a, folder)),
    );
    return new DeclarationEditor(request, draft, { ...build, paths }, rendered);
  }

  private constructor(
    request: Request,
    draft: DraftCommit,
    build: ParentBuild,
    rendered: RenderedDeclaration,
  ) {
    this.#request = request;
    this.#draft = draft;
    this.#parentBuild = build;
    this.#rendered = rendered;
  }

  /** The declaration's inline Helm values, with the accepted edits. */
  get values(): JsonObject {
    return this.#rendered.values;
  }

  /** The Helm settings with the inline values, and `change` if given. @throws {ClusterError} */
  async helmSettingsWith(
    appliedSettings: HelmSettings,
    change?: ValueChange,
  ): Promise<HelmSettings> {
    const { config, ports } = this.#request.setup;
    const changedValues = change === undefined ? this.values : withChange(this.values, change);
    const values = isJsonObject(changedValues) ? changedValues : {};
    const { chart, unpinned } = appliedSettings;
    const helm = { ...config.helm, chart, unpinned, values };
    return (await new InputSources(config, ports.cluster).read(helm)).helm;
  }

  /**
   * Finds a file edit that makes the parent stack render this change and no other, and adds it to
   * the draft commit. Returns the reason `rendered` if the value comes from a variable, and
   * `declaration` if no edit works.
   */
  async edit(change: ValueChange): Promise<SourceEdit | UnadoptedReason> {
    const before = this.#rendered;
    if (overlapsVariable(before, change)) return "rendered";
    const { file, options } = this.#parentBuild;
    const files = await this.#openUnsharedFiles();
    const overlay = files.find(({ path }) => path === file.path && KUSTOMIZATION_FILE.test(path));
    const { objects: _, ...inline } = before;
    const scope = { kind: "inline-values", inline, change, files, overlay } as const;
    for (const edit of await findEdits(scope, TRIALS_MAX)) {
      const objects = await this.#draft.render([file], edit, options);
      const after = await findRenderedValues(objects, this.#request.setup.config);
      if (after === undefined || !changesOnlyValues(before, after, change)) continue;
      await this.#draft.acceptEdit(edit);
      this.#rendered = after;
      return edit;
    }
    return "declaration";
  }

  /** Opens the build's editable files that may hold the values and that nothing else reads. */
  async #openUnsharedFiles(): Promise<readonly SourceText[]> {
    const { setup, paths } = this.#parentBuild;
    const { source } = this.#request;
    if (await this.#isParentDeclaredTwice()) return [];
    const entries = [...this.#draft.entries.values()];
    const otherStacks = setup.otherStacksOnBranch();
    const sharedFiles = await SharedFiles.read(entries, source, otherStacks, setup.config);
    const { kind } = this.#rendered.object.id;
    const files: SourceText[] = [];
    for (const path of paths.filter((each) => !sharedFiles.isSharedTransitively(each, paths))) {
      const mayHoldValues =
        KUSTOMIZATION_FILE.test(path) || (await this.#read(path)).includes(kind);
      const file = mayHoldValues ? await this.#draft.open(path) : undefined;
      if (file !== undefined) files.push(file);
    }
    return files;
  }

  /**
   * Whether a second Kustomization or Application, such as another cluster's, names the parent
   * stack's folder, and so shares all its files.
   */
  async #isParentDeclaredTwice(): Promise<boolean> {
    const { source, parent } = this.#parentBuild.setup.config;
    if (parent?.tool === undefined) return false;
    const folder = normalizeFolder(source.path);
    let count = 0;
    for (const { path } of [...this.#draft.entries.values()]
      .filter(hasManifestExtension)
      .slice(0, FILES_MAX)) {
      const text = await this.#read(path);
      if (!text.includes(folder)) continue;
      await takeTurn();
      const definitions = await offload(text.length, findDefinitions, { path, text }, [
        parent.tool.id.kind,
      ]);
      count += definitions.filter(({ value }) => {
        const spec = valueAt(value, "spec");
        return [spec, valueAt(spec, "source"), ...listAt(spec, "sources")]
          .flatMap((each) => textAt(each, "path") ?? [])
          .some((each) => normalizeFolder(each) === folder);
      }).length;
    }
    return count > 1;
  }

  async #read(path: string): Promise<string> {
    const entry = this.#draft.entries.get(path);
    if (entry?.kind !== "file") return "";
    return (await readEditable(this.#request.source, entry.oid)) ?? "";
  }
}

async function findParentBuild(
  { setup: child, source, revision }: Request,
  { entries }: DraftCommit,
): Promise<Omit<ParentBuild, "paths"> | undefined> {
  const { parent } = child.config;
  const config = child.stacks.current.get(parent?.name ?? "");
  if (parent?.tool === undefined || !parent.sharesCommit) return undefined;
  if (config === undefined || isSetStack(config)) return undefined;
  const setup = child.readOnlySetupOf(config, { openOtherSource: () => source });
  const { options } = new StackRenderer(toRenderable(setup), {
    kind: "trial",
    inputs: await new InputSources(config, setup.ports.cluster).read(),
    running: (await new StackInputs(setup).readLastApplied())?.options,
  });
  // `source.readTree` lists only the child's folder, so select from the whole repository instead.
  const repository = draftSource(source, entries);
  const { plain, builds } = await selectSource(revision, { ...options, source: repository });
  const file = [...plain, ...builds].find(({ path }) => path === parent.file);
  return file && { setup, options, file };
}

async function findRenderedValues(
  objects: readonly ParsedManifest[] | undefined,
  { name, parent }: StackConfig,
): Promise<RenderedDeclaration | undefined> {
  if (objects === undefined || parent?.tool === undefined) return undefined;
  const { id } = parent.tool;
  const namesakes = objects.filter((each) => each.id.name === id.name);
  const inline = await offload(
    JSON.stringify(namesakes).length,
    findInlineValues,
    namesakes,
    id,
    name,
  );
  return inline && { ...inline, objects };
}

function changesOnlyValues(
  before: RenderedDeclaration,
  after: RenderedDeclaration,
  change: ValueChange,
): boolean {
  function withoutValues(declaration: RenderedDeclaration): readonly ParsedManifest[] {
    const { objects, object, steps } = declaration;
    const body = withChange(object.body, { kind: "set", steps, value: null });
    return objects.map((each) =>
      each === object && isJsonObject(body) ? { ...each, body } : each,
    );
  }
  return (
    isJsonEqual(withChange(before.values, change), after.values) &&
    compareRenders(withoutValues(before), withoutValues(after), []).isExact
  );
}
