// Which of a configuration's copies of live objects may not leave the cluster.

import { type DisclosureRule, WITHOUT_GIT } from "../../drift/disclosure/rule.ts";
import { formatPath } from "../../drift/ownership/fields/path.ts";
import { parseShortYaml } from "../../manifests/yaml/parser.ts";
import { type Json, membersOf, type PathSegment } from "../../model/object/json.ts";
import { splitAddress } from "../values/git.ts";

/**
 * The sections that hold free text, in a stack and in the objects of Flux and Argo CD. The other fields say what
 * to read and where to apply it, which every status shows.
 */
const FREE_TEXT_SECTIONS = [
  "values valuesObject parameters.value",
  "substitute.vars postBuild.substitute",
  "patch patchesStrategicMerge templatePatch",
  "annotations commonAnnotations description info",
  "plugin jsonnet elements elementsYaml",
  "resource.customizations",
].flatMap((each) => each.split(" "));

/** A URL with a password, a token or a query is free text in any field. */
const URL_WITH_SECRET = /^(?:https?:\/\/(?:[^/]*@|[^?]*\?)|[\w+]+:\/\/[^/:@]*:[^/@]*@)/i;

/** The fields of a patch that say what it changes. */
const PATCH_ADDRESS = /^(?:\d+\/(?:op|path|from)|apiVersion|kind)$/;

/** The rule judges a copy as it does any custom resource. */
const CUSTOM_RESOURCE = { group: "lockstep.dev", kind: "Stack", namespace: "", name: "" };

function isHarmless(
  value: string | number,
  path: readonly PathSegment[],
  rule: DisclosureRule,
): boolean {
  const elements = path.map((step) =>
    typeof step === "number"
      ? ({ kind: "key", keys: new Map([["index", step]]) } as const)
      : ({ kind: "field", name: step } as const),
  );
  return rule.isHarmless({ id: CUSTOM_RESOURCE, path: formatPath(elements) }, value);
}

/** Whether a value at this path of a configuration is free text that is not known to be harmless. */
export function mustWithhold(
  value: string | number,
  path: readonly PathSegment[],
  rule = WITHOUT_GIT,
): boolean {
  const names = `.${path.filter((step) => typeof step === "string").join(".")}.`;
  const isFreeText =
    FREE_TEXT_SECTIONS.some((section) => names.includes(`.${section}.`)) ||
    URL_WITH_SECRET.test(splitAddress(String(value)).url);
  return isFreeText && !isHarmless(value, path, rule);
}

/** The texts that outputs must mask for a withheld value. A render takes patches and Argo CD's `values` apart. */
export function listWithheldTexts(
  value: string | number,
  path: readonly PathSegment[],
): readonly string[] {
  const field = String(path.at(-1));
  if (!["patch", "templatePatch", "values", "elementsYaml"].includes(field)) return [String(value)];
  function collect(member: Json, at: readonly PathSegment[]): readonly string[] {
    if (typeof member !== "string" && typeof member !== "number") {
      return membersOf(member).flatMap(([step, each]) => collect(each, [...at, step]));
    }
    const isAddress = field === "patch" && PATCH_ADDRESS.test(at.join("/"));
    return isAddress || isHarmless(member, at, WITHOUT_GIT) ? [] : [String(member)];
  }
  const documents = parseShortYaml(String(value));
  const isReadable = documents.every(({ problems }) => problems.every((each) => each.isHarmless));
  return isReadable ? documents.flatMap((each) => collect(each.value, [])) : [String(value)];
}
