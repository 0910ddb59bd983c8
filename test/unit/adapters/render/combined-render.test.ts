import { expect, test } from "vitest";
import { combineRenders } from "../../../../src/adapters/render/helm/combined-render.ts";

const MAP = "kind: ConfigMap\n";
const REPORT = 'kind: "~lockstep"\n# state same\n';
const CHART = new Map([
  ["app/Chart.yaml", Buffer.from("name: app")],
  ["app/templates/map.yaml", Buffer.from(MAP)],
]);

/** What Helm prints for `CHART` with the added templates, by the template's name. */
const OUTPUT = {
  "app/templates/!lockstep-0-000000.yaml": MAP,
  "app/templates/!lockstep-1-000000.yaml": MAP,
  "app/templates/map.yaml": MAP,
  "app/templates/z/z/z/z/!lockstep-first.yaml": REPORT,
  "app/templates/!lockstep-repeat.yaml": REPORT,
};

test.each([
  ["app/crds/widget.yaml", true],
  ["app/templates/other.yaml", false],
  ["app/charts/db/templates/map.yaml", false],
])(
  "if Helm also prints %s, which was not repeated, the pinned outputs are trusted: %s",
  async (name, isTrusted) => {
    const output = Object.entries({ [name]: MAP, ...OUTPUT })
      .map(([template, text]) => `---\n# Source: ${template}\n${text}`)
      .join("");
    const { plain, pinned } = (await combineRenders(CHART, "app")).split(Buffer.from(output));
    expect(String(plain)).toContain(`# Source: ${name}\n`);
    expect(pinned !== undefined).toBe(isTrusted);
  },
);
