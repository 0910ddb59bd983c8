import {
  type AdoptableDrift,
  type Adoption,
  isInGit,
  isSettledByGit,
  type UnadoptedDrift,
  type UnadoptedReason,
} from "../../core/drift/adopt/adoption.ts";
import { findRenderedField } from "../../core/drift/adopt/built/render-comparison.ts";
import { findUnadoptableReason, isBuilt } from "../../core/drift/adopt/eligibility.ts";
import { joinAdoptions, planAdoption } from "../../core/drift/adopt/plan.ts";
import { editsOverlap } from "../../core/drift/edits.ts";
import { objectOf } from "../../core/edits/proposals/proposal.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { lengthOf, offload } from "../../workers/pool.ts";
import { findGateClosingEdits } from "./closed-gates.ts";
import { withNewObjects } from "./new-objects.ts";
import { type Fault, findFault } from "./proof.ts";
import type { EditAdoptionRequest } from "./request.ts";

type Edit<D> = readonly D[];

/**
 * Plans the file edits that copy manual edits into Git. An edit is adopted whole or not at all, and
 * only if the API server accepts its result.
 * @throws {AgentError}
 */
export async function adoptEdits<D extends AdoptableDrift>(
  request: EditAdoptionRequest<D>,
): Promise<Adoption<D>> {
  const edits = request.edits.filter((edit) => edit.every((drift) => drift.class !== "created"));
  return withNewObjects(await new EditAdoption({ ...request, edits }).run(), request);
}

type Refusals<D extends AdoptableDrift> = Map<D, UnadoptedDrift<D>>;

class EditAdoption<D extends AdoptableDrift> {
  readonly #request: EditAdoptionRequest<D>;
  /** The drifts that no file edit adopts, whichever other edits are adopted. */
  readonly #refusals: Refusals<D> = new Map();
  /** The added fields that no file can get, and that the server adds by itself. */
  readonly #defaults = new Set<D>();
  readonly #faults = new Map<string, Fault | undefined>();
  readonly #texts = new Map<string, string | undefined>();

  constructor(request: EditAdoptionRequest<D>) {
    this.#request = request;
  }

  /** A round that leaves a part of an edit in the files is repeated without that edit, so the rounds end. */
  async run(): Promise<Adoption<D>> {
    const drifts = this.#request.edits.flat();
    for (const drift of drifts) {
      const reason = this.#findObstacle(drift);
      if (reason !== undefined) this.#refusals.set(drift, this.#refuse(drift, { reason }));
    }
    for (;;) {
      const candidates = this.#request.edits.filter((edit) => this.#isAdoptable(edit));
      const faults = await this.#prove(candidates);
      const proved = candidates.filter((edit) => !edit.some((drift) => faults.has(drift)));
      const { files, edited, unadopted } = await this.#editFiles(this.#missingFrom(proved));
      for (const each of unadopted) this.#refusals.set(each.drift, each);
      for (const edit of proved) await this.#omitServerDefaults(edit);
      this.#refuseGateClosing(proved.filter((edit) => !this.#isRefused(edit)));
      const failed = proved.filter((edit) => this.#isRefused(edit)).flat();
      // The object's other edits were proved together with the failed one, or gave way to it.
      const failedKeys = new Set(failed.map(({ id }) => objectKey(id)));
      const others = [...edited.map(({ drift }) => drift), ...faults.keys()];
      if (others.some(({ id }) => failedKeys.has(objectKey(id)))) continue;
      const adopted = new Set(edited.map(({ drift }) => drift));
      const leftOut = drifts
        .filter((drift) => !adopted.has(drift) && !this.#defaults.has(drift))
        .map(
          (drift) =>
            this.#refusals.get(drift) ??
            faults.get(drift) ??
            this.#refuse(drift, { reason: "same-edit" }),
        );
      return joinAdoptions([{ files, edited, unadopted: leftOut }], drifts);
    }
  }

  #manifestOf({ id }: D): Manifest | undefined {
    const { manifests } = this.#request;
    return manifests[indexOfKey(manifests, objectKey(id))];
  }

  /** Why a drift is not adopted, as far as the manifest shows it. */
  #findObstacle(drift: D): UnadoptedReason | undefined {
    const { includesRights, findExclusion } = this.#request;
    const manifest = this.#manifestOf(drift);
    if (manifest === undefined) return "no-manifest";
    const exclusion = findExclusion(drift);
    const reason = findUnadoptableReason(drift, { manifest, includesRights }) ?? exclusion;
    // A change that someone had to commit by hand is finished too. Excluded values cannot be compared.
    const isComparable = exclusion === undefined && reason !== "secret" && drift.path !== "";
    const field = isComparable ? findRenderedField([manifest], drift) : undefined;
    return typeof field === "string" && isSettledByGit(field) ? field : reason;
  }

