// Renders a chart and its two pinned copies in one process, because Helm spends most of a small build on
// starting. The chart's files stay as they are, and Helm executes them first. An added template then repeats
// them inside `tpl`, where pinned definitions replace the chart's. That needs Helm 3.14; an earlier one fails.
// Source: `render`, `sortTemplates` and `tplFun` in pkg/engine in github.com/helm/helm.

import { posix } from "node:path";
import { unpackDependencyArchives } from "../build/archive.ts";
import type { CombinedRender } from "../build/builder.ts";
import type { Files } from "../build/inputs.ts";
import { isTemplate } from "../build/pinned-copies.ts";
import { PIN_SETS, type PinSet } from "../build/pinned-functions.ts";
import { pinCalls, renderPinnedHelpers, signal } from "../build/random-calls.ts";
import { splitDefinitions } from "./definitions.ts";
import { groupByTemplate, splitDocuments } from "./output.ts";

/**
 * The path of a generated template that sets `.Release.Revision`, for which `helm template` has no
 * flag. All charts of a render share the `.Release` map, and Helm executes the deepest path first,
 * so this template runs before all others. `helm upgrade --dry-run` would set the revision, but does
 * not print CRDs.
 */
export const REVISION_TEMPLATE = `templates/${"z/".repeat(32)}lockstep-revision.yaml`;

const FOLDERS_MAX = 3;

/** Among paths of one depth, Helm executes the lowest name last. These are below `templates/`. */
const PREFIX = "!lockstep-";
const FIRST_TEMPLATE = `${"z/".repeat(FOLDERS_MAX + 1)}${PREFIX}first.yaml`;
const REPEATING_TEMPLATE = `${PREFIX}repeat.yaml`;

/** The names that Helm executes between those two. */
const TEMPLATE_NAME = new RegExp(String.raw`^(?:\w[\w.+-]*/){0,${FOLDERS_MAX}}\w[\w.+-]*$`);

/**
 * Prints a digest of all that a template can change for the next, as with `set .Values`. A repetition
 * counts only if it starts from the same state. Unlike JSON, `%#v` shows the types.
 */
const PRINT_STATE =
  '# state {{ printf "%#v %p" (omit $ "Template" "Files") $.Files | sha256sum }}\n';
const STATE = /^# state (\w+)$/gm;

/** Helm prints this kind after all others, and before the hooks. */
const REPORT_HEAD = 'kind: "~lockstep"\n';
const ONLY_FIRST_COPY = "# no stand-in was called\n";

const BYTE_ORDER_MARK = /^\xEF\xBB\xBF/;

interface PinnedChart {
  /** The templates that Helm executes, by their path below `templates/`, sorted. */
  readonly names: readonly string[];
  /** The named templates that pinning changes. */
  readonly definitions: string;
  /** The files whose text outside named templates it changes. */
  readonly bodies: ReadonlyMap<string, string>;
}

/**
 * `undefined` if the chart needs a process for each render, mostly because a dependency has objects of its
 * own. Only Helm knows whether that is enabled, and under which name.
 * @param folder The chart's folder in `files`.
 */
export async function combineRenders(
  files: Files,
  folder: string,
): Promise<CombinedRender | undefined> {
  const chart = pinChart(await unpackDependencyArchives(files), folder);
  if (chart === undefined) return undefined;
  const printers = PIN_SETS.flatMap((_, set) =>
    chart.names.map((name, index) => ({ name, set, path: printerPathOf(set, index) })),
  ).filter(({ name }) => !name.endsWith("NOTES.txt"));
  const added = [
    [FIRST_TEMPLATE, REPORT_HEAD + PRINT_STATE],
    [REPEATING_TEMPLATE, renderRepetitions(chart)],
    ...printers.map(({ name, set, path }) => [path, `{{ get $.lockstep "${set} ${name}" }}`]),
  ].map(([path = "", text = ""]) => [`${folder}/templates/${path}`, Buffer.from(text)] as const);
  return {
    files: new Map([...files, ...added]),
    split: (output) => splitOutput(output.toString("latin1"), printers),
  };
}

