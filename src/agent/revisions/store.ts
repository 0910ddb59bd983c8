import pLimit from "p-limit";
import type { Manifest, Warning } from "../../core/manifests/manifest.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import { PARTIAL } from "../../core/target/stored-revisions.ts";
import { retryConflicts } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { storeAccessOf } from "./access.ts";
import { findApplied, RevisionArchive } from "./archive.ts";
import {
  type LastRevision,
  type RestoreOptions,
  readLastRevision,
  readStoredSecrets,
  restoreRevision,
  type StoredRevision,
} from "./restoration.ts";
import type { RevisionUse } from "./retention.ts";
import { findSignerFault, findWithdrawnRight } from "./rights.ts";
import { saveRevision } from "./saving.ts";
import { deleteRevisions, indexRefOf } from "./secrets.ts";

/** How long to send no request after a refusal that someone must resolve, such as a missing right. */
const RETRY_MS = 300_000;

/** The most warnings about revisions that could not be used. The newest are kept. */
const FAULTS_MAX = 5;

interface Refusal {
  readonly error: ClusterError;
  readonly retryAtMs: number;
}

/**
 * The revisions of one stack that are stored in Secrets in the agent's namespace. Whatever cannot
 * be stored or trusted causes a warning, and must be rendered. Async methods throw `ClusterError`
 * only for failures that may pass by themselves.
 */
export class RevisionStore<Inputs> {
  readonly #setup: StackSetup;
  /** Runs one operation at a time, so that none reads a part that another is deleting. */
  readonly #inTurn = pLimit(1);
  #archive: RevisionArchive | undefined;
  #readRefusal: Refusal | undefined;
  #saveRefusal: Refusal | undefined;
  #faults: readonly string[] = [];
  /** Whether the revisions that the stack must not have are known to be deleted. */
  #isCleanedUp = false;

  constructor(setup: StackSetup) {
    this.#setup = setup;
    // Only the roles of a parent allow the list.
    if (setup.config.parent === undefined || !this.#isConfigured) return;
    storeAccessOf(setup).indexes.announce(indexRefOf(setup.config.name, setup.agentNamespace));
  }

  /** Whether `save` is worth preparing for. It is not while the agent is known to lack the rights. */
  get isEnabled(): boolean {
    return this.#isConfigured && !this.#isWaiting(this.#saveRefusal);
  }

  /** Whether the last `save` was refused, and it is time to call it again. */
  get isRetryDue(): boolean {
    return this.#saveRefusal !== undefined && this.isEnabled;
  }

  get warnings(): readonly Warning[] {
    const refusals = this.#saveRefusal === undefined ? [] : [explain(this.#saveRefusal.error)];
    return [...refusals, ...this.#faults].map((what) => ({ where: "history.revisions", what }));
  }

  /** The stored revisions, newest first. */
  async list(): Promise<readonly RevisionEntry[]> {
    return (await this.#withArchive(async ({ entries }) => entries)) ?? [];
  }

  /** `undefined`, with a warning, if the revision is damaged or no longer permitted. */
  async load(
    entry: RevisionEntry,
    options: RestoreOptions,
  ): Promise<StoredRevision<Inputs> | undefined> {
    return this.#withArchive(async (archive) => {
      const withdrawn = await findWithdrawnRight(this.#setup, entry);
      if (withdrawn !== undefined) return this.#refuse(entry, withdrawn);
      const manifests = (await archive.readObjects(entry))?.listManifests();
      if (manifests === undefined) return undefined;
      const [violation] = this.#setup.policy.checkManifests(manifests, "applied");
      if (violation !== undefined) return this.#refuse(entry, violation.what);
      return archive.read(entry, async (readPart) =>
        restoreRevision<Inputs>(entry, { manifests, readPart }, options),
      );
    });
  }

  /**
   * The manifests that live objects run. An object that no stored revision has is left out.
   * @param commit From their annotation `lockstep.dev/revision`.
   * @param wanted The digest that each object's manifest must have; `undefined` accepts any.
   */
  async findManifests(
    commit: string,
    wanted: ReadonlyMap<ObjectKey, string | undefined>,
  ): Promise<ReadonlyMap<ObjectKey, Manifest>> {
    const found = new Map<ObjectKey, Manifest>();
    await this.#withArchive(async (archive) => {
      for (const entry of archive.entries) {
        if (found.size === wanted.size) return;
        const objects = await archive.readObjects(entry);
        const matches = [...wanted].flatMap(([key, digest]) => {
          const manifest = !found.has(key) && findApplied(entry, objects, { key, commit, digest });
          return manifest ? [{ key, manifest }] : [];
        });
        const fault = matches.length > 0 ? await findSignerFault(this.#setup, entry) : undefined;
        if (fault !== undefined) this.#refuse(entry, fault);
        else for (const { key, manifest } of matches) found.set(key, manifest);
      }
    });
    return found;
  }

  /**
   * What a removed child ran last. It is not restored, so the child need not have the settings that
   * it was rendered with.
   */
  async readLast(): Promise<LastRevision | undefined> {
    return this.#withArchive(async (archive) => {
      const entry = archive.entries.find(({ inputsId }) => inputsId !== PARTIAL);
      if (entry === undefined) return undefined;
      const fault = await findSignerFault(this.#setup, entry);
      if (fault !== undefined) return this.#refuse(entry, fault);
      const manifests = (await archive.readObjects(entry))?.listManifests();
      if (manifests === undefined) return undefined;
      return archive.read(entry, async (readPart) => readLastRevision(entry, manifests, readPart));
    });
  }

