// Finds and replaces the calls of random functions in Go templates. The patterns are valid both in
// JavaScript and in Go, because Helm applies them too: to each string that a chart passes to `tpl`.
// Source: text/template/parse/lex.go in Go.

import { PIN_SETS, type PinSet, pinnedGroupsOf } from "./pinned-functions.ts";

/** A call beyond these limits becomes `UNPINNED_CALL`. */
const PARENTHESES_MAX = 12;
const CALLS_PER_ACTION_MAX = 200;

/**
 * A template looks up this made-up kind to tell the API on loopback what it does. A named template has no
 * other way to leave a trace outside its result.
 */
export const SIGNAL_KIND = { apiVersion: "pinned.lockstep.dev/v1", kind: "Signal" };

/**
 * - `called`: a stand-in was called.
 * - `uncalled`: finds an object if none was. Without the API it finds nothing.
 */
type Signal = "called" | "uncalled";

/** The action that sends a signal. */
export function signal(name: Signal, assignment = "$_ :="): string {
  return `{{ ${assignment} lookup "${SIGNAL_KIND.apiVersion}" "${SIGNAL_KIND.kind}" "" "${name}" }}`;
}

const STRING = String.raw`"(?:[^"\\]|\\[\s\S])*"|'(?:[^'\\]|\\[\s\S])*'|\x60[^\x60]*\x60`;
/** Besides quotes, these cannot occur in an action outside a string. Stopping there keeps a search linear. */
const STOPS = String.raw`"'\x60{}/\\`;
const TOKEN = `(?:${STRING}|[^${STOPS}])`;
const COMMENT_OR_ACTION = String.raw`\{\{(?:-\s)?/\*[\s\S]*?(?:\*/|$)|\{\{${TOKEN}*\}\}`;
/** An action up to a function's name. That excludes `.now`, `$now`, strings and comments. */
const BEFORE_NAME = String.raw`\{\{(?:${TOKEN}*?[\s(|=])??`;

/** One piece of a command's arguments. Parentheses are matched to the given depth. */
function argumentPattern(depth: number): string {
  const nested = depth === 0 ? "" : String.raw`|\((?:\||${argumentPattern(depth - 1)})*\)`;
  return `(?:${STRING}|[^${STOPS}()|]${nested})`;
}

const ARGUMENTS = `${argumentPattern(PARENTHESES_MAX)}*?`;
const GROUPS = pinnedGroupsOf(PIN_SETS[0]);
const NAMES = GROUPS.flatMap(({ templates }) => Object.keys(templates));

/**
 * Each rule replaces the first call of its functions in one action. `f a b` becomes
 * `list a b | include "lockstep.f"`, which also takes a piped argument.
 */
const RULES = GROUPS.map(({ templates, conversion, hasParameters }) => {
  const isText = hasParameters && conversion === "";
  const names = [...Object.keys(templates), ...(isText ? ["tpl"] : [])].join("|");
  const call = String.raw`^(${BEFORE_NAME})(${names})\b`;
  const source = hasParameters ? String.raw`${call}(${ARGUMENTS})([|)]|\s-\}\}|\}\})` : call;
  const include = `include "lockstep.$2"${conversion}`;
  const replacement = hasParameters ? `$1list$3 | ${include}$4` : `$1(list | ${include})`;
  return { names, source, pattern: new RegExp(source), replacement };
});

/**
 * A call that no rule has replaced gets a name that Helm does not know. The pinned copy then fails, where it
 * would otherwise pass a random value off as a constant.
 */
const UNPINNED_CALL = new RegExp(String.raw`^(${BEFORE_NAME})(?:${NAMES.join("|")}|tpl)\b`);
const UNKNOWN_NAME = "lockstepUnpinned";