/**
 * Each pinned output has a template that prints it, so that Helm splits, sorts and filters it like the
 * original. These sort as their originals do, and run after `REPEATING_TEMPLATE`.
 */
function printerPathOf(set: number, index: number): string {
  return `${PREFIX}${set}-${String(index).padStart(6, "0")}.yaml`;
}

/** Texts are latin1, so that bytes that are not UTF-8 survive. */
function pinChart(files: Files, folder: string): PinnedChart | undefined {
  const names: string[] = [];
  const bodies = new Map<string, string>();
  const textsByName = new Map<string, Set<string>>();
  for (const [path, bytes] of listTemplates(files, folder)) {
    const file = splitDefinitions(bytes.toString("latin1").replace(BYTE_ORDER_MARK, ""));
    if (file === undefined) return undefined;
    for (const { name, text } of file.definitions) {
      textsByName.set(name, (textsByName.get(name) ?? new Set<string>()).add(text));
    }
    const body = pinCalls(file.body);
    const isExecuted = !posix.basename(path).startsWith("_");
    if (!isExecuted && body === file.body) continue;
    const [, name = ""] = /^templates\/(.*)/.exec(path) ?? [];
    if (!TEMPLATE_NAME.test(name)) return undefined;
    if (isExecuted) names.push(name);
    if (body !== file.body) bodies.set(name, body);
  }
  const definitions = pinDefinitions([...textsByName.values()]);
  return definitions === undefined ? undefined : { names: names.toSorted(), definitions, bodies };
}

/** The templates of a chart and its dependencies, by their path in the chart. Helm ignores hidden ones. */
function listTemplates(files: Files, folder: string): readonly (readonly [string, Buffer])[] {
  return [...files]
    .filter(([path]) => path.startsWith(`${folder}/`) && isTemplate(path, files))
    .map(([path, bytes]) => [path.slice(folder.length + 1), bytes] as const)
    .filter(([path]) => path !== REVISION_TEMPLATE && !path.startsWith("templates/."));
}

/** `undefined` if one that changes has a rival of the same name, because only Helm knows which counts. */
function pinDefinitions(textsOfEachName: readonly ReadonlySet<string>[]): string | undefined {
  let result = "";
  for (const texts of textsOfEachName) {
    for (const text of texts) {
      const pinned = pinCalls(text);
      if (pinned === text) continue;
      if (texts.size > 1) return undefined;
      result += pinned;
    }
  }
  return result;
}

/** The template that repeats all others with each set of stand-ins, and keeps their outputs in `$.lockstep`. */
function renderRepetitions({ names, definitions, bodies }: PinnedChart): string {
  const redefinitions = [...bodies].map(
    ([name, body]) =>
      `{{ $pinned = print $pinned "{{ define " (print $base "${name}" | quote) " }}" ${literalOf(body)} "{{ end }}" }}`,
  );
  const executions = names
    .toSorted((a, b) => a.split("/").length - b.split("/").length)
    .toReversed()
    .map(
      (name) =>
        `{{ $_ := set .root.Template "Name" (print .base "${name}") }}` +
        `{{ $_ := include .root.Template.Name .root | set .outputs (print .set " ${name}") }}`,
    );
  function repeat(pins: PinSet, set: number): string {
    const context = `(dict "root" $ "base" $base "outputs" $outputs "set" ${set})`;
    return `{{ $_ := tpl (print $pinned ${literalOf(renderPinnedHelpers(pins))}) ${context} }}`;
  }
  return [
    REPORT_HEAD,
    PRINT_STATE,
    '{{ $base := print $.Template.BasePath "/" }}{{ $outputs := dict }}',
    `{{ $pinned := ${literalOf(definitions + executions.join(""))} }}`,
    ...redefinitions,
    repeat(PIN_SETS[0], 0),
    // The copies differ only in the stand-ins.
    `{{ $isUncalled := false }}${signal("uncalled", "$isUncalled =")}`,
    `{{ if $isUncalled }}${ONLY_FIRST_COPY}{{ else }}${PRINT_STATE}${repeat(PIN_SETS[1], 1)}{{ end }}`,
    '{{ $_ := set $ "lockstep" $outputs }}',
  ].join("");
}

