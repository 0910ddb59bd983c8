import { formatEditId } from "../../core/drift/disclosure/edit-id.ts";
import {
  addsToConfigMap,
  holdsSecretValue,
  type KeptDrift,
  selectFitting,
  type WithheldEdit,
} from "../../core/drift/disclosure/withheld-edits.ts";
import type { Drift } from "../../core/drift/drift.ts";
import { groupIntoEdits, mayBeManual } from "../../core/drift/edits.ts";
import { isPartOfEdit } from "../../core/edits/proposals/candidates.ts";
import { driftIdentity, editIdentity } from "../../core/edits/proposals/proposal.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import { withMissingRule } from "../../core/model/base/denial.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { haveSameItems, memoize } from "../../core/model/base/memoize.ts";
import { countText } from "../../core/model/base/text.ts";
import { kindKey } from "../../core/model/object/object-id.ts";
import { earliest, type PlannedDrift } from "../../core/plan/model/plan.ts";
import type { DriftStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import { deleteWithheldEdits, readWithheldEdits, writeWithheldEdits } from "./edit-secret.ts";

const RETRY_MS = 30_000;

/** An edit outlasts its offer by this share, so that one which stays live is not written again in every pass. */
const MARGIN = 0.01;

const NONE: readonly WithheldEdit[] = [];

interface Deps {
  readonly setup: StackSetup;
  readonly state: Pick<StateStore, "current" | "writeOrThrow">;
  /** Whether a pull request cannot have the drift's values. */
  readonly isWithheld: (drift: KeptDrift) => boolean;
}

/** The newest edit with each drift, by `driftIdentity`. */
function indexDrifts(edits: readonly WithheldEdit[]): ReadonlyMap<string, WithheldEdit> {
  return new Map(edits.flatMap((edit) => edit.drifts.map((drift) => [driftIdentity(drift), edit])));
}

/** Keeps a stack's withheld edits in a Secret, until `reports.offer` has passed since they were last live. */
export class EditKeeper {
  readonly #deps: Deps;
  readonly #indexDrifts = memoize(indexDrifts);
  /** An identity has the whole live value, and each pass asks for it. */
  readonly #identityOf = memoize(driftIdentity);
  /** Oldest first. */
  #edits = NONE;
  /** What the Secret has. `undefined` until it is read. */
  #stored: readonly WithheldEdit[] | undefined;
  /** The drifts that the last pass left in the cluster, and whether each was withheld. */
  #open: ReadonlyMap<string, boolean> = new Map();
  #failure: { readonly message: string; readonly retryAtMs: number } | undefined;
  #createdCount = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get edits(): readonly WithheldEdit[] {
    return this.#edits;
  }

  get requeueAtMs(): number | undefined {
    const timesMs = [this.#failure?.retryAtMs ?? 0, ...this.#edits.map(({ untilMs }) => untilMs)];
    return earliest(timesMs.filter((atMs) => atMs > this.#now()));
  }

  get warnings(): readonly Warning[] {
    if (this.#failure === undefined || this.#edits === NONE) return [];
    const what = `withheld edits cannot be stored, and are lost when the agent restarts: ${this.#failure.message}`;
    return [{ where: "reports.offer", what }];
  }

  /** The id of the edit that has a drift's values. */
  idOf(drift: KeptDrift): string | undefined {
    if (this.#edits === NONE) return undefined;
    const edit = this.#indexDrifts(this.#edits).get(this.#identityOf(drift));
    return edit && this.#deps.isWithheld(drift) ? edit.id : undefined;
  }

  /** The entries without the ids of edits that are no longer kept, so that nobody is told to get those back. */
  withoutEndedIds(entries: readonly DriftStatus[]): readonly DriftStatus[] {
    if (this.#stored === undefined && this.#hasSecret) return entries;
    const ids = new Set(this.#edits.map(({ id }) => id));
    return entries.map((entry) => {
      const { edit, ...withoutId } = entry;
      return edit === undefined || ids.has(edit) ? entry : withoutId;
    });
  }

  get #hasSecret(): boolean {
    return this.#deps.state.current?.content.withheldEdits !== undefined;
  }

  /**
   * Stores the withheld edits of a plan, and deletes those whose time has ended. Call it before the reverts. If it
   * fails, they go ahead, and a later call stores the edits.
   * @param earlier Edits that are no longer live, and whose values are about to leave the state ConfigMap.
   */
  async keep(
    planned: readonly PlannedDrift[],
    earlier: readonly (readonly KeptDrift[])[],
  ): Promise<void> {
    const found = planned.filter(
      ({ action, drift }) =>
        action !== "ignored" && drift.class !== "missing" && isPartOfEdit(drift),
    );
    const edits = [
      ...earlier.flatMap((drifts) => this.#select(drifts, true)),
      ...groupIntoEdits(this.#takeNew(found)).flatMap((drifts) =>
        this.#select(drifts, mayBeManual(drifts, this.#deps.setup.proposalRules.people)),
      ),
    ];
    const hasSecret = this.#hasSecret;
    const needsRead =
      this.#stored === undefined && (hasSecret || edits.length + this.#edits.length > 0);
    if (needsRead) await this.#attempt(async () => this.#load());
    for (const { drifts, isManual } of edits) this.#add(drifts, isManual);
    this.#renew(found);
    const isOutdated = this.#stored !== this.#edits || (hasSecret && this.#edits === NONE);
    if (this.#stored !== undefined && isOutdated) await this.#attempt(async () => this.#save());
  }

  /** The drifts that the last pass did not leave in the cluster, or that have become withheld since. */
  #takeNew(found: readonly PlannedDrift[]): readonly Drift[] {
    const before = this.#open;
    const open = new Map<string, boolean>();
    this.#open = open;
    return found.flatMap(({ action, drift }) => {
      const identity = this.#identityOf(drift);
      const isWithheld = this.#deps.isWithheld(drift);
      if (action !== "reverted") open.set(identity, isWithheld);
      return before.get(identity) === isWithheld ? [] : drift;
    });
  }

  /** A program can make its edit again, unless that is a value which it may have made up. */
  #select(
    drifts: readonly KeptDrift[],
    isManual: boolean,
  ): readonly Pick<WithheldEdit, "drifts" | "isManual">[] {
    const isKept = drifts.some((drift) =>
      kindKey(drift.id) === "Secret"
        ? holdsSecretValue(drift)
        : (isManual || addsToConfigMap(drift)) && this.#deps.isWithheld(drift),
    );
    return isKept ? [{ drifts, isManual }] : [];
  }

  /** A repeat of an edit keeps its id. */
  #add(found: readonly KeptDrift[], isManual: boolean): void {
    const { config, ports } = this.#deps.setup;
    const drifts = found.map(({ id, class: kind, path, desired, live, nextItem, manager }) => ({
      id,
      class: kind,
      path,
      desired,
      live,
      manager,
      ...(nextItem !== undefined && { nextItem }),
    }));
    const identity = editIdentity({ drifts });
    const same = this.#edits.find((each) => editIdentity(each) === identity);
    if (same !== undefined && same === this.#edits.at(-1)) return;
    this.#createdCount += 1;
    const id =
      same?.id ?? formatEditId(config.name, ports.digest(`${this.#now()} ${this.#createdCount}`));
    const edit = { id, drifts, isManual, untilMs: this.#endOfOffer(MARGIN) };
    this.#edits = [...this.#edits.filter((each) => each !== same), edit];
  }

  /** Extends the time of the edits that are live, and drops those whose time has ended. */
  #renew(found: readonly PlannedDrift[]): void {
    if (this.#edits === NONE) return;
    const index = this.#indexDrifts(this.#edits);
    const live = new Set(found.map(({ drift }) => index.get(this.#identityOf(drift))));
    const next = this.#edits.flatMap((edit) => {
      if (live.has(edit) && edit.untilMs < this.#endOfOffer(0)) {
        return { ...edit, untilMs: this.#endOfOffer(MARGIN) };
      }
      return edit.untilMs > this.#now() ? edit : [];
    });
    if (next.length === 0) this.#edits = NONE;
    else if (!haveSameItems(next, this.#edits)) this.#edits = next;
    if (this.#edits !== this.#stored) this.#dropExcess();
  }

  #dropExcess(): void {
    const { config, ports } = this.#deps.setup;
    const fitting = selectFitting(this.#edits);
    const droppedCount = this.#edits.length - fitting.length;
    if (droppedCount === 0) return;
    this.#edits = fitting.length === 0 ? NONE : fitting;
    const message = `dropped ${countText(droppedCount, "withheld edit")}, because their Secret is full`;
    ports.log.warn(message, { stack: config.name });
  }

  async #load(): Promise<void> {
    const stored = await readWithheldEdits(this.#deps.setup);
    this.#stored = stored.length === 0 ? NONE : stored;
    this.#edits = this.#edits === NONE ? this.#stored : [...stored, ...this.#edits];
  }

  /** The state says whether the Secret may exist, so that a start needs no read for each stack. */
  async #save(): Promise<void> {
    const { setup, state } = this.#deps;
    const edits = this.#edits;
    if (edits === NONE) await deleteWithheldEdits(setup);
    await state.writeOrThrow(() => ({ withheldEdits: edits === NONE ? undefined : "true" }));
    if (edits !== NONE) await writeWithheldEdits(setup, edits, state.current?.live);
    this.#stored = edits;
  }

  async #attempt(request: () => Promise<void>): Promise<void> {
    if (this.#now() < (this.#failure?.retryAtMs ?? 0)) return;
    try {
      await request();
      this.#failure = undefined;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#failure = {
        message: withMissingRule(error.message),
        retryAtMs: this.#now() + RETRY_MS,
      };
    }
  }

  #endOfOffer(margin: number): number {
    return this.#now() + Math.ceil(this.#deps.setup.proposalRules.proposalMs * (1 + margin));
  }

  #now(): number {
    return this.#deps.setup.ports.clock.now();
  }
}
