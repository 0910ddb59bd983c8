import { parseConfig } from "../../../src/core/config/parsing/parser.ts";

/** The smallest configuration. Its stack comes last, so appended lines extend the stack. */
export const MINIMAL_CONFIG = `cluster: { name: demo, connect: kubeconfig }
stacks:
  - name: shop
    source: { url: https://git.example/team/stack }
`;

/** Parses the text as the file `agent.config.yaml`. */
export function readConfig(text: string): ReturnType<typeof parseConfig> {
  return parseConfig(text, "agent.config.yaml");
}

/**
 * Each problem as `line:column what -> expected`, or `ok` and the warnings for a valid
 * configuration.
 */
export function summarizeConfig(text: string): readonly string[] {
  const parsed = readConfig(text);
  if (parsed.ok) {
    return [
      "ok",
      ...parsed.value.warnings.map((warning) => `${lineAndColumn(warning.where)} ${warning.what}`),
    ];
  }
  return parsed.problems.map(
    ({ where, what, expected }) => `${lineAndColumn(where)} ${what} -> ${expected}`,
  );
}

function lineAndColumn(where: string): string {
  return where.slice("agent.config.yaml:".length);
}

/** The minimal configuration with more lines in its stack. They begin at line 5, column 5. */
export function configWithStackLines(lines: string): string {
  return `${MINIMAL_CONFIG}${lines
    .split("\n")
    .map((line) => `    ${line}`)
    .join("\n")}\n`;
}