  /** The values that were masked when the stored revisions were rendered. */
  async readSecrets(): Promise<readonly string[]> {
    const secrets: string[] = [];
    await this.#withArchive(async (archive) => {
      for (const entry of archive.entries.filter(({ inputsId }) => inputsId !== PARTIAL)) {
        const found = await archive.read(entry, async (readPart) =>
          readStoredSecrets(entry, readPart),
        );
        secrets.push(...(found ?? []));
      }
    });
    return secrets;
  }

  /** The encoded generated values that were stored with the newest revision. */
  async readValues(): Promise<string | undefined> {
    return this.#withArchive(async (archive) => {
      const [newest] = archive.entries;
      const id = newest?.parts.values;
      return newest && id && archive.read(newest, async (readPart) => readPart(id));
    });
  }

  /** Stores a revision as the newest, and drops those that `use` does not need. */
  async save(revision: StoredRevision<Inputs>, use: RevisionUse): Promise<void> {
    // A removed child applies nothing new, and its removal deletes the index.
    if (this.#setup.config.parent?.isRemoved === true) return;
    await this.#inTurn(async () => {
      if (this.#isWaiting(this.#saveRefusal)) return;
      try {
        if (this.isEnabled) await this.#save(revision, use);
        await this.#cleanUp();
        this.#saveRefusal = undefined;
      } catch (error) {
        const refusal = this.#toRefusal(error);
        if (refusal.error.code !== this.#saveRefusal?.error.code) this.#log(explain(refusal.error));
        this.#saveRefusal = refusal;
      }
    });
  }

  get #isConfigured(): boolean {
    const { config, isUnmerged, ports } = this.#setup;
    // A pull request must see placeholders, where stored revisions have the real secrets.
    if (isUnmerged === true) return false;
    return config.history.revisions > 0 && ports.agentCluster.isAllowed !== undefined;
  }

  async #save(revision: StoredRevision<Inputs>, use: RevisionUse): Promise<void> {
    let isRetry = false;
    await retryConflicts(async () => {
      const archive = this.#archive ?? (await this.#readArchive(isRetry));
      const before = archive.writer.index;
      isRetry = true;
      try {
        await saveRevision({ setup: this.#setup, archive }, revision, use);
      } catch (error) {
        // A write without a response may have been carried out.
        if (!isRefusal(error)) this.#archive = undefined;
        throw error;
      }
      if (archive.writer.index !== before) this.#faults = [];
    });
  }

  /** Deletes the revisions of earlier names, and with `history.revisions: 0` the stack's own. */
  async #cleanUp(): Promise<void> {
    if (this.#isCleanedUp) return;
    const { config, ports, agentNamespace } = this.#setup;
    const ownName = config.history.revisions === 0 ? [config.name] : [];
    for (const name of [...config.renamedFrom, ...ownName]) {
      await deleteRevisions(ports.agentCluster, indexRefOf(name, agentNamespace));
    }
    this.#isCleanedUp = true;
  }

  async #withArchive<Result>(
    work: (archive: RevisionArchive) => Promise<Result>,
  ): Promise<Result | undefined> {
    if (!this.#isConfigured) return undefined;
    return this.#inTurn(async () => {
      if (this.#archive === undefined && !this.#isWaiting(this.#readRefusal)) {
        // `save` reports a refusal. A process that only reads need not have these rights.
        await this.#readArchive(false).catch((error: unknown) => {
          this.#readRefusal = this.#toRefusal(error);
        });
      }
      return this.#archive && work(this.#archive);
    });
  }

  async #readArchive(isFresh: boolean): Promise<RevisionArchive> {
    this.#archive = await RevisionArchive.read({ setup: this.#setup, warn: this.#warn }, isFresh);
    return this.#archive;
  }

  /** @throws the error, unless it is a refusal. */
  #toRefusal(error: unknown): Refusal {
    if (!isRefusal(error)) throw error;
    return { error, retryAtMs: this.#setup.ports.clock.now() + RETRY_MS };
  }

  #isWaiting(refusal: Refusal | undefined): boolean {
    return refusal !== undefined && this.#setup.ports.clock.now() < refusal.retryAtMs;
  }

  #refuse({ commit }: RevisionEntry, cause: string): undefined {
    this.#warn(`the stored revision ${shortCommit(commit)} is not used: ${cause}`);
    return undefined;
  }

  readonly #warn = (message: string): void => {
    if (this.#faults.includes(message)) return;
    this.#faults = [...this.#faults, message].slice(-FAULTS_MAX);
    this.#log(message);
  };

  #log(message: string): void {
    this.#setup.ports.log.warn(message, { stack: this.#setup.config.name });
  }
}

/**
 * Whether a retry is pointless until someone acts. A webhook that is down counts, because the
 * commit that repairs it must not wait for it.
 */
function isRefusal(error: unknown): error is ClusterError {
  return (
    error instanceof ClusterError &&
    (error.retry !== "after-wait" ||
      ["quota", "webhook-failed", "terminating"].includes(error.code))
  );
}

function explain({ code, message }: ClusterError): string {
  const advice =
    code === "forbidden" ? "; run lockstep install again, or set history.revisions: 0" : "";
  return `revisions are not stored, so restarts and rollbacks need Git: ${message}${advice}`;
}
