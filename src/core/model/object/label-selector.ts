import { type JsonObject, textAt } from "./json.ts";

const SELECTOR_LENGTH_MAX = 1024;

const REQUIREMENT =
  /^(?:!\s*(?<absent>[\w./-]+)|(?<key>[\w./-]+)(?:\s*(?<sign>==?|!=|<|>)\s*(?<value>[\w.-]*)|\s+(?<word>in|notin)\s*\((?<values>[\w\s.,-]*)\))?)$/;

type Matcher = (labels: JsonObject | undefined) => boolean;

/**
 * Parses the text form of a label selector. Returns `undefined` if it is invalid. The empty selector
 * matches everything.
 *
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#label-selectors
 */
export function parseLabelSelector(text: string): Matcher | undefined {
  if (text.length > SELECTOR_LENGTH_MAX) return undefined;
  const parts = text.trim() === "" ? [] : text.split(/,(?![^(]*\))/);
  const matchers = parts.flatMap((part) => parseRequirement(part.trim()) ?? []);
  if (matchers.length < parts.length) return undefined;
  return (labels) => matchers.every((matches) => matches(labels));
}

function parseRequirement(text: string): Matcher | undefined {
  const groups = REQUIREMENT.exec(text)?.groups;
  if (groups === undefined) return undefined;
  const { absent, key = absent ?? "", sign, word, value, values = value } = groups;
  const listedValues = values?.split(",").map((each) => each.trim());
  const isNegated = absent !== undefined || sign === "!=" || word === "notin";
  return (labels) => {
    const labelValue = textAt(labels, key);
    if (labelValue === undefined) return isNegated;
    if (sign === "<") return Number(labelValue) < Number(value);
    if (sign === ">") return Number(labelValue) > Number(value);
    return (listedValues?.includes(labelValue) ?? true) !== isNegated;
  };
}
