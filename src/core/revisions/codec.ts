// The JSON of a revision's parts. Only authenticated text may be decoded, because its shape is not
// checked. Raise `REVISION_FORMAT` if a change to these types makes stored parts read wrongly.

import type { Declarations } from "../children/declarations/declarations.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { withSharedSchemas } from "../model/object/crd-schemas.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import type { Checkout } from "./checkout.ts";
import type { DesiredState } from "./desired-state.ts";

export const REVISION_FORMAT = 1;

/** Parses text whose keyed digest shows that Lockstep wrote it, with this type. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller names the type that it wrote
export function parseAuthentic<Stored>(text: string): Stored {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
  return JSON.parse(text) as Stored;
}

/** Some objects of a revision. */
export interface ManifestGroup {
  readonly manifests: readonly Manifest[];
  /** For each manifest, the commit in `lockstep.dev/revision` of a live object that runs it. */
  readonly appliedAt: readonly string[];
}

interface StoredGroup {
  /** The objects of one render have equal ones, each with all the secret values of that render. */
  readonly renderings: readonly Manifest["rendering"][];
  readonly manifests: readonly (Omit<Manifest, "rendering"> & { readonly rendering?: number })[];
  readonly appliedAt: readonly string[];
}

export function encodeObjects({ manifests, appliedAt }: ManifestGroup): string {
  const indexByText = new Map<string, number>();
  const renderings: Manifest["rendering"][] = [];
  function indexOf(rendering: Manifest["rendering"]): number {
    const text = JSON.stringify(rendering);
    const index = indexByText.get(text) ?? renderings.push(rendering) - 1;
    indexByText.set(text, index);
    return index;
  }
  const rows = manifests.map(({ rendering, location, ...manifest }) => ({
    ...manifest,
    // One added line of a renderer's output would move, and so rewrite, every object after it.
    // Messages never show such lines.
    location: location.object === undefined ? location : { ...location, line: 1, column: 1 },
    ...(rendering && { rendering: indexOf(rendering) }),
  }));
  return JSON.stringify({ renderings, manifests: rows, appliedAt } satisfies StoredGroup);
}

export function decodeObjects(text: string): ManifestGroup {
  const { renderings, manifests, appliedAt } = parseAuthentic<StoredGroup>(text);
  return {
    appliedAt,
    manifests: manifests.map(({ rendering: index, ...stored }) => {
      const manifest = { ...stored, body: withSharedSchemas(stored.body, "kept") };
      const rendering = renderings[index ?? -1];
      return rendering === undefined ? manifest : { ...manifest, rendering };
    }),
  };
}

/** A checkout without its manifests, graph and declarations. */
type Details = Omit<Checkout, "desired" | "declarations"> & {
  readonly desired: Omit<DesiredState, "revision" | "manifests" | "graph">;
};

type StoredDetails = Omit<Details, "desired"> & {
  readonly hasChildren?: boolean | undefined;
  readonly deleteHooks?: DesiredState["deleteHooks"] | undefined;
  readonly skipped?: readonly ObjectKey[] | undefined;
  readonly ignoredFiles?: readonly string[] | undefined;
};

export function encodeDetails(checkout: Checkout): string {
  const { desired, warnings, skippedInputs, unknownKinds, footprint, apiUses } = checkout;
  return JSON.stringify({
    warnings,
    skippedInputs,
    unknownKinds,
    ...(footprint && { footprint }),
    ...(apiUses && { apiUses }),
    hasChildren: desired.hasChildren,
    deleteHooks: desired.deleteHooks,
    ignoredFiles: desired.ignoredFiles,
    skipped: desired.skipped && [...desired.skipped],
  } satisfies StoredDetails);
}

export function decodeDetails(text: string): Details {
  const { hasChildren, skipped, deleteHooks, ignoredFiles, ...details } =
    parseAuthentic<StoredDetails>(text);
  const desired = {
    ...(deleteHooks && { deleteHooks }),
    ...(ignoredFiles && { ignoredFiles }),
    ...(skipped && { skipped: new Set(skipped) }),
    ...(hasChildren !== undefined && { hasChildren }),
  };
  return { ...details, desired };
}

type StoredDeclarations = Omit<Declarations, "unparsed"> & {
  readonly unparsed?:
    | readonly { readonly file: string; readonly words: string[]; readonly paths: string[] }[]
    | undefined;
};

export function encodeDeclarations(declarations: Declarations | undefined): string {
  if (declarations === undefined) return "null";
  const { unparsed, ...others } = declarations;
  return JSON.stringify({
    ...others,
    unparsed: unparsed?.map(({ words, paths, ...rest }) => ({
      ...rest,
      words: [...words],
      paths: [...paths],
    })),
  } satisfies StoredDeclarations);
}

export function decodeDeclarations(text: string): Declarations | undefined {
  const stored = parseAuthentic<StoredDeclarations | null>(text);
  if (stored === null) return undefined;
  const { unparsed, toolObjects, ...others } = stored;
  // In a fresh render, a declaration's object is also one of `toolObjects`, and is compared by identity.
  const objectsByText = new Map(toolObjects?.map((each) => [JSON.stringify(each), each]));
  return {
    ...others,
    children: others.children.map((each) => {
      const object = each.object && objectsByText.get(JSON.stringify(each.object));
      return object === undefined ? each : { ...each, object };
    }),
    ...(toolObjects && { toolObjects }),
    ...(unparsed && {
      unparsed: unparsed.map(({ words, paths, ...rest }) => ({
        ...rest,
        words: new Set(words),
        paths: new Set(paths),
      })),
    }),
  };
}
