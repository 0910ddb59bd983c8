import { expect, test } from "vitest";
import { withMode } from "../../../../src/cli/commands/switch/modes.ts";

function config(mode: string): string {
  return `# mode: observe
stacks:
  - name: prod
    mode: ${mode}   # for now
    helm: { values: { mode: observe } }
  - { name: other, mode: observe }
  - { name: web, mode: ${mode} }
  - { name: gone, mode: "off" }
`;
}

test("a switch changes only the mode of the named stacks in a configuration file", () => {
  expect(withMode(config('"observe"'), ["prod", "web", "gone"], "enforce")).toBe(config("enforce"));
});
