// Helm renders an ApplicationSet's Go templates, because it has the same Sprig functions as
// Argo CD. It accepts no custom functions or template options, so this file rewrites the templates
// to emulate Argo CD's own functions (`normalize`, `slugify`) and the `missingkey` option.

import { toPortableJson } from "../../../manifests/yaml/strings.ts";
import { type Json, parseJson, textsAt, valueAt } from "../../../model/object/json.ts";
import { GeneratorError, type Parameters } from "./parameters.ts";

export interface TemplateRequest {
  readonly text: string;
  readonly parameters: Parameters;
  /** Whether `missingkey=error` is set. */
  readonly isStrict: boolean;
  /** Functions of one argument, as templates by name. They replace those of Helm and Argo CD. */
  readonly functions?: ReadonlyMap<string, string>;
}

/** A string, character literal or comment in a Go template. */
const QUOTED = /"(?:\\.|[^"\\])*"|`[^`]*`|'(?:\\.|[^'\\])*'|\/\*(?:(?!\*\/)[^])*\*\//.source;
/**
 * Matches a `{{ … }}` action. If it is unclosed, group 1 consumes the rest of the text. Otherwise
 * that text would be searched again from each `{{`, which takes quadratic time.
 */
const ACTION = new RegExp(String.raw`\{\{(?:(?:${QUOTED}|[^"'\x60/]|/(?!\*))*?\}\}|([^]*))`, "g");
const NAME = String.raw`[\p{L}_][\p{L}\w]*`;
const FIELD_ACCESS = String.raw`(?<![\p{L}\w)$.])(?<variable>\$[\p{L}\w]*)?(?<fields>(?:\.${NAME})+)`;
const SLUGIFY = String.raw`slugify\b(?:\s+(?<length>\d+)(?:\s+(?<isSmart>true|false)\b)?)?`;
const LABEL_INDEX = String.raw`index(?=\s+\$?\.metadata\.(?:labels|annotations)\s)`;
const TOKEN = new RegExp(
  String.raw`${QUOTED}|${FIELD_ACCESS}|(?<![\p{L}\w.$])(?:(?<slugify>${SLUGIFY})|(?<labelIndex>${LABEL_INDEX})|${NAME})`,
  "gu",
);

/** Helm functions that read the cluster or DNS, or that would run a template that was not rewritten. */
const REFUSED_FUNCTIONS: ReadonlySet<string> = new Set(["getHostByName", "include", "lookup"]);

const REPLACED_FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ["normalize", 'include "lockstep.normalize"'],
  // Helm's `fromJson` reads only mappings.
  ["fromJson", "mustFromJson"],
]);

const HELPERS = `
{{- define "lockstep.has" }}
  {{- $value := first . }}
  {{- range rest . }}
    {{- if not (kindIs "map" $value) }}{{ break }}{{ end }}
    {{- if not (hasKey $value .) }}{{ fail (printf "there is no parameter .%s" (join "." (rest $))) }}{{ end }}
    {{- $value = get $value . }}
  {{- end }}true
{{- end }}
{{- define "lockstep.normalize" }}
  {{- regexReplaceAll "[^-a-z0-9.]" (lower .) "-" | trunc 253 | trimAll "-." }}
{{- end }}
{{- define "lockstep.slugify" }}
  {{- $slug := include "lockstep.normalize" .text }}
  {{- if not .isSmart }}{{ $slug = trunc .length $slug }}{{ end }}
  {{- $slug = regexReplaceAll "[-.]+" $slug "-" | trimAll "-" }}
  {{- if and .length (gt (len $slug) .length) }}
    {{- $slug = regexReplaceAll "-[^-]*$" (trunc (int (add1 .length)) $slug) "" | trunc .length }}
  {{- end }}
  {{- $slug }}
{{- end }}`;

/**
 * The chart's only manifest. `.Values.data` is one JSON string, because Helm drops null values.
 * Each of its `requests` is a pair: the index of a template, and the index of its parameters.
 */
const RESULTS_TEMPLATE = `{{- $data := mustFromJson .Values.data }}
results:
{{- range $data.requests }}
- {{ include (printf "set/templates/_%d" (int (first .))) (index $data.parameters (int (last .))) | toJson }}
{{- end }}`;

/** A generated Helm chart that fills in all requested templates in one `helm template` run. */
export class TemplateChart {
  /** The chart is in `chart/`, and its values in `values.json`. */
  readonly files = new Map([
    ["chart/Chart.yaml", "{apiVersion: v2, name: set, version: 1.0.0}"],
    ["chart/templates/results.yaml", RESULTS_TEMPLATE],
  ]);
  readonly #requests: readonly TemplateRequest[];
  readonly #texts: string[] = [];
  readonly #helpers = new Set([HELPERS]);

