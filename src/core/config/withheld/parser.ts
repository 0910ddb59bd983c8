import type { Parsed } from "../../model/base/problem.ts";
import { parseLocatedYaml } from "../parsing/locations.ts";
import { type ParsedConfig, validateConfig } from "../parsing/parser.ts";
import { listWithheldTexts } from "./free-text.ts";
import { resolveWithheld, type WithheldFile } from "./references.ts";

/** Like `parseConfig`, but puts in the values of the `withheldValuesFile`, and sets each stack's `withheldTexts`. */
export function parseConfigWith(
  withheldFile: WithheldFile | undefined,
  text: string,
  file: string,
): Parsed<ParsedConfig> {
  const yaml = parseLocatedYaml(text, file);
  if (!yaml.ok) return yaml;
  const resolved = resolveWithheld(yaml.value, withheldFile);
  if (!resolved.ok) return resolved;
  const { json, withheld } = resolved.value;
  const parsed = validateConfig({ ...yaml.value, json });
  if (!parsed.ok) return parsed;
  const { config, warnings } = parsed.value;
  const stacks = config.stacks.map((stack, index) => {
    const texts = withheld
      .filter(({ path }) => path[0] !== "stacks" || path[1] === index)
      .flatMap(({ path, value }) => listWithheldTexts(value, path));
    return texts.length === 0 ? stack : { ...stack, withheldTexts: [...new Set(texts)] };
  });
  return { ok: true, value: { config: { ...config, stacks }, warnings } };
}
