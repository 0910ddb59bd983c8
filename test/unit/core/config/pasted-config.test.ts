import { expect, test } from "vitest";
import { MINIMAL_CONFIG, summarizeConfig } from "../../../support/cli/config-text.ts";

test.each([
  ["CR line ends are accepted", MINIMAL_CONFIG.replaceAll("\n", "\r"), /^ok$/],
  [
    "the error points out a non-breaking space",
    MINIMAL_CONFIG.replace("  - name: ", "  - name:\u00A0"),
    /^3:1 .*non-breaking space/,
  ],
  [
    "the error points out a Markdown code fence",
    `\`\`\`yaml\n${MINIMAL_CONFIG}\`\`\`\n`,
    /^1:1 .*Markdown code fence/,
  ],
])("%s", (_, text, expected) => {
  expect(summarizeConfig(text).join("\n")).toMatch(expected);
});
