import { AsyncLocalStorage } from "node:async_hooks";
import { randomBytes } from "node:crypto";
import { createCryptography } from "../../../src/adapters/cryptography/cryptography.ts";
import { GeneratedValues } from "../../../src/agent/reconcile/planning/generated-values.ts";
import { KeptValueStore } from "../../../src/agent/revisions/kept-values.ts";
import {
  findGeneratedFields,
  type HashInput,
  setField,
} from "../../../src/core/manifests/inputs/generated/generated-fields.ts";
import { withDigest } from "../../../src/core/manifests/inputs/render-digest.ts";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { manifestAtKey, NO_HISTORY, type Snapshot } from "../../../src/core/plan/model/snapshot.ts";
import { appliedAt, digest, OLD_COMMIT, snapshotOf } from "../plan/snapshot-builder.ts";

/** The decoded data of each Secret, by name. */
type Secrets = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** A fake of a Helm chart that renders only Secrets. Each call generates new random values. */
export type Chart = () => Secrets | Promise<Secrets>;

const pinnedLetter = new AsyncLocalStorage<string | undefined>();

/** In a pinned render, its letter: `q` or `z`. */
export function findPinnedLetter(): string | undefined {
  return pinnedLetter.getStore();
}

/** Twelve hexadecimal digits, or their marker in a pinned render. */
export function randomPassword(): string {
  return findPinnedLetter()?.repeat(12) ?? randomBytes(6).toString("hex");
}

interface SyncOptions {
  /** Whether Helm's record has Git's values. By default there is no record. */
  readonly matchesRecord?: boolean;
  readonly isRollback?: boolean;
  /** The applied manifests cannot be read any more. */
  readonly lacksApplied?: boolean;
  readonly hashInputs?: readonly HashInput[];
  /** The agent stops after it has written this many objects. */
  readonly writesMax?: number;
  readonly nowMs?: number;
  readonly renewsSinceMs?: number;
  /** The name of a Secret in `create-only` mode. */
  readonly createOnly?: string;
  /** The name of a Secret that cannot be read from the cluster. */
  readonly unreadable?: string;
}

interface SyncResult {
  /** The names of the written Secrets, in order. */
  readonly written: readonly string[];
  /** The messages of the held objects, by name. */
  readonly held: Readonly<Record<string, string>>;
}

export const UNCHANGED: SyncResult = { written: [], held: {} };

/**
 * An in-memory cluster for a chart that generates values, such as passwords. Each `sync` renders
 * the chart, and keeps the generated values that are already live. It acts as a newly started agent,
 * which has a second copy of the values only if `storesValues` is set.
 */
export class GeneratedRelease {
  /** The warnings of the last pass. */
  warnings: readonly string[] = [];
  readonly #live = new Map<string, JsonObject>();
  /** The manifest that each Secret was last written from. */
  readonly #applied = new Map<string, Manifest>();
  readonly #cryptography = createCryptography();
  readonly #storesValues: boolean;
  #storedValues: string | undefined;

  constructor({ storesValues = false } = {}) {
    this.#storesValues = storesValues;
  }

  read(name: string, key: string): string {
    return Buffer.from(textAt(this.#live.get(name), "data", key) ?? "", "base64").toString();
  }

  /** Changes a Secret's key as `kubectl edit` would, which takes over the field's ownership. */
  edit(name: string, key: string, text: string, manager = "kubectl-edit"): void {
    const live = this.#live.get(name) ?? {};
    const entries = listAt(live, "metadata", "managedFields").filter(isJsonObject);
    const owners = [
      ...entries.map((entry) => {
        const { [`f:${key}`]: _, ...otherKeys } = objectAt(entry, "fieldsV1", "f:data") ?? {};
        return setField(entry, ["fieldsV1", "f:data"], otherKeys);
      }),
      {
        manager,
        operation: "Update",
        apiVersion: "v1",
        fieldsType: "FieldsV1",
        fieldsV1: { "f:data": { [`f:${key}`]: {} } },
      },
    ];
    const editedSecret = setField(live, ["data", key], encode(text));
    this.#live.set(name, setField(editedSecret, ["metadata", "managedFields"], owners));
  }

  delete(name: string): void {
    this.#live.delete(name);
  }

  removeKey(name: string, key: string): void {
    const live = this.#live.get(name) ?? {};
    const { [key]: _, ...data } = objectAt(live, "data") ?? {};
    this.#live.set(name, { ...live, data });
  }

  /** Makes a Secret look as if Helm had created it. */
  handToHelm(name: string): void {
    this.#live.set(name, {
      apiVersion: "v1",
      kind: "Secret",
      ...this.#live.get(name),
      metadata: { name, namespace: "shop" },
    });
    this.#applied.delete(name);
  }

