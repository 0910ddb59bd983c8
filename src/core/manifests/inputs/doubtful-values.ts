import { decodeBase64Bytes } from "../../model/base/encoding.ts";
import { pathText } from "../../model/base/text.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  membersOf,
  type PathSegment,
  valueAt,
} from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { Manifest } from "../manifest.ts";
import { type Doubt, describeUnintendedChanges } from "./variables/unintended-changes.ts";

type Path = readonly PathSegment[];

/** The values of a manifest that are probably not what its author meant, and that none of `running` has. */
export function findDoubtfulValues(
  manifest: Manifest,
  running: readonly (JsonObject | undefined)[],
): readonly Doubt[] {
  const { body, rendering } = manifest;
  function isNew(path: Path): boolean {
    const existing = existingPartOf(body, path);
    const value = valueAt(body, ...existing);
    return !running.some((object) => hasValue(object, existing, value));
  }
  const changes = rendering?.unintendedChanges?.filter(({ path }) => isNew(path)) ?? [];
  const placeholder = findVaultPlaceholders(manifest).find(isNew);
  return [
    ...describeUnintendedChanges(changes),
    ...(placeholder === undefined ? [] : [describeVaultPlaceholder(placeholder)]),
  ];
}

/** A path of the manifest as written. `stringData` has since become `data`, and a key may have had a variable. */
function existingPartOf(body: JsonObject, written: Path): Path {
  const path = written[0] === "stringData" ? written.with(0, "data") : written;
  const missing = path.findIndex(
    (_, end) => valueAt(body, ...path.slice(0, end + 1)) === undefined,
  );
  return missing < 0 ? path : path.slice(0, missing);
}

/** Any item of a list counts, because a commit or a webhook may have added others before it. */
function hasValue(
  object: Json | undefined,
  [step, ...rest]: Path,
  value: Json | undefined,
): boolean {
  if (step === undefined) return isJsonEqual(object, value);
  const members = typeof step === "number" ? listAt(object) : [valueAt(object, step)];
  return members.some((member) => hasValue(member, rest, value));
}

const IGNORE_ANNOTATION = "avp.kubernetes.io/ignore";

/**
 * The fields that argocd-vault-plugin would fill in. Argo CD can choose that plugin by the files alone, so the
 * Application need not name it. `<key>` is a placeholder only in an object that names the secret's path.
 *
 * @see https://argocd-vault-plugin.readthedocs.io/en/stable/howitworks/
 */
function findVaultPlaceholders({ id, body }: Manifest): readonly Path[] {
  if (annotationOf(body, IGNORE_ANNOTATION) === "true") return [];
  const hasPath = annotationOf(body, "avp.kubernetes.io/path") !== undefined;
  const placeholder = hasPath ? /<[^<>\n]+>/ : /<path:[^<>#\n]+#[^<>\n]+>/;
  const isSecret = kindKey(id) === "Secret";
  function search(value: Json, path: Path): readonly Path[] {
    // A CRD's schema is huge, and has only examples.
    if (path.at(-1) === "openAPIV3Schema") return [];
    if (typeof value !== "string") {
      return membersOf(value).flatMap(([step, member]) => search(member, [...path, step]));
    }
    const decoded = isSecret && path[0] === "data" ? decodeBase64Bytes(value) : undefined;
    return placeholder.test(decoded ?? value) ? [path] : [];
  }
  return search(body, []);
}

function describeVaultPlaceholder(path: Path): Doubt {
  return {
    path,
    what: `${pathText(path)} has a placeholder of argocd-vault-plugin, which Lockstep does not run`,
    expected: `a file encrypted with SOPS, a Secret that an operator fills, or the annotation ${IGNORE_ANNOTATION}: "true" to apply the text`,
  };
}