function literalOf(text: string): string {
  return `(b64dec "${Buffer.from(text, "latin1").toString("base64")}")`;
}

interface Printer {
  readonly path: string;
  readonly set: number;
  /** The template whose output it prints. */
  readonly name: string;
}

/** Makes the output that each render would have had in a process of its own. */
function splitOutput(
  output: string,
  printers: readonly Printer[],
): ReturnType<CombinedRender["split"]> {
  const documents = splitDocuments(output).map((document) => {
    const [, base = "", path = ""] = /^([^/]+\/templates\/)(.*)/.exec(document.template) ?? [];
    return { ...document, base, path };
  });
  const reports = documents.filter(({ path }) =>
    [FIRST_TEMPLATE, REPEATING_TEMPLATE].includes(path),
  );
  const [firstReport] = reports;
  const hasPreamble = documents[0]?.template === "";
  if (firstReport === undefined || reports.length !== 2 || hasPreamble) return undefined;
  const hooksIndex = documents.indexOf(firstReport);
  const printersByPath = new Map(printers.map((each) => [each.path, each]));
  const names = new Set(printers.map(({ name }) => name));
  /** Anything that no template prints, such as `crds/`, is part of each render. */
  function print(part: typeof documents, set: number | undefined): string {
    return part
      .flatMap((document) => {
        const { base, path, template, text } = document;
        const printer = printersByPath.get(path);
        const isOwn = printer ? printer.set === set : set === undefined || !names.has(path);
        if (!isOwn || reports.includes(document)) return [];
        return `---\n# Source: ${printer ? base + printer.name : template}\n${text}`;
      })
      .join("");
  }
  // `helm template` trims what comes before the hooks.
  const [plain = "", low = "", high = ""] = [undefined, 0, 1].map(
    (set) =>
      `${trimEnd(print(documents.slice(0, hooksIndex), set))}\n${print(documents.slice(hooksIndex), set)}`,
  );
  const report = reports.map(({ text }) => `${text}\n`).join("");
  const pinned = [low, report.includes(ONLY_FIRST_COPY) ? low : high] as const;
  const hasRepeatedAll = documents.every(
    ({ path, template }) =>
      !template.includes("/templates/") || names.has(path) || path.includes(PREFIX),
  );
  const hasOneState = new Set(report.match(STATE)).size === 1;
  const isTrusted = hasRepeatedAll && hasOneState && explainsDifferences(plain, pinned);
  return { plain: toBytes(plain), pinned: isTrusted ? pinned.map(toBytes) : undefined };
}

/** Whether each template without a random part has printed the same in all three renders. */
function explainsDifferences(plain: string, pinned: readonly string[]): boolean {
  const outputs = [plain, ...pinned].map(groupByTemplate);
  return outputs
    .flatMap((texts) => [...texts.keys()])
    .every((template) => {
      const [text, low, high] = outputs.map((texts) => texts.get(template));
      return low !== high || low === text;
    });
}

/** Like Go's `strings.TrimSpace`, at the end of UTF-8 that was read as latin1. */
function trimEnd(text: string): string {
  const decoded = String(toBytes(text));
  let end = decoded.length;
  while (/\p{White_Space}/u.test(decoded[end - 1] ?? "")) end -= 1;
  return text.slice(0, text.length - Buffer.byteLength(decoded.slice(end)));
}

function toBytes(text: string): Buffer {
  return Buffer.from(text, "latin1");
}
