import { suggestKey } from "../../core/model/base/spelling.ts";
import { PHASE_NAMES } from "../../core/state/wording/objects.ts";
import { indexAnnotations } from "./annotations.ts";
import { listErrorTexts, listUnadoptedTexts } from "./errors.ts";
import { indexKeys } from "./keys.ts";
import { CONDITION_TEXTS, listReasonTexts, PHASE_TEXTS } from "./states.ts";
import type { CodeText, NamedTopic, Topic } from "./topic.ts";

const SUGGESTIONS_MAX = 5;
/** Only so many last steps of a path are compared for a suggestion. */
const SUGGESTED_STEPS_MAX = 4;
/** Longer text is no name, and is not searched. */
const NAME_LENGTH_MAX = 400;

/** Everything that `explain` knows. */
export function buildIndex(): readonly NamedTopic[] {
  const shownPhases = new Map(Object.entries(PHASE_NAMES));
  return [
    ...indexKeys(),
    ...indexAnnotations(),
    ...indexCodes("reason", listReasonTexts()),
    ...indexCodes("error", listErrorTexts()),
    ...indexCodes("condition", Object.entries(CONDITION_TEXTS)),
    ...indexCodes("phase", Object.entries(PHASE_TEXTS)).map(({ topic }) => ({
      topic,
      names: [topic.name, shownPhases.get(topic.name) ?? topic.name],
    })),
    ...indexCodes("adoption", listUnadoptedTexts()),
  ];
}

function indexCodes(
  kind: Topic["kind"],
  texts: readonly (readonly [string, CodeText])[],
): readonly NamedTopic[] {
  return texts.map(([name, { label, cause, nextStep }]) => ({
    topic: { kind, name, meaning: cause, ...(label !== undefined && { label }), nextStep },
    names: [name],
  }));
}

/**
 * The name in pasted text such as `stacks[0].apply.manual: true`, `(VersionBehind,` or
 * `metadata.annotations["lockstep.dev/after"]`, in lower case.
 */
function nameIn(text: string): string {
  const pasted = text
    .slice(0, NAME_LENGTH_MAX)
    .toLowerCase()
    .replace(/^.*metadata\.(?:annotations|labels)\W+(?=[\w.-]+\/)/, "")
    .replaceAll(/\[[\d*]*\]|\.\d+(?=\.|$)/g, "");
  return (/\w[\w./ -]*/.exec(pasted)?.[0] ?? "").replace(/[./ -]+$/, "");
}

/** Every meaning of a name. Those whose whole name it is come first. */
export function findTopics(text: string, index: readonly NamedTopic[]): readonly Topic[] {
  const name = nameIn(text);
  function isName(each: string): boolean {
    return each.toLowerCase() === name;
  }
  const named = index.filter(({ names }) => names.some(isName));
  const found =
    named.length > 0
      ? named
      : index.filter(({ prefixes }) =>
          prefixes?.some((each) => name.startsWith(each.toLowerCase())),
        );
  return found
    .toSorted((a, b) => Number(isName(b.names[0] ?? "")) - Number(isName(a.names[0] ?? "")))
    .map(({ topic }) => topic);
}

/** The names that are spelled like the text or like an end of its path, or else those that contain it. */
export function suggestNames(text: string, index: readonly NamedTopic[]): readonly string[] {
  const steps = nameIn(text).split(".").slice(-SUGGESTED_STEPS_MAX);
  const allNames = [...new Set(index.flatMap(({ names }) => names))];
  let closest: string | undefined;
  for (const start of steps.keys()) closest ??= suggestKey(steps.slice(start).join("."), allNames);
  const word = steps.at(-1) ?? "";
  function containsWord(name: string): boolean {
    return word.length >= 3 && (name.split(/[./]/).at(-1) ?? "").toLowerCase().includes(word);
  }
  const near = [
    ...index.filter(({ names }) => closest !== undefined && names.includes(closest)),
    ...index.filter(({ names }) => containsWord(names[0] ?? "")),
  ];
  return [...new Set(near.map(({ names }) => names[0] ?? ""))].slice(0, SUGGESTIONS_MAX);
}
