import type { Manifest, ParsedManifest } from "../../manifests/manifest.ts";
import { parseFile } from "../../manifests/parsing/file.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { parsePath } from "../ownership/fields/path.ts";
import type {
  AdoptableDrift,
  AdoptedDrift,
  Adoption,
  AdoptionRequest,
  UnadoptedDrift,
  UnadoptedReason,
} from "./adoption.ts";
import type { FieldEdit } from "./changes.ts";
import { editByDocument, type ParsedTextFile } from "./document-edits.ts";
import { findUnadoptableReason, isBuilt } from "./eligibility.ts";
import { PARSE_BUDGET_MAX } from "./parse-budget.ts";

/** The largest file that is edited, in characters. */
const FILE_LENGTH_MAX = 1024 * 1024;

/**
 * Plans the smallest file edits that make Git match the live values of drifts. Each edited text is
 * parsed again, to verify that it has the live values and that nothing else changed.
 */
export function planAdoption<D extends AdoptableDrift>(request: AdoptionRequest<D>): Adoption<D> {
  const manifests = new Map(request.manifests.map((each) => [objectKey(each.id), each]));
  const editsOrUnadopted = request.drifts.map((drift) => driftEditOf(drift, request, manifests));
  const driftEdits = editsOrUnadopted.flatMap((each) => ("edit" in each ? [each] : []));
  const byFile = groupBy(driftEdits, ({ manifest }) => manifest.location.file);
  const files = new Map<string, string>();
  const edited = new Map<D, AdoptedDrift<D>>();
  const unadopted = new Map<D, UnadoptedDrift<D>>();
  for (const [file, fileEdits] of byFile) {
    const original = parseOriginalFile(file, request);
    if (typeof original === "string") {
      for (const each of fileEdits) unadopted.set(each.drift, asUnadopted(each, original));
      continue;
    }
    const editedFile = editDriftsInFile(file, original, fileEdits, request);
    if (editedFile.text !== original.text) files.set(file, editedFile.text);
    for (const result of editedFile.results) {
      if ("reason" in result) unadopted.set(result.drift, result);
      else edited.set(result.drift, result);
    }
  }
  for (const each of editsOrUnadopted) if ("reason" in each) unadopted.set(each.drift, each);
  return {
    files,
    edited: request.drifts.flatMap((drift) => edited.get(drift) ?? []),
    unadopted: request.drifts.flatMap((drift) => unadopted.get(drift) ?? []),
  };
}

/** Joins adoptions that edit different files, in the order of the drifts. */
export function joinAdoptions<D extends AdoptableDrift>(
  parts: readonly Partial<Adoption<D>>[],
  drifts: readonly D[],
): Adoption<D> {
  const indexByDrift = new Map(drifts.map((drift, index) => [drift, index]));
  function inOrder<Each extends { readonly drift: D }>(all: readonly Each[]): Each[] {
    return all.toSorted(
      (a, b) => (indexByDrift.get(a.drift) ?? 0) - (indexByDrift.get(b.drift) ?? 0),
    );
  }
  return {
    files: new Map(parts.flatMap(({ files }) => [...(files ?? [])])),
    edited: inOrder(parts.flatMap(({ edited }) => edited ?? [])),
    unadopted: inOrder(parts.flatMap(({ unadopted }) => unadopted ?? [])),
  };
}

interface DriftEdit<D extends AdoptableDrift> {
  readonly drift: D;
  readonly manifest: Manifest;
  readonly edit: FieldEdit;
}

function driftEditOf<D extends AdoptableDrift>(
  drift: D,
  request: AdoptionRequest<D>,
  manifests: ReadonlyMap<ObjectKey, Manifest>,
): DriftEdit<D> | UnadoptedDrift<D> {
  const manifest = manifests.get(objectKey(drift.id));
  const includesRights = request.includesRights === true;
  const reason = findUnadoptableReason(drift, { manifest, includesRights });
  if (manifest === undefined) return { drift, reason: reason ?? "no-manifest" };
  if (reason !== undefined) return asUnadopted({ drift, manifest }, reason);
  // The reason `kustomize` covers Helm too. `adoptRenderedDrift` handles these objects, because
  // each edit must be tested by rendering it.
  if (isBuilt(manifest)) return asUnadopted({ drift, manifest }, "kustomize");
  const path = parsePath(drift.path);
  if (path === undefined) return asUnadopted({ drift, manifest }, "unclear-path");
  const { live, desired } = drift;
  return { drift, manifest, edit: { path, live, desired, isAddition: drift.class === "added" } };
}

function asUnadopted<D extends AdoptableDrift>(
  { drift, manifest }: { readonly drift: D; readonly manifest: Manifest },
  reason: UnadoptedReason,
): UnadoptedDrift<D> {
  return { drift, reason, file: manifest.location.file, line: manifest.location.line };
}

function parseOriginalFile(
  path: string,
  { files, profile }: AdoptionRequest,
): ParsedTextFile | UnadoptedReason {
  const text = files.get(path);
  if (text === undefined) return "no-file";
  if (text.length > FILE_LENGTH_MAX) return "too-large";
  const parsed = parseFile({ path, text, profile });
  return parsed.ok ? { text, manifests: parsed.value.manifests } : "no-safe-edit";
}

function editDriftsInFile<D extends AdoptableDrift>(
  file: string,
  original: ParsedTextFile,
  driftEdits: readonly DriftEdit<D>[],
  { budget: sharedBudget, profile }: AdoptionRequest<D>,
): { readonly text: string; readonly results: readonly (AdoptedDrift<D> | UnadoptedDrift<D>)[] } {
  const byName = groupBy(original.manifests, ({ id }) => keyWithoutNamespace(id));
  const located = driftEdits.map((each) => ({
    ...each,
    location: locationOf(each.manifest.id, byName),
  }));
  const edits = located.flatMap(({ edit, location }) =>
    location === undefined ? [] : [{ edit, location }],
  );
  const parseLimit = Math.min(PARSE_BUDGET_MAX, sharedBudget?.remaining ?? PARSE_BUDGET_MAX);
  const budget = { remaining: parseLimit, profile };
  const { text, outcomes } = editByDocument(file, original, { edits, budget });
  if (sharedBudget !== undefined) sharedBudget.remaining -= parseLimit - budget.remaining;
  const remainingOutcomes = [...outcomes];
  const results = located.map((each) => {
    const result = each.location === undefined ? undefined : remainingOutcomes.shift();
    if (result === undefined) return asUnadopted(each, "no-manifest");
    const { outcome, line } = result;
    return outcome === "edited"
      ? { drift: each.drift, file, line }
      : { drift: each.drift, reason: outcome, file, line };
  });
  return { text, results };
}

/**
 * The position of an object's manifest in a file. Returns `undefined` unless exactly one manifest
 * matches.
 */
function locationOf(
  id: ObjectId,
  byName: ReadonlyMap<ObjectKey, readonly ParsedManifest[]>,
): ParsedManifest["location"] | undefined {
  const matches = (byName.get(keyWithoutNamespace(id)) ?? []).filter((each) =>
    matchesId(each.id, id),
  );
  return matches.length === 1 ? matches[0]?.location : undefined;
}

function keyWithoutNamespace(id: ObjectId): ObjectKey {
  return objectKey({ ...id, namespace: "" });
}

/** Whether a manifest's id matches an object's. The manifest may omit its namespace. */
function matchesId(manifestId: ObjectId, id: ObjectId): boolean {
  const namespace = manifestId.namespace === "" ? id.namespace : manifestId.namespace;
  return objectKey({ ...manifestId, namespace }) === objectKey(id);
}
