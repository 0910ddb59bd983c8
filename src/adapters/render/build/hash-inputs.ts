import { isPair, isScalar, visit } from "yaml";
import { BCRYPT_HASH, findEmbedded } from "../../../core/manifests/inputs/generated/embedded.ts";
import type { HashInput } from "../../../core/manifests/inputs/generated/generated-fields.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { offload } from "../../../workers/pool.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import { unpackDependencyArchives } from "./archive.ts";
import type { Files } from "./inputs.ts";

const TEMPLATE_PATH = /\/templates\//;
const VALUES_PATH = /(?<!\/Chart)\.(?:ya?ml|json)$/;
const CALLS_HASH = /\b(?:htpasswd|bcrypt)\b/;
const CALLS_SHA = /\bsha(?:1|256|512)sum\b/;

/** The search yields after this many characters, which take a few hundredths of a second. */
const STEP_LENGTH = 256 * 1024;

/** The strings for a SHA are stored with each generated field, so only the first short ones are kept. */
const SHA_INPUTS_MAX = { count: 300, length: 100 };

/**
 * Collects the strings that may be the password behind a salted hash (bcrypt) in a chart's output.
 * They are the chart's values, the literals of templates that call a hash function, and `secrets`.
 * Files with shallower paths come first, because their values override those of deeper files.
 *
 * Without such a hash, it collects the possible parts of a generated SHA, or returns `undefined`.
 *
 * @param secrets The values that were decrypted or looked up.
 */
export async function findHashInputs(
  files: Files,
  secrets: readonly string[],
  output: string,
  pinnedOutput = output,
): Promise<readonly HashInput[] | undefined> {
  for await (const part of inParts(output)) {
    if (findEmbedded(part, BCRYPT_HASH).length > 0) return listInputs(files, secrets, CALLS_HASH);
  }
  if (!(await hasGeneratedSha(output, pinnedOutput))) return undefined;
  return [...new Set((await listInputs(files, secrets, CALLS_SHA)).map(([, text]) => text))]
    .filter(({ length }) => length <= SHA_INPUTS_MAX.length)
    .slice(0, SHA_INPUTS_MAX.count)
    .map((text) => ["", text]);
}

/** Splits a text between lines, and lets other work run between the parts. */
async function* inParts(text: string): AsyncGenerator<string> {
  for (let start = 0; start < text.length;) {
    if (start > 0) await takeTurn();
    const end = text.indexOf("\n", start + STEP_LENGTH) + 1 || text.length;
    yield text.slice(start, end);
    start = end;
  }
}

/** The checksum annotations that most charts have do not count. */
async function hasGeneratedSha(output: string, pinnedOutput: string): Promise<boolean> {
  const fixedLines = new Set<string>();
  for await (const part of inParts(pinnedOutput)) {
    for (const line of listLinesWithSha(part)) fixedLines.add(line);
  }
  for await (const part of inParts(output)) {
    if (listLinesWithSha(part).some((line) => !fixedLines.has(line))) return true;
  }
  return false;
}

function listLinesWithSha(text: string): readonly string[] {
  return text
    .split("\n")
    .filter((line) => line.length >= 32 && !line.includes("checksum/"))
    .filter((line) => line.match(/[A-Za-z0-9+/]{32,}={0,2}/g)?.some(isSha));
}

function isSha(word: string): boolean {
  return /[0-9a-f]{32}/.test(word + Buffer.from(word, "base64").toString("latin1"));
}

async function listInputs(
  files: Files,
  secrets: readonly string[],
  call: RegExp,
): Promise<readonly HashInput[]> {
  const sorted = [...(await unpackDependencyArchives(files))].toSorted(
    ([a], [b]) => a.split("/").length - b.split("/").length || (a < b ? -1 : 1),
  );
  const inputs: (readonly HashInput[])[] = [];
  for (const [path, bytes] of sorted) {
    await takeTurn();
    if (TEMPLATE_PATH.test(path)) inputs.push(findLiterals(bytes.toString(), call));
    else if (VALUES_PATH.test(path) && !path.includes("/crds/")) {
      inputs.push(await offload(bytes.length, findScalars, bytes.toString()));
    }
  }
  return [...inputs.flat(), ...secrets.toSorted().map((secret) => ["secret", secret] as const)];
}

/** The string literals in a template's `{{ }}` actions, each as `[action, literal]`. */
function findLiterals(template: string, call: RegExp): readonly HashInput[] {
  if (!call.test(template)) return [];
  return (template.match(/\{\{[^{}]{0,2000}\}\}/g) ?? []).flatMap((action) =>
    [...action.matchAll(/"([^"]*)"|`([^`]*)`/g)].map(
      ([, quoted, raw = ""]) => [action, quoted ?? raw] as const,
    ),
  );
}

/** The scalar values in a YAML file, each as `[nearest key, value]`. */
export function findScalars(text: string): readonly HashInput[] {
  const inputs: HashInput[] = [];
  const [document = null] = parseSyntaxTrees(text);
  visit(document, {
    Scalar(role, { value }, ancestors) {
      const key = ancestors.findLast(isPair)?.key;
      if (role !== "key") inputs.push([isScalar(key) ? String(key.value) : "", String(value)]);
    },
  });
  return inputs;
}
