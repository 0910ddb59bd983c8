import type { StackConfig } from "../../../core/config/agent-config.ts";
import { CIPHERTEXT } from "../../../core/manifests/files/ciphertext.ts";
import { entriesInFootprint, type Footprint } from "../../../core/manifests/files/footprint.ts";
import { normalizeFolder, type TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { type FileText, listReplacements } from "../../../core/release/versions/replacements.ts";
import { listInRepository } from "../../../core/release/versions/targets.ts";
import { isStepAhead } from "../../../core/release/versions/trial.ts";
import {
  describeChanges,
  describeMove,
  findWanted,
  listAbsent,
  listCharts,
  listKept,
  listMoves,
  listUntested,
  type Origin,
  type VersionMove,
} from "../../../core/release/versions/versions.ts";
import { readEditable } from "../../adopt/draft-commit.ts";
import { draftSource, indexByPath } from "../../adopt/draft-source.ts";
import { SEARCH_MS_MAX } from "../../adopt/rendered-adoption.ts";
import { SharedFiles } from "../../adopt/shared-files.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { namesPath } from "../../source/render/published-chart.ts";
import type { RenderSource } from "../../source/render/selection-options.ts";
import { type AdditionContext, listAdditions } from "./additions.ts";
import type { PromotionTarget, TargetFault, TargetRenderer } from "./target.ts";

/** How many mentions of one version are tried. Each takes a render. */
const TRIALS_MAX = 30;

export interface SearchRequest {
  readonly setup: StackSetup;
  readonly renderer: TargetRenderer;
  readonly target: StackConfig;
  readonly origin: Origin;
  readonly source: RenderSource;
  readonly commit: string;
  readonly entries: readonly TreeEntry[];
}

export type SearchResult =
  | { readonly kind: "refused"; readonly reason: string }
  /** The target has no place for the origin's versions, or those that it lacks have not run. */
  | { readonly kind: "unrelated"; readonly reason: string }
  | {
      /** `files` is empty if the target has the versions already. */
      readonly kind: "edits";
      readonly files: ReadonlyMap<string, string>;
      readonly changes: readonly string[];
      /** The origin's versions that are left out, and why. */
      readonly omitted: readonly string[];
      /** The paths that the result depends on. */
      readonly footprint: Footprint;
    };

interface Step extends AdditionContext {
  readonly origin: Origin;
}

interface ReadFile extends FileText {
  /** Why it must not be edited. */
  readonly obstacle: string | undefined;
}

/**
 * Finds the file edits that give the target all of the origin's versions, or none. It tries one edit after another,
 * and keeps each that a render proves to be a step ahead. Methods throw `AgentError`.
 */
export class VersionSearch {
  readonly #request: SearchRequest;
  readonly #deadlineMs: number;
  #files: ReadonlyMap<string, string> = new Map();
  /** Why the last trial could not be rendered. */
  #fault = "";

  constructor(request: SearchRequest) {
    this.#request = request;
    this.#deadlineMs = request.setup.ports.clock.now() + SEARCH_MS_MAX;
  }

  async run(): Promise<SearchResult> {
    const first = await this.#render(this.#files);
    if ("fault" in first) {
      return first.cause === "missing"
        ? { kind: "unrelated", reason: first.fault }
        : { kind: "refused", reason: `it cannot be rendered: ${first.fault}` };
    }
    const origin = {
      ...this.#request.origin,
      kept: listKept(first.versions, this.#request.origin),
    };
    const untested = listUntested(first.versions, origin);
    if (untested.length > 0 && listMoves(first.versions, origin).length === 0) {
      return { kind: "unrelated", reason: `it lacks only ${untested.join("; ")}` };
    }
    if (!first.versions.some((each) => findWanted(each, { ...origin, newest: [] }))) {
      return { kind: "unrelated", reason: explainUnrelated(first) };
    }
    const sharedFiles = await this.#readSharedFiles(first);
    let target = first;
    for (;;) {
      const [move] = listMoves(target.versions, origin);
      if (move === undefined) break;
      const read = await this.#readFiles(target, sharedFiles);
      const editable = read.filter(({ obstacle }) => obstacle === undefined);
      const next = await this.#advance(move, { editable, origin, sharedFiles, target });
      if (next === undefined) return this.#explainFailure(move, target, read);
      target = next;
    }
    const changes = describeChanges(first.versions, target.versions);
    const footprint = [...footprintOf(first), ...footprintOf(target)];
    const omitted = [...untested, ...listAbsent(target.versions, origin)];
    return { kind: "edits", files: this.#files, changes, omitted, footprint };
  }

  /** An existing mention is replaced first, so that no entry ends up overridden by another. */
  async #advance(move: VersionMove, context: Step): Promise<PromotionTarget | undefined> {
    const { editable, target } = context;
    const names = [move.from.name, target.config.parent?.tool?.id.name ?? target.config.name];
    this.#fault = "";
    return (
      (await this.#tryEach(listReplacements(move, editable, names, "parts"), move, context)) ??
      (await this.#tryEach(
        followsRange(target) ? [] : await listAdditions(move, context),
        move,
        context,
      )) ??
      this.#tryEach(listReplacements(move, editable, names, "joined"), move, context)
    );
  }

  async #tryEach(
    edits: readonly FileText[],
    move: VersionMove,
    { editable, origin, target }: Step,
  ): Promise<PromotionTarget | undefined> {
    const { setup } = this.#request;
    const allowed = edits.filter(({ path }) => editable.some((each) => each.path === path));
    for (const { path, text } of uniqueBy(allowed, (each) => each.text).slice(0, TRIALS_MAX)) {
      if (setup.ports.clock.now() > this.#deadlineMs) {
        throw new SourceError("timed-out", "the search for the lines to change took too long");
      }
      const files = new Map(this.#files).set(path, text);
      const trial = await this.#render(files);
      if ("fault" in trial) this.#fault ||= trial.fault;
      else if (isStepAhead([target, trial], move, origin)) {
        this.#files = files;
        return trial;
      }
    }
    return undefined;
  }

  async #render(files: ReadonlyMap<string, string>): Promise<PromotionTarget | TargetFault> {
    const { commit, entries, renderer, setup, source, target } = this.#request;
    const tree = indexByPath(entries);
    const texts = new Map<string, string>();
    for (const [path, text] of files) {
      const oid = setup.ports.digest(text);
      tree.set(path, { path, kind: "file", oid });
      texts.set(oid, text);
    }
    const result = await renderer.render(target, draftSource(source, tree, texts), commit);
    if ("fault" in result && result.cause === "transient") {
      throw new SourceError("unreachable", result.fault);
    }
    return result;
  }

  async #readSharedFiles({ ancestors, config }: PromotionTarget): Promise<SharedFiles> {
    const { entries, setup, source, target } = this.#request;
    const isOwn = setup.stacks.current.get(target.name) !== undefined;
    const own = isOwn ? [...ancestors.map((each) => each.config.name), config.name] : [];
    const others = listInRepository(setup.config, setup.stacks.current).filter(
      ({ name, parent }) =>
        !own.includes(name) && !(isOwn && parent?.lineage.includes(config.name)),
    );
    return SharedFiles.read(entries, source, others);
  }

  /** The files that the target or its ancestors read. */
  async #readFiles(
    target: PromotionTarget,
    sharedFiles: SharedFiles,
  ): Promise<readonly ReadFile[]> {
    const { entries, source } = this.#request;
    const { helm, source: own } = target.config;
    const read = entriesInFootprint(footprintOf(target), entries);
    const paths = read.map(({ path }) => path);
    const folder = normalizeFolder(own.path);
    const files = read
      .filter(({ kind }) => kind === "file")
      .map(async ({ oid, path }) => {
        const text = this.#files.get(path) ?? (await readEditable(source, oid));
        // Each environment may have a values file in the folder of a chart that all of them share.
        const isValuesFile = helm.valuesFiles.some((each) => namesPath(folder, each, path));
        const isDefaults = helm.chart === undefined && path === `${folder}/values.yaml`;
        const isShared =
          isValuesFile && !isDefaults
            ? sharedFiles.isFileShared(path, `${folder}/Chart.yaml`)
            : sharedFiles.isSharedTransitively(path, paths);
        return { path, text: text ?? "", obstacle: findObstacle(text, isShared) };
      });
    return Promise.all(files);
  }

  #explainFailure(
    move: VersionMove,
    target: PromotionTarget,
    read: readonly ReadFile[],
  ): SearchResult {
    const change = describeMove(move);
    if (this.#fault !== "") {
      return {
        kind: "refused",
        reason: `it cannot be rendered with the ${change}: ${this.#fault}`,
      };
    }
    if (followsRange(target)) {
      return {
        kind: "unrelated",
        reason: "it follows a range of chart versions, which choose its images",
      };
    }
    const { field, tag } = move.from;
    const blocked = read.filter(({ obstacle }) => obstacle !== undefined);
    const file =
      blocked.find(({ text }) => tag !== "" && text.includes(tag)) ??
      blocked.find(({ path }) => path === field?.object.location.file);
    const cause = file ? `; ${file.path} ${file.obstacle}` : "";
    const reason = `no edit of the files that only it reads makes this change and no other: ${change}${cause}`;
    return { kind: "refused", reason };
  }
}

/** A value that is added for an image would then outlast the chart's next version. */
function followsRange({ config: { helm } }: PromotionTarget): boolean {
  return helm.chart !== undefined && listCharts(helm.chart, []).length === 0;
}

function findObstacle(text: string | undefined, isShared: boolean): string | undefined {
  if (text === undefined) return "is not UTF-8 text of at most 4 MiB";
  if (CIPHERTEXT.test(text)) return "is encrypted";
  return isShared ? "is also read by another stack or kustomization" : undefined;
}

function footprintOf(target: PromotionTarget): Footprint {
  return [...target.ancestors, target].flatMap(({ checkout }) => checkout.footprint ?? ["."]);
}

function explainUnrelated({ checkout }: PromotionTarget): string {
  return checkout.declarations?.children.length
    ? "it declares several stacks, and none is clearly the counterpart; name that stack, or the file that declares it"
    : "it uses no image or chart of which this stack has a fixed version";
}
