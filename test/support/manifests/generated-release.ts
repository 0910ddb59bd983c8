import { createCryptography } from "../../../src/adapters/cryptography/cryptography.ts";
import { GeneratedValues } from "../../../src/agent/reconcile/planning/generated-values.ts";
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
import { manifestAtKey, type Snapshot } from "../../../src/core/plan/model/snapshot.ts";
import { appliedAt, digest, NEW_COMMIT, OLD_COMMIT, snapshotOf } from "../plan/snapshot-builder.ts";

/** The decoded data of each Secret, by name. */
type Secrets = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** A fake of a Helm chart that renders only Secrets. Each call generates new random values. */
export type Chart = () => Secrets | Promise<Secrets>;

interface SyncOptions {
  readonly hashInputs?: readonly HashInput[];
  /** The agent stops after it has written this many objects. */
  readonly writesMax?: number;
  readonly nowMs?: number;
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
 * unless `keepsRunning` is set.
 */
export class GeneratedRelease {
  readonly #live = new Map<string, JsonObject>();
  /** The manifest that each Secret was last written from. */
  readonly #applied = new Map<string, Manifest>();
  readonly #cryptography = createCryptography();
  readonly #runningAgent: GeneratedValues | undefined;

  constructor({ keepsRunning = false } = {}) {
    this.#runningAgent = keepsRunning ? new GeneratedValues(this.#cryptography) : undefined;
  }

  read(name: string, key: string): string {
    return Buffer.from(textAt(this.#live.get(name), "data", key) ?? "", "base64").toString();
  }

  /** Changes a Secret's key as `kubectl edit` would, which takes over the field's ownership. */
  edit(name: string, key: string, text: string): void {
    const live = this.#live.get(name) ?? {};
    const entries = listAt(live, "metadata", "managedFields").filter(isJsonObject);
    const owners = [
      ...entries.map((entry) => {
        const { [`f:${key}`]: _, ...otherKeys } = objectAt(entry, "fieldsV1", "f:data") ?? {};
        return setField(entry, ["fieldsV1", "f:data"], otherKeys);
      }),
      {
        manager: "kubectl-edit",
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

  /** Writes one object per pass, so that each later pass sees a partly written release. */
  async sync(chart: Chart, options: SyncOptions = {}): Promise<SyncResult> {
    // The fields that differ between two renders are the generated ones.
    const [firstRender, secondRender] = [await chart(), await chart()];
    const gitManifests = Object.keys(firstRender).map((name) =>
      toManifest(name, [firstRender, secondRender], options),
    );
    const generatedValues = this.#runningAgent ?? new GeneratedValues(this.#cryptography);
    const before = [...this.#applied.values()];
    for (const each of before) {
      generatedValues.addEarlierManifest(manifestAtKey(objectKey(each.id), OLD_COMMIT), each);
    }
    const written: string[] = [];
    for (;;) {
      const { desired } = await generatedValues.withLiveValues(
        this.#observe(gitManifests, before, options),
        new Set(),
      );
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
      this.#live.set(nextManifest.id.name, appliedAt(nextManifest, NEW_COMMIT));
      this.#applied.set(
        nextManifest.id.name,
        toManifest(nextManifest.id.name, [firstRender, secondRender], options),
      );
      written.push(nextManifest.id.name);
    }
  }

  #needsWrite(manifest: Manifest, { createOnly, unreadable }: SyncOptions): boolean {
    const live = this.#live.get(manifest.id.name);
    if (live === undefined) return true;
    if ([createOnly, unreadable].includes(manifest.id.name)) return false;
    return contentOf(live) !== contentOf(appliedAt(manifest, NEW_COMMIT));
  }

  #observe(
    gitManifests: readonly Manifest[],
    before: readonly Manifest[],
    { nowMs = Date.now(), unreadable }: SyncOptions,
  ): Snapshot {
    const snapshot = snapshotOf({
      git: gitManifests,
      before,
      live: [...this.#live.values()],
      nowMs,
    });
    const observations = new Map(snapshot.observations);
    for (const { id } of gitManifests.filter((each) => each.id.name === unreadable)) {
      observations.set(objectKey(id), { kind: "unreadable", reason: "timed out" });
    }
    return { ...snapshot, observations };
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
  const [body = {}, secondBody = {}] = renders.map((secrets) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace: "shop", annotations },
    data: Object.fromEntries(
      Object.entries(secrets[name] ?? {}).map(([key, text]) => [key, encode(text)]),
    ),
  }));
  const { hashInputs } = options;
  const generatedFields = findGeneratedFields(body, secondBody).map((field) => ({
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
        isRevisionTracked: true,
      },
    },
    { plain: digest, keyed: digest },
  );
}