  /** Writes one object per pass, so that each later pass sees a partly written release. */
  async sync(chart: Chart, options: SyncOptions = {}): Promise<SyncResult> {
    const renders: Secrets[] = [];
    for (const letter of [undefined, "q", "z"]) renders.push(await pinnedLetter.run(letter, chart));
    const gitManifests = Object.keys(renders[0] ?? {}).map((name) =>
      toManifest(name, renders, options),
    );
    const store = new KeptValueStore(async () => this.#storedValues);
    await store.load();
    const generatedValues = new GeneratedValues(
      this.#cryptography,
      store,
      async () => options.matchesRecord,
    );
    const written: string[] = [];
    for (;;) {
      const { desired } = await generatedValues.withLiveValues(
        this.#observe(gitManifests, options),
        new Set(),
        options.renewsSinceMs,
      );
      this.warnings = generatedValues.commit().map(({ what }) => what);
      if (this.#storesValues) this.#storedValues = store.text;
      // `refused` has the objects that are held because of a problem.
      const nextManifest = desired.manifests.find(
        (each) => !desired.graph.refused.has(objectKey(each.id)) && this.#needsWrite(each, options),
      );
      if (nextManifest === undefined || written.length === (options.writesMax ?? 10)) {
        const held = [...desired.graph.refused].map(([key, [problem]]) => [
          key.split("/").at(-1),
          problem?.what,
        ]);
        return { written, held: Object.fromEntries(held) };
      }
      this.#live.set(nextManifest.id.name, appliedAt(nextManifest, OLD_COMMIT));
      this.#applied.set(nextManifest.id.name, toManifest(nextManifest.id.name, renders, options));
      written.push(nextManifest.id.name);
    }
  }

  #needsWrite(manifest: Manifest, { createOnly, unreadable }: SyncOptions): boolean {
    const live = this.#live.get(manifest.id.name);
    if (live === undefined) return true;
    if ([createOnly, unreadable].includes(manifest.id.name)) return false;
    return contentOf(live) !== contentOf(appliedAt(manifest, OLD_COMMIT));
  }

  #observe(
    gitManifests: readonly Manifest[],
    { nowMs = Date.now(), unreadable, lacksApplied, isRollback }: SyncOptions,
  ): Snapshot {
    const snapshot = snapshotOf({ git: gitManifests, live: [...this.#live.values()], nowMs });
    const applied = [...this.#applied.values()].map((each) => [objectKey(each.id), each] as const);
    const history = new Map(
      applied.map(([key, each]) => [
        key,
        { ...NO_HISTORY, appliedRevision: OLD_COMMIT, appliedDigest: each.digest },
      ]),
    );
    const earlierManifests = new Map(
      applied.map(([key, each]) => [
        manifestAtKey(key, OLD_COMMIT, each.digest),
        lacksApplied ? "lost" : each,
      ]),
    );
    const observations = new Map(snapshot.observations);
    for (const { id } of gitManifests.filter((each) => each.id.name === unreadable)) {
      observations.set(objectKey(id), { kind: "unreadable", reason: "timed out" });
    }
    return { ...snapshot, observations, history, earlierManifests, isRollback };
  }
}

function contentOf(object: JsonObject): string {
  return JSON.stringify([object["data"], objectAt(object, "metadata", "annotations")]);
}

function encode(text: string): string {
  return Buffer.from(text).toString("base64");
}

function toManifest(name: string, renders: readonly Secrets[], options: SyncOptions): Manifest {
  const annotations = name === options.createOnly ? { "lockstep.dev/mode": "create-only" } : {};
  const [body = {}, ...pinnedBodies] = renders.map((secrets) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace: "shop", annotations },
    data: Object.fromEntries(
      Object.entries(secrets[name] ?? {}).map(([key, text]) => [key, encode(text)]),
    ),
  }));
  const { hashInputs } = options;
  const generatedFields = findGeneratedFields(body, pinnedBodies).map((field) => ({
    ...field,
    hashInputs,
  }));
  return withDigest(
    {
      id: idOf(body),
      apiVersion: "v1",
      body,
      location: { file: "templates/secrets.yaml", line: 1, column: 1 },
      rendering: {
        generated: generatedFields,
        isSensitive: false,
        isBuilt: true,
      },
    },
    { plain: digest, keyed: digest },
  );
}