  #refuse(drift: D, fault: Fault): UnadoptedDrift<D> {
    const manifest = this.#manifestOf(drift);
    if (manifest === undefined) return { drift, ...fault };
    const { file, line } = manifest.location;
    return { drift, ...fault, file, ...(isBuilt(manifest) ? {} : { line }) };
  }

  #isRefused(edit: Edit<D>): boolean {
    return edit.some((drift) => !isInGit(this.#refusals.get(drift)?.reason ?? "already"));
  }

  #isAdoptable(edit: Edit<D>): boolean {
    return !this.#isRefused(edit) && this.#missingFrom([edit]).length > 0;
  }

  /** The drifts of these edits that Git does not have yet. */
  #missingFrom(edits: readonly Edit<D>[]): readonly D[] {
    return edits.flat().filter((drift) => !this.#refusals.has(drift) && !this.#defaults.has(drift));
  }

  /**
   * Finds the edits that must be left out for the others to work. If those of one object fail
   * together, each is added in turn, because an edit may build on an earlier one.
   */
  async #prove(edits: readonly Edit<D>[]): Promise<Refusals<D>> {
    const faults: Refusals<D> = new Map();
    const refuse = (edit: Edit<D>, fault: Fault): void => {
      for (const drift of edit) faults.set(drift, this.#refuse(drift, fault));
    };
    for (const ofObject of Map.groupBy(edits, (drifts) => objectOf({ drifts })).values()) {
      const current: Edit<D>[] = [];
      for (const edit of ofObject.toReversed()) {
        if (editsOverlap(edit, current.flat())) refuse(edit, { reason: "superseded" });
        else current.unshift(edit);
      }
      if ((await this.#findFault(current)) === undefined) continue;
      const accepted: Edit<D>[] = [];
      for (const edit of current) {
        const fault = await this.#findFault([...accepted, edit]);
        if (fault === undefined) accepted.push(edit);
        else refuse(edit, fault);
      }
    }
    return faults;
  }

  /**
   * An edit includes the defaults that it brought, as when a Service becomes a NodePort. It is whole
   * without them, if the server adds them again.
   */
  async #omitServerDefaults(edit: Edit<D>): Promise<void> {
    const refused = edit.filter((drift) => this.#isRefused([drift]));
    const drifts = this.#missingFrom([edit]);
    const manifest = drifts[0] && this.#manifestOf(drifts[0]);
    const areAdditions = refused.length > 0 && refused.every((each) => each.class === "added");
    if (manifest === undefined || !areAdditions) return;
    if ((await findFault(manifest, { drifts, defaults: refused }, this.#request)) !== undefined) {
      return;
    }
    for (const drift of refused) {
      this.#refusals.delete(drift);
      this.#defaults.add(drift);
    }
  }

  #refuseGateClosing(edits: readonly Edit<D>[]): void {
    const { manifests, edges, setup } = this.#request;
    const commit = { manifests, edges, versionPaths: setup.rules.versionPaths };
    for (const [edit, other] of findGateClosingEdits(edits, commit)) {
      const fault = { reason: "closed-gate", detail: objectKey(other) } as const;
      for (const drift of edit) this.#refusals.set(drift, this.#refuse(drift, fault));
    }
  }

  async #findFault(edits: readonly Edit<D>[]): Promise<Fault | undefined> {
    const key = edits.map((edit) => this.#request.edits.indexOf(edit)).join();
    const drifts = this.#missingFrom(edits);
    const manifest = drifts[0] && this.#manifestOf(drifts[0]);
    if (manifest !== undefined && !this.#faults.has(key)) {
      this.#faults.set(key, await findFault(manifest, { drifts, defaults: [] }, this.#request));
    }
    return this.#faults.get(key);
  }

  async #editFiles(drifts: readonly D[]): Promise<Adoption<D>> {
    const { setup, includesRights, budget, readFile, adoptBuilt } = this.#request;
    const located = drifts.flatMap((drift) => {
      const manifest = this.#manifestOf(drift);
      return manifest ? { drift, manifest, file: manifest.location.file } : [];
    });
    const plain = located.filter(({ manifest }) => !isBuilt(manifest));
    const files = new Map<string, string>();
    for (const { file } of plain) {
      if (!this.#texts.has(file)) this.#texts.set(file, await readFile(file));
      setOrDelete(files, file, this.#texts.get(file));
    }
    // Each edit may parse its file again.
    const length = lengthOf(plain.map(({ file }) => files.get(file) ?? ""));
    const planned = await offload(length, planAdoption<D & { index: number }>, {
      manifests: plain.map(({ manifest }) => manifest),
      drifts: plain.map(({ drift }, index) => ({ ...drift, index })),
      files,
      includesRights,
      profile: setup.rules.profile,
      ...(budget && { budget }),
    });
    if (budget !== undefined) Object.assign(budget, planned.budget);
    // Drifts are compared by identity.
    function withOriginal<Each extends { drift: D & { index: number } }>(
      each: Each,
    ): Omit<Each, "drift"> & { drift: D } {
      return { ...each, drift: plain[each.drift.index]?.drift ?? each.drift };
    }
    const inPlainFiles = {
      files: planned.files,
      edited: planned.edited.map(withOriginal),
      unadopted: planned.unadopted.map(withOriginal),
    };
    const built = located.filter(({ manifest }) => isBuilt(manifest));
    const inBuilds = await adoptBuilt(built.map(({ drift, file }) => ({ drift, file })));
    return joinAdoptions([inPlainFiles, inBuilds], drifts);
  }
}
