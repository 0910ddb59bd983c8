import type {
  AdoptableDrift,
  AdoptedDrift,
  UnadoptedDrift,
  UnadoptedReason,
} from "../../core/drift/adopt/adoption.ts";
import {
  findAdditionFault,
  listPlaces,
  type Place,
  withResource,
} from "../../core/drift/adopt/built/new-file.ts";
import { renderYaml } from "../../core/drift/adopt/built/source-edit.ts";
import { isBuilt } from "../../core/drift/adopt/eligibility.ts";
import { lastSegmentOf, type TreeEntry } from "../../core/manifests/files/source-tree.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { offload } from "../../workers/pool.ts";
import { takeTurn } from "../runtime/turns.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import { readEditable } from "./draft-commit.ts";
import { draftSource, indexByPath } from "./draft-source.ts";
import { type RenderedAdoption, SEARCH_MS_MAX, type TrialRequest } from "./rendered-adoption.ts";
import { SharedFiles } from "./shared-files.ts";

/** A folder's ignore rules may leave out a file that the next folder takes. */
const PLACES_MAX = 3;

type Texts = ReadonlyMap<string, string>;

interface NewFilesRequest<D extends AdoptableDrift> extends TrialRequest {
  /** Of the class `created`. */
  readonly drifts: readonly D[];
  /** The edits of fields, on top of which the files are added. */
  readonly editedFiles: Texts;
}

/**
 * Gives each new object a file, and a line in the stack's kustomization. A file is kept only if the
 * whole stack then renders exactly that object more.
 * @returns `editedFiles` with these changes.
 * @throws {AgentError}
 */
export async function adoptInNewFiles<D extends AdoptableDrift>(
  request: NewFilesRequest<D>,
): Promise<RenderedAdoption<D>> {
  const { setup, source, revision, drifts } = request;
  const entries = await source.readRepositoryTree(revision);
  const shared = await SharedFiles.read(entries, source, setup.otherStacksOnBranch(), setup.config);
  const search = new PlaceSearch(request, entries, shared);
  await search.start();
  const edited: AdoptedDrift<D>[] = [];
  const unadopted: UnadoptedDrift<D>[] = [];
  for (const drift of drifts) {
    const outcome = await search.add(drift);
    if (typeof outcome === "string") unadopted.push({ drift, reason: outcome });
    else edited.push({ drift, file: outcome.path, line: 1 });
  }
  return { files: search.files, edited, unadopted, hadTransientError: search.hadTransientError };
}

class PlaceSearch {
  /** The changed and new files that were accepted so far. */
  files: Texts;
  hadTransientError = false;
  /** The render with `files`. */
  #desired: DesiredState | undefined;
  #renderCount = 0;
  readonly #request: TrialRequest;
  readonly #entries: ReadonlyMap<string, TreeEntry>;
  readonly #shared: SharedFiles;
  readonly #renderer: StackRenderer;
  readonly #deadlineMs: number;

  constructor(
    request: NewFilesRequest<AdoptableDrift>,
    entries: readonly TreeEntry[],
    shared: SharedFiles,
  ) {
    const { setup, source, revision } = request;
    // A trial is no revision: it needs no digests, and its secrets are those of the running one.
    const { digests: _, onSecrets: __, ...running } = request.inputs;
    const inputs = { ...running, suffixCommit: running.suffixCommit ?? revision };
    this.files = request.editedFiles;
    this.#request = request;
    this.#entries = indexByPath(entries);
    this.#shared = shared;
    const purpose = { kind: "trial", inputs, running } as const;
    this.#renderer = new StackRenderer(toRenderable(setup, source), purpose);
    this.#deadlineMs = setup.ports.clock.now() + SEARCH_MS_MAX;
  }

  async start(): Promise<void> {
    this.#desired = await this.#render(this.files);
  }

  /** @returns the place that was accepted, or the reason of the likeliest one. */
  async add(drift: AdoptableDrift): Promise<Place | UnadoptedReason> {
    const before = this.#desired;
    if (before === undefined) return "render-failed";
    const { manifests } = before;
    // A working tree may have it already.
    if (manifests[indexOfKey(manifests, objectKey(drift.id))] !== undefined) return "already";
    const paths = new Set([...this.#entries.keys(), ...this.files.keys()]);
    let reason: UnadoptedReason | undefined;
    for (const place of listPlaces(drift.id, manifests, paths).slice(0, PLACES_MAX)) {
      const { setup, isCancelled } = this.#request;
      if (setup.ports.clock.now() > this.#deadlineMs || isCancelled?.()) return "search-limit";
      const fault = await this.#try(drift, place, before);
      if (fault === undefined) return place;
      reason ??= fault;
    }
    return reason ?? (manifests.some(isBuilt) ? "chart" : "not-selected");
  }

  async #try(
    { id, live: body = null }: AdoptableDrift,
    { path, kustomization }: Place,
    before: DesiredState,
  ): Promise<UnadoptedReason | undefined> {
    await takeTurn();
    if (this.#shared.isBuildShared(kustomization ?? path)) return "shared-base";
    const files = new Map(this.files).set(path, renderYaml(body));
    if (kustomization !== undefined) {
      const text = await this.#read(kustomization);
      if (text === undefined) return "no-file";
      const resource = lastSegmentOf(path);
      const listing = await offload(text.length, withResource, kustomization, text, resource);
      if (listing === undefined) return "no-safe-edit";
      files.set(kustomization, listing);
    }
    const after = await this.#render(files);
    if (after === undefined || after.graph.refused.size > before.graph.refused.size) {
      return "invalid-commit";
    }
    const fault = findAdditionFault(before.manifests, after.manifests, { id, body });
    if (fault !== undefined) return fault;
    this.files = files;
    this.#desired = after;
    return undefined;
  }

  async #read(path: string): Promise<string | undefined> {
    const entry = this.#entries.get(path);
    if (entry?.kind !== "file") return undefined;
    return this.files.get(path) ?? readEditable(this.#request.source, entry.oid);
  }

  /** Renders the whole stack, because the choice of files is a part of the proof. */
  async #render(files: Texts): Promise<DesiredState | undefined> {
    const { setup, source } = this.#request;
    const tree = new Map(this.#entries);
    const texts = new Map<string, string>();
    // The renders share a cache, whose keys are the ids of blobs and commits.
    for (const [path, text] of files) {
      const oid = `draft:${setup.ports.digest(text)}`;
      tree.set(path, { path, kind: "file", oid });
      texts.set(oid, text);
    }
    this.#renderCount += 1;
    const result = await this.#renderer.render(`draft-${this.#renderCount}`, {
      source: draftSource(source, tree, texts),
    });
    this.hadTransientError ||= !result.ok && result.retryAtMs !== undefined;
    return result.ok ? result.value.desired : undefined;
  }
}
