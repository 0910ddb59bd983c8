import type { Manifest, ParsedManifest } from "../../manifests/manifest.ts";
import { parseFile } from "../../manifests/parsing/file.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type {
  AdoptableDrift,
  AdoptedDrift,
  Adoption,
  AdoptionRequest,
  UnadoptedDrift,
  UnadoptedReason,
} from "./adoption.ts";
import { type FieldEdit, fieldEditOf } from "./changes.ts";
import { editByDocument } from "./document-edits.ts";
import { findUnadoptableReason, isBuilt } from "./eligibility.ts";
import { PARSE_BUDGET_MAX } from "./parse-budget.ts";

/** The largest file that is edited, in characters. */
const FILE_LENGTH_MAX = 1024 * 1024;

/**
 * Plans the smallest file edits that make Git match the live values of drifts. Each edited text is
 * parsed again, to verify that it has the live values and that nothing else changed. The result has the
 * request's budget, because a worker spends a copy of it.
 */
export function planAdoption<D extends AdoptableDrift>(
  request: AdoptionRequest<D>,
): Adoption<D> & Pick<AdoptionRequest<D>, "budget"> {
  const manifests = new Map(request.manifests.map((each) => [objectKey(each.id), each]));
  const editsOrUnadopted = request.drifts.map((drift) => driftEditOf(drift, request, manifests));
  const driftEdits = editsOrUnadopted.flatMap((each) => ("edit" in each ? each : []));
  const unadopted = editsOrUnadopted.flatMap((each) => ("reason" in each ? each : []));
  const byFile = Map.groupBy(driftEdits, ({ manifest }) => manifest.location.file);
  const adoptions = Array.from(byFile, ([file, edits]) => adoptInFile(file, edits, request));
  const { budget, drifts } = request;
  return { ...joinAdoptions([{ unadopted }, ...adoptions], drifts), ...(budget && { budget }) };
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
  const edit = fieldEditOf(drift);
  return edit ? { drift, manifest, edit } : asUnadopted({ drift, manifest }, "unclear-path");
}

function asUnadopted<D extends AdoptableDrift>(
  { drift, manifest }: { readonly drift: D; readonly manifest: Manifest },
  reason: UnadoptedReason,
): UnadoptedDrift<D> {
  return { drift, reason, file: manifest.location.file, line: manifest.location.line };
}

function adoptInFile<D extends AdoptableDrift>(
  file: string,
  driftEdits: readonly DriftEdit<D>[],
  { files, budget: sharedBudget, profile }: AdoptionRequest<D>,
): Partial<Adoption<D>> {
  function refuseAll(reason: UnadoptedReason): Partial<Adoption<D>> {
    return { unadopted: driftEdits.map((each) => asUnadopted(each, reason)) };
  }
  const original = files.get(file);
  if (original === undefined) return refuseAll("no-file");
  if (original.length > FILE_LENGTH_MAX) return refuseAll("too-large");
  const parsed = parseFile({ path: file, text: original, profile });
  if (!parsed.ok) return refuseAll("no-safe-edit");
  const { manifests } = parsed.value;
  const byName = Map.groupBy(manifests, ({ id }) => keyWithoutNamespace(id));
  const unadopted: UnadoptedDrift<D>[] = [];
  const edits = driftEdits.flatMap((each) => {
    const location = locationOf(each.manifest.id, byName);
    if (location === undefined) unadopted.push(asUnadopted(each, "no-manifest"));
    return location === undefined ? [] : { ...each, location };
  });
  const parseLimit = Math.min(PARSE_BUDGET_MAX, sharedBudget?.remaining ?? PARSE_BUDGET_MAX);
  const budget = { remaining: parseLimit, profile };
  const { text, outcomes } = editByDocument(file, { text: original, manifests }, { edits, budget });
  if (sharedBudget !== undefined) sharedBudget.remaining -= parseLimit - budget.remaining;
  const edited: AdoptedDrift<D>[] = [];
  for (const [index, { drift }] of edits.entries()) {
    const { outcome = "no-manifest", line = 1 } = outcomes[index] ?? {};
    if (outcome === "edited") edited.push({ drift, file, line });
    else unadopted.push({ drift, reason: outcome, file, line });
  }
  return { files: new Map(text === original ? [] : [[file, text]]), edited, unadopted };
}

/**
 * The position of an object's manifest in a file. Returns `undefined` unless exactly one manifest
 * matches. The manifest may omit its namespace.
 */
function locationOf(
  id: ObjectId,
  byName: ReadonlyMap<ObjectKey, readonly ParsedManifest[]>,
): ParsedManifest["location"] | undefined {
  const matches = (byName.get(keyWithoutNamespace(id)) ?? []).filter((each) =>
    [id.namespace, ""].includes(each.id.namespace),
  );
  return matches.length === 1 ? matches[0]?.location : undefined;
}

function keyWithoutNamespace(id: ObjectId): ObjectKey {
  return objectKey({ ...id, namespace: "" });
}
