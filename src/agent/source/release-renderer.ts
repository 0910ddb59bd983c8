import { hasDigestVersion } from "../../core/manifests/inputs/render-digest.ts";
import { RenderError } from "../../core/manifests/render/error.ts";
import { withLiveEdits } from "../../core/plan/desired/live-release.ts";
import { findLive, type Snapshot } from "../../core/plan/model/snapshot.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { CheckOutResult, Checkout } from "./checkout.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import { readHelmRecord, warnOfDroppedObjects } from "./release/helm-records.ts";
import type { Lookups } from "./release/lookups.ts";
import {
  digestOutput,
  type ReleaseRevision,
  releaseIdOf,
  type StoredRelease,
} from "./release/release.ts";
import { type HelmRevisions, isBaseline, type ReleaseBaseline } from "./release/revisions.ts";

interface Deps {
  readonly inputs: Pick<StackInputs, "readLastApplied" | "revisions" | "storedRelease">;
  readonly readState: () => Promise<Pick<StoredState, "release">>;
  readonly checkOut: (commit: string, inputs: InputOptions) => Promise<CheckOutResult>;
}

/** A checkout, with the revision of its Helm release if it has charts. */
export interface RenderedCheckout {
  readonly result: CheckOutResult;
  readonly release: ReleaseRevision | undefined;
}

/**
 * Checks out a stack's commits with its charts at the right Helm revision. The revision advances when the
 * charts or values change, or when a changed `lookup` response or capability changes their output. Async
 * methods throw `ClusterError` and `SourceError`.
 */
export class ReleaseRenderer {
  readonly #setup: Pick<StackSetup, "config" | "ports">;
  readonly #deps: Deps;
  readonly #revisions: HelmRevisions;
  /** The last known Helm revision, from which the next is numbered. */
  #baseline: ReleaseBaseline = { kind: "inherited", revision: 0 };
  #newestRevision: ReleaseRevision | undefined;
  /** The revision in Helm's records that the pending take-over was last compared with. */
  #takenOverRevision: number | undefined;
  /** Set while the stored revision is older than Helm's records. */
  #isOvertaken = false;
  /** The id of the last edited lookups that had no effect. `findLiveEdits` skips them. */
  #ineffectiveLookupsId = "";

  constructor(setup: Pick<StackSetup, "config" | "ports">, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
    this.#revisions = deps.inputs.revisions;
  }

  /** Whether the newest render has a `lookup` that may return objects outside the release. */
  get readsForeignObjects(): boolean {
    return this.#newestRevision?.lookups.readsForeignObjects === true;
  }

