import { expect, test } from "vitest";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";

function parseClusters(clusters: string): string {
  const text = `cluster: { name: west, connect: kubeconfig }
agent: { namespace: agents }
stacks:
  - name: apps
    source: { url: https://git.example/team/apps, verify: { keysFile: people } }
    promote: { branch: production, clusters: ${clusters} }
`;
  const parsed = parseConfig(text, "agent.config.yaml");
  return JSON.stringify(
    parsed.ok ? parsed.value.config.stacks[0]?.promote?.clusters : parsed.problems,
  );
}

test.each([
  ["[{ name: east, keysFile: k }]", '[{"name":"east","keysFile":"k"}]'],
  ["[north]", "reports.signingKeyFile"],
  ["[{ name: north, branches: [reports] }]", "reports.signingKeyFile"],
  ["[{ name: north, keysFile: a }, { name: north, keysFile: b }]", "is listed twice"],
  ["[{ name: a, keysFile: k }, { name: b, keysFile: k }]", "keys that only this cluster has"],
  ["[{ name: a, keysFile: people }]", "keys that only this cluster has"],
  ["[{ name: a, keyFile: k }]", "keysFile"],
  ["[{ name: North, keysFile: k }]", "lower-case"],
])("promote.clusters: %s gives %s", (clusters, expected) => {
  expect(parseClusters(clusters)).toContain(expected);
});