  /** @throws {GeneratorError} */
  constructor(requests: readonly TemplateRequest[]) {
    this.#requests = requests;
    const textIndexes = new Map<string, number>();
    const parameterIndexes = new Map<Parameters, number>();
    const pairs = requests.map((request) => {
      const key = `${request.isStrict} ${request.text}`;
      const textIndex = textIndexes.get(key) ?? this.#addTemplate(request);
      const parametersIndex = parameterIndexes.get(request.parameters) ?? parameterIndexes.size;
      textIndexes.set(key, textIndex);
      parameterIndexes.set(request.parameters, parametersIndex);
      return [textIndex, parametersIndex];
    });
    const data = JSON.stringify({ requests: pairs, parameters: [...parameterIndexes.keys()] });
    this.files.set("values.json", toPortableJson({ data }));
    this.files.set("chart/templates/_helpers", [...this.#helpers].join(""));
  }

  /** Parses Helm's output into one result for each request. @throws {GeneratorError} */
  readResults(output: string): readonly string[] {
    const items = output
      .split("\n")
      .flatMap((line) => (line.startsWith('- "') ? line.slice(2) : []));
    const results = textsAt(parseJson(`[${items.join(",")}]`));
    return this.#requests.map(({ text, isStrict }, index) => {
      const result = results[index];
      if (result === undefined) throw templateError(text, "helm printed no result");
      // `missingkey=error` is not emulated for a field of a function's result, so check the output too.
      if (isStrict && result.includes("<no value>")) {
        throw templateError(text, "a parameter has no value");
      }
      return result;
    });
  }

  /**
   * Converts Helm's error message to one that quotes the user's template instead of the generated
   * chart.
   */
  explain(message: string): GeneratorError {
    const [, index] = /set\/templates\/_(\d+)/.exec(message) ?? [];
    const cause = message.replace(/^.*(?:executing "[^"]*" at <.*?>|error at \(.*?\)): /, "");
    return templateError(this.#texts[Number(index)], cause);
  }

  #addTemplate(request: TemplateRequest): number {
    const rewritten = request.text.replaceAll(ACTION, (action, unclosed?: string) => {
      if (unclosed !== undefined) throw templateError(request.text, "unclosed action");
      let result = "";
      let end = 0;
      for (const token of action.matchAll(TOKEN)) {
        result += action.slice(end, token.index) + this.#rewrite(token, request);
        end = token.index + token[0].length;
      }
      return result + action.slice(end);
    });
    this.files.set(`chart/templates/_${this.#texts.length}`, rewritten);
    return this.#texts.push(request.text) - 1;
  }

  #rewrite(
    { 0: token, groups = {} }: RegExpExecArray,
    { text, isStrict, functions }: TemplateRequest,
  ): string {
    if (functions?.has(token) === true) {
      this.#helpers.add(`{{ define "own.${token}" }}${functions.get(token)}{{ end }}`);
      return `include "own.${token}"`;
    }
    const { variable = "", fields, slugify, length = "50", isSmart = "true", labelIndex } = groups;
    if (fields !== undefined) return rewriteFields(variable, fields, isStrict);
    // In Argo CD, `index` returns "" for a missing label or annotation. In Helm, `get` does that.
    if (labelIndex !== undefined) return "get";
    if (REFUSED_FUNCTIONS.has(token)) throw templateError(text, `function "${token}" not defined`);
    if (token === "tpl") {
      // Argo CD has it, but Helm would run its argument without the rewriting.
      const what = `the template ${JSON.stringify(text.slice(0, 80))} calls tpl, which is not supported`;
      throw new GeneratorError(what, "a template without tpl");
    }
    if (slugify === undefined) return REPLACED_FUNCTIONS.get(token) ?? token;
    const name = `"lockstep.slugify.${length}.${isSmart}"`;
    const call = `include "lockstep.slugify" (dict "length" ${length} "isSmart" ${isSmart} "text" .)`;
    this.#helpers.add(`{{ define ${name} }}{{ ${call} }}{{ end }}`);
    return `include ${name}`;
  }
}

/**
 * Rewrites an access such as `.a.b` so that, as in Argo CD, a missing key fails if and only if
 * `missingkey=error` is set. Helm by itself fails on a missing `a`, but not on a missing `b`.
 */
function rewriteFields(variable: string, fields: string, isStrict: boolean): string {
  const mayBeMethod = variable.length > 1 && /\.[A-Z]\w*$/.test(fields);
  // A capitalised name on a variable may be a Go method, as in `$date.Year`, and not a map key.
  if (mayBeMethod) return variable + fields;
  const keys = fields.split(".").slice(1);
  if (!isStrict) return keys.reduce((chain, key) => `(${chain}.${key})`, variable);
  const list = [variable || ".", ...keys.map((key) => `"${key}"`)].join(" ");
  return `(and (include "lockstep.has" (list ${list})) ${variable}${fields})`;
}

/** Whether the parameters have every field that a template reads from them. */
export function canResolveAllFields(text: string, parameters: Parameters): boolean {
  // After `range` or `with`, `.` may refer to something other than the parameters.
  let isDotRebound = false;
  for (const [action, unclosed] of text.matchAll(ACTION)) {
    if (unclosed !== undefined) break;
    for (const { groups: { variable, fields } = {} } of action.matchAll(TOKEN)) {
      const isParameter = variable === undefined ? !isDotRebound : variable === "$";
      const keys = fields?.split(".").slice(1) ?? [];
      const value = keys.reduce<Json | undefined>(
        (parent, key) => valueAt(parent, key),
        parameters,
      );
      if (isParameter && value === undefined) return false;
    }
    isDotRebound ||= /^\{\{-?\s*(?:range|with)\b/.test(action);
  }
  return true;
}

function templateError(text: string | undefined, cause: string): GeneratorError {
  const subject =
    text === undefined ? "a template" : `the template ${JSON.stringify(text.slice(0, 80))}`;
  return new GeneratorError(`${subject} fails: ${cause}`, "a Go template that Argo CD can render");
}