export const ACTIONS = new RegExp(COMMENT_OR_ACTION, "g");
const REPLACED_NAME = new RegExp(String.raw`[\s(|={](?:${NAMES.join("|")}|tpl)\b`);
const RANDOM_CALL = new RegExp(String.raw`${BEFORE_NAME}(?:${NAMES.join("|")})\b`);
/** Names that are not words of prose. They count anywhere, since a chart may assemble a call for `tpl`. */
const DISTINCT_NAME = new RegExp(NAMES.filter((name) => /^(?:rand|gen|uuid)/.test(name)).join("|"));
/** The order of these keys has no effect. */
const SORTED_OR_COUNTED_KEYS = /\bkeys [\w$.]+ *\| *(?:sortAlpha|len)\b/g;

/** Whether a template, a file of values or any other text may lead to a call of a random function. */
export function mayCallRandom(text: string): boolean {
  if (DISTINCT_NAME.test(text)) return true;
  if (!text.includes("{{")) return false;
  const unsorted = text.replace(SORTED_OR_COUNTED_KEYS, "");
  // In a quoted string of YAML, JSON or Go, an action has escaped quotes and line breaks.
  const unescaped = unsorted.replace(/\\[nrt\n]/g, " ").replaceAll("\\", "");
  return RANDOM_CALL.test(unsorted) || RANDOM_CALL.test(unescaped);
}

/** Makes a template call the helpers of `renderPinnedHelpers` in place of random functions and `tpl`. */
export function pinCalls(template: string): string {
  if (!REPLACED_NAME.test(template)) return template;
  return template.replace(ACTIONS, (action) => {
    let result = action;
    for (let count = 0; count < CALLS_PER_ACTION_MAX && REPLACED_NAME.test(result); count += 1) {
      const rule = RULES.find(({ pattern }) => pattern.test(result));
      if (rule === undefined) break;
      result = result.replace(rule.pattern, rule.replacement);
    }
    return result.replace(UNPINNED_CALL, `$1${UNKNOWN_NAME}`);
  });
}

/**
 * `pinCalls` as a template. Replacing calls only when a string reaches `tpl` covers values, files
 * and computed strings alike, and leaves all other text as it is.
 */
function renderTplHelpers(): Readonly<Record<string, string>> {
  const hasName = `regexMatch ${JSON.stringify(REPLACED_NAME.source)} .`;
  const pieces = JSON.stringify(String.raw`${COMMENT_OR_ACTION}|[^{]+|\{`);
  // Helm compiles a pattern for each use, so a cheap one comes first.
  const replacements = RULES.map(({ names, source, replacement }) => {
    const goReplacement = JSON.stringify(replacement.replace(/\$(\d)/g, "$${$1}"));
    const replace = `{{ $new = regexReplaceAll ${JSON.stringify(source)} $new ${goReplacement} }}`;
    return `{{ if regexMatch "[^.](?:${names})" $new }}${replace}{{ end }}`;
  });
  const finish = `{{ regexReplaceAll ${JSON.stringify(UNPINNED_CALL.source)} . "\${1}${UNKNOWN_NAME}" }}`;
  const repeat = `{{ if eq $new . }}${finish}{{ else }}{{ include "lockstep.action" $new }}{{ end }}`;
  const pinPiece = `{{ if ${hasName} }}{{ include "lockstep.action" . }}{{ else }}{{ . }}{{ end }}`;
  return {
    tpl: '{{ tpl (include "lockstep.text" (first .)) (last .) }}',
    text: `{{ if ${hasName} }}{{ range regexFindAll ${pieces} . -1 }}${pinPiece}{{ end }}{{ else }}{{ . }}{{ end }}`,
    action: `{{ $new := . }}${replacements.join("")}${repeat}`,
  };
}

/**
 * The template file that defines what `pinCalls` refers to.
 * @param onCall What each stand-in does first.
 */
export function renderPinnedHelpers(set: PinSet, onCall = signal("called")): string {
  const standIns = pinnedGroupsOf(set)
    .flatMap(({ templates }) => Object.entries(templates))
    .map(([name, template]) => [name, onCall + template]);
  return [...standIns, ...Object.entries(renderTplHelpers())]
    .map(([name, template]) => `{{ define "lockstep.${name}" }}${template}{{ end }}\n`)
    .join("");
}