  /** Checks out the tip or a rollback's target, with refreshed `lookup` responses. */
  async checkOutTip(commit: string, inputs: InputOptions): Promise<RenderedCheckout> {
    const rendered = await this.#checkOut(commit, inputs, async (key) => {
      const baseline = await this.#readBaseline(inputs);
      this.#baseline = baseline;
      return this.#openWithFreshLookups(baseline, key, this.#revisions.numberFor(baseline, key));
    });
    const { result, release } = rendered;
    if (release === undefined) return rendered;
    const baseline = this.#baseline;
    const next = this.#revisions.nextNumber(baseline);
    // Render the next revision if the output of the applied one has changed. Also do so if revision
    // 1 of an existing release failed, because a chart may refuse to render as an install over it.
    const mustAdvance = result.ok
      ? isBaseline(baseline, release) && this.#hasOutputChanged(release, result.value)
      : baseline.kind === "inherited" && baseline.revision === 1 && result.retryAtMs === undefined;
    if (!mustAdvance || next === release.revision) return this.#recordOutput(rendered);
    const advanced = await this.#checkOut(commit, inputs, async (key) =>
      this.#openWithFreshLookups(baseline, key, next),
    );
    return this.#recordOutput(advanced);
  }

  /** Checks out a commit that was applied before, without refreshing its `lookup` responses. */
  async checkOutApplied(commit: string, inputs: InputOptions): Promise<RenderedCheckout> {
    const rendered = await this.#checkOut(commit, inputs, async (key) => {
      const baseline = await this.#readBaseline(inputs);
      this.#baseline = baseline;
      return this.#revisions.open(baseline, key, this.#revisions.numberFor(baseline, key));
    });
    return rendered.release?.outputDigest === undefined ? this.#recordOutput(rendered) : rendered;
  }

  /**
   * Checks out a commit for a comparison. Every commit is rendered as the release's next revision, so that
   * the revision number causes no difference.
   */
  async checkOutToCompare(commit: string, inputs: InputOptions): Promise<CheckOutResult> {
    const { result } = await this.#checkOut(commit, inputs, async (key) => {
      const baseline = await this.#readBaseline(inputs);
      const release = this.#revisions.open(baseline, key, this.#revisions.nextNumber(baseline));
      const lookups = await release.lookups.refresh(isBaseline(baseline, release));
      return { ...release, lookups };
    });
    return result;
  }

  /**
   * The Helm revision under which a stored render runs. Unless it is the one that was last applied, it
   * gets the next number, as with `helm rollback`.
   * @param purpose `applied` repeats no `lookup`. Only the tip must have been rendered with its number.
   * @returns `isOutdated` if a render is likely to give other objects.
   */
  async reopen(
    stored: StoredRelease,
    inputs: InputOptions,
    purpose: "tip" | "applied" | "rollback",
  ): Promise<{ readonly release: ReleaseRevision; readonly isOutdated: boolean }> {
    const baseline = await this.#readBaseline(inputs);
    this.#baseline = baseline;
    const isOtherOutput =
      baseline.kind === "applied" && baseline.outputDigest !== stored.outputDigest;
    const revision = isOtherOutput
      ? this.#revisions.nextNumber(baseline)
      : this.#revisions.numberFor(baseline, stored.key);
    const release = this.#revisions.restore({ ...stored, revision });
    const isRenumbered =
      revision !== stored.revision && (purpose === "tip" || this.#revisions.isMissing);
    if (purpose === "applied" || isRenumbered) return { release, isOutdated: isRenumbered };
    const lookups = await release.lookups
      .refresh(isBaseline(baseline, release))
      .catch((error: unknown) => {
        if (!(error instanceof RenderError)) throw error;
        return undefined;
      });
    if (purpose === "tip") this.#newestRevision = release;
    return { release, isOutdated: lookups !== release.lookups };
  }

  /**
   * Makes a take-over continue from Helm's newest record. Flux may have upgraded the release since the
   * render, and since Lockstep last ran it.
   * @returns whether the revision needs another number.
   */
  async followTakeOver(release: ReleaseRevision, { helmObjects }: Snapshot): Promise<boolean> {
    const revision = helmObjects && (await this.#readFromHelm()).revision;
    const isOutdated = ![undefined, this.#takenOverRevision, release.revision].includes(revision);
    this.#takenOverRevision = revision;
    if (isOutdated) this.#revisions.forgetLiveRelease();
    this.#isOvertaken ||= isOutdated;
    return isOutdated;
  }

  /**
   * Checks the number of the active Helm revision against the live objects, which the checkout could not
   * see.
   * @returns `wrong-revision` if the revision needs another number, and so must not be applied.
   * `release-missing` if the release has just been found missing; a commit that was rejected as an upgrade
   * may then render as an install.
   */
  review(
    release: ReleaseRevision,
    stored: ReleaseRevision | undefined,
    snapshot: Snapshot,
  ): "confirmed" | "wrong-revision" | "release-missing" {
    if (stored !== undefined) {
      this.#baseline = { kind: "applied", ...stored, lookups: stored.lookups.responses };
      stored.lookups.markOwnRequests((key) => findLive(key, snapshot));
    }
    const wasMissing = this.#revisions.isMissing;
    if (!this.#revisions.checkAgainstCluster(release, this.#baseline, snapshot)) {
      return "wrong-revision";
    }
    return this.#revisions.isMissing && !wasMissing ? "release-missing" : "confirmed";
  }

  /** The release's lookups with the edits of values that the chart preserves. `undefined` if there are none. */
  findLiveEdits({ lookups }: ReleaseRevision, snapshot: Snapshot): Lookups | undefined {
    const edited = lookups.with(lookups.responses.map((each) => withLiveEdits(each, snapshot)));
    return edited === lookups || edited.id === this.#ineffectiveLookupsId ? undefined : edited;
  }

  /** Renders the same revision again, with the lookups of `findLiveEdits`. */
  async renderEdits(
    release: ReleaseRevision,
    commit: string,
    inputs: InputOptions,
  ): Promise<
    { checkout: Checkout; release: ReleaseRevision | undefined } | "unchanged" | "failed"
  > {
    const rendered = await this.#checkOut(commit, inputs, async () => release);
    const { result } = rendered;
    if (result.ok && this.#hasOutputChanged(release, result.value)) {
      const recorded = this.#recordOutput(rendered);
      return {
        checkout: recorded.result.ok ? recorded.result.value : result.value,
        release: recorded.release,
      };
    }
    if (result.ok || result.retryAtMs === undefined) {
      this.#ineffectiveLookupsId = release.lookups.id;
    }
    return result.ok ? "unchanged" : "failed";
  }

  async #checkOut(
    commit: string,
    inputs: InputOptions,
    choose: (key: string) => Promise<ReleaseRevision>,
  ): Promise<RenderedCheckout> {
    let release: ReleaseRevision | undefined;
    const result = await this.#deps.checkOut(commit, {
      ...inputs,
      release: async (chartsKey) => {
        release = await choose(this.#setup.ports.digest(chartsKey));
        return release;
      },
    });
    return { result, release };
  }

  async #openWithFreshLookups(
    baseline: ReleaseBaseline,
    key: string,
    revision: number,
  ): Promise<ReleaseRevision> {
    const release = this.#revisions.open(baseline, key, revision);
    this.#newestRevision = release;
    const lookups = await release.lookups.refresh(isBaseline(baseline, release));
    this.#newestRevision = this.#revisions.remember({ ...release, lookups });
    return this.#newestRevision;
  }

  #hasOutputChanged({ outputDigest }: ReleaseRevision, { desired }: Checkout): boolean {
    const digest = digestOutput(desired.manifests, this.#setup.ports.digest);
    if (outputDigest === undefined || digest === undefined) return false;
    // A digest of generated fields from before the version cannot be compared.
    return digest !== outputDigest && (hasDigestVersion(outputDigest) || !hasDigestVersion(digest));
  }

  /**
   * Records the digest of a valid checkout's output. Adds warnings about objects
   * that Helm installed but the chart does not render.
   */
  #recordOutput({ result, release }: RenderedCheckout): RenderedCheckout {
    if (!result.ok || release === undefined) return { result, release };
    const { desired, warnings } = result.value;
    const outputDigest = digestOutput(desired.manifests, this.#setup.ports.digest);
    const helmIds = this.#baseline.kind === "inherited" ? this.#baseline.ids : undefined;
    const value = {
      ...result.value,
      warnings: [...warnings, ...warnOfDroppedObjects(helmIds ?? [], desired.manifests)],
    };
    return {
      result: { ok: true, value },
      release: this.#revisions.remember({ ...release, outputDigest }),
    };
  }

  async #readBaseline(inputs: InputOptions): Promise<ReleaseBaseline> {
    const { config } = this.#setup;
    this.#isOvertaken &&= this.#deps.inputs.storedRelease === undefined;
    if (this.#isOvertaken) return this.#readFromHelm();
    const { release } = (await this.#deps.inputs.readLastApplied()) ?? {};
    if (release) {
      const id = releaseIdOf(config.namespace, inputs.helm);
      return (release.id ?? id) === id ? { kind: "applied", ...release } : this.#readFromHelm();
    }
    const state = await this.#deps.readState();
    if (/^[1-9]\d{0,8}$/.test(state.release)) {
      return { kind: "inherited", revision: Number(state.release) };
    }
    return this.#readFromHelm();
  }

  async #readFromHelm(): Promise<ReleaseBaseline> {
    const { config, ports } = this.#setup;
    return { kind: "inherited", revision: 0, ...(await readHelmRecord(config, ports.cluster)) };
  }
}
