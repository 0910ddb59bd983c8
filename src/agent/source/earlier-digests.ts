import { z } from "zod";
import { hasGeneratedFields, lacksPatterns } from "../../core/manifests/inputs/render-digest.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { parseJson } from "../../core/model/object/json.ts";
import type { StoredState } from "../../core/plan/inventory/state-config-map.ts";
import { readStatus } from "../../core/plan/inventory/stored-status.ts";
import { findUnfinishedWork } from "../../core/plan/inventory/unfinished-work.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { StateStore } from "../state/store.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import type { LoadedRevision } from "./revision.ts";
import type { RevisionLoader } from "./revision-loader.ts";

const recordSchema = z.object({
  version: z.literal(2),
  /** Set from the upgrade until the stack changes. `pending` is as in `StoredHold`. */
  unchanged: z.object({ content: z.string().optional(), pending: z.array(z.string()) }).optional(),
  /** The commits that were applied before the upgrade, newest first, each with the id of its inputs. */
  commits: z.array(z.tuple([z.string(), z.string()])).optional(),
  /** When a version that renews certificates before they expire first planned the stack's generated values. */
  renewsSinceMs: z.number().optional(),
});

type DigestRecord = z.output<typeof recordSchema>;

interface Deps {
  readonly state: Pick<StateStore, "addToNextWrite" | "read" | "write" | "rollouts">;
  readonly inputs: Pick<StackInputs, "readLastApplied" | "readHistory" | "idOf">;
  readonly loader: Pick<RevisionLoader, "digestContent">;
  readonly readManifests: (commit: string, inputs: InputOptions) => Promise<readonly Manifest[]>;
}

/**
 * Earlier versions of Lockstep digested a guess at the fixed text of generated fields, which cannot be
 * repeated. Their digests therefore stand for the stack's content at the upgrade, until that changes. Async
 * methods throw `ClusterError`.
 */
export class EarlierDigests {
  readonly #deps: Deps;
  readonly #toSnapshot = memoize(({ pending }: NonNullable<DigestRecord["unchanged"]>) => ({
    pending: new Set(pending),
  }));
  readonly #hasGeneratedFields = memoize((manifests: readonly Manifest[]) =>
    manifests.some(hasGeneratedFields),
  );
  #storedText: string | undefined;
  #record: DigestRecord | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get renewsSinceMs(): number | undefined {
    return this.#record?.renewsSinceMs;
  }

  async review(active: LoadedRevision, nowMs: number): Promise<Snapshot["earlierDigests"]> {
    const { loader, state } = this.#deps;
    const { content: stored } = await state.read();
    if (stored.digests !== this.#storedText) {
      this.#record = recordSchema.safeParse(parseJson(stored.digests ?? "")).data;
      this.#storedText = stored.digests;
    }
    const { desired } = active.checkout;
    if (this.#record === undefined && !this.#hasGeneratedFields(desired.manifests)) {
      return undefined;
    }
    this.#record ??= await this.#migrate(stored, active);
    this.#record.renewsSinceMs ??= nowMs;
    const { unchanged, ...ended } = this.#record;
    if (unchanged !== undefined && !desired.manifests.some(lacksPatterns)) {
      const content = loader.digestContent(desired);
      if (unchanged.content === undefined) {
        this.#record = { ...ended, unchanged: { ...unchanged, content } };
      } else if (unchanged.content !== content) this.#record = ended;
    }
    const digests = JSON.stringify(this.#record);
    if (digests !== stored.digests) {
      // A new stack needs the record only once it has a revision, which is stored before its first write.
      if (stored.revision === "") state.addToNextWrite({ digests });
      else await state.write(() => ({ digests }));
    }
    return this.#record.unchanged && this.#toSnapshot(this.#record.unchanged);
  }

  /** The inputs that a commit had before the upgrade. Empty if they are unknown. */
  async findInputs(commit: string): Promise<readonly InputOptions[]> {
    const { commits = [] } = this.#record ?? {};
    const [, id] = commits.find(([each]) => each === commit) ?? commits[0] ?? [];
    for (const options of id === undefined ? [] : await this.#deps.inputs.readHistory()) {
      if ((await this.#deps.inputs.idOf(options)) === id) return [options];
    }
    return [];
  }

  async #migrate(
    { revision, status: statusText }: StoredState,
    active: LoadedRevision,
  ): Promise<DigestRecord> {
    const { inputs, loader, readManifests, state } = this.#deps;
    if (revision === "") return { version: 2 };
    const { options = active.inputs } = (await inputs.readLastApplied()) ?? {};
    const inputsId = await inputs.idOf(options);
    const earlier = state.rollouts.map(({ commit, inputs: id = inputsId }): [string, string] => [
      commit,
      id,
    ]);
    const record: DigestRecord = { version: 2, commits: [[revision, inputsId], ...earlier] };
    const status = readStatus(statusText);
    // The revision is stored before the first write of its rollout, and the status only afterwards.
    const work = status && [revision, ""].includes(status.revision) && findUnfinishedWork(status);
    if (!work) return record;
    const unchanged = { pending: [...work.pending, ...work.refused] };
    if (active.commit === revision && active.inputsId === inputsId) return { ...record, unchanged };
    const manifests = await readManifests(revision, options).catch(tolerate(SourceError));
    const content = manifests && loader.digestContent({ ...active.checkout.desired, manifests });
    return content === undefined ? record : { ...record, unchanged: { ...unchanged, content } };
  }
}
