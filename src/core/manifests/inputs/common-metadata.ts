import { PROFILES, type Profile } from "../../catalogue/profiles/profiles.ts";
import type { StringMap } from "../files/overlay.ts";
import { hookEventsOf } from "../hook-annotations.ts";
import type { ParsedManifest } from "../manifest.ts";
import type { HelmOptions } from "../render/helm-options.ts";
import { setField } from "./generated/generated-fields.ts";
import { holdsSecret } from "./secret-fields.ts";

/** `stacks[].commonMetadata`. */
export interface CommonMetadata {
  readonly labels?: StringMap | undefined;
  readonly annotations?: StringMap | undefined;
}

interface Settings {
  readonly commonMetadata?: CommonMetadata | undefined;
  readonly helm: HelmOptions;
  readonly profile?: Profile | undefined;
  /** The secret values in the settings. */
  readonly secrets?: readonly string[] | undefined;
}

type Objects = readonly ParsedManifest[];

/** Adds `commonMetadata` to the objects of a file. Unchanged input gives the same array. */
export class CommonMetadataCache {
  readonly #results = new WeakMap<
    Objects,
    { readonly settingsKey: string; readonly objects: Objects }
  >();

  addTo(
    objects: Objects,
    { commonMetadata, helm, secrets = [], profile = PROFILES.Lockstep }: Settings,
  ): Objects {
    if (commonMetadata === undefined) return objects;
    const skipsHooks = helm.postRenderStrategy === "nohooks";
    const isSensitive = [commonMetadata.labels, commonMetadata.annotations]
      .flatMap((each) => Object.entries(each ?? {}).flat())
      .some((text) => secrets.some((secret) => holdsSecret(text, secret)));
    const settingsKey = JSON.stringify([commonMetadata, skipsHooks, isSensitive]);
    const cached = this.#results.get(objects);
    if (cached?.settingsKey === settingsKey) return cached.objects;
    const result = objects.map((each) =>
      isExempt(each, skipsHooks, profile) ? each : withMetadata(each, commonMetadata, isSensitive),
    );
    this.#results.set(objects, { settingsKey, objects: result });
    return result;
  }
}

/**
 * Whether a chart's object gets no `commonMetadata`. Flux adds it in a post-renderer, which never
 * sees `crds/`. With `postRenderStrategy: nohooks`, it does not see hooks either.
 */
function isExempt(
  { body, rendering }: ParsedManifest,
  skipsHooks: boolean,
  profile: Profile,
): boolean {
  if (rendering?.isInRelease !== true) return false;
  return rendering.isChartCrd === true || (skipsHooks && hookEventsOf(body, profile).length > 0);
}

/**
 * Adds the labels and annotations. It also sets `rendering`, so that the manifest gets a digest and a
 * change to `commonMetadata` counts as a pending change, not as drift.
 */
function withMetadata(
  manifest: ParsedManifest,
  metadata: CommonMetadata,
  isSensitive: boolean,
): ParsedManifest {
  let { body } = manifest;
  for (const field of ["labels", "annotations"] as const) {
    for (const [key, value] of Object.entries(metadata[field] ?? {})) {
      body = setField(body, ["metadata", field, key], value);
    }
  }
  if (body === manifest.body) return manifest;
  return {
    ...manifest,
    body,
    rendering: {
      generated: [],
      isSensitive,
      ...manifest.rendering,
      ...(isSensitive && { isSensitive }),
    },
  };
}
