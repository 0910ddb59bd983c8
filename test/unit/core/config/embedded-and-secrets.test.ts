import { expect, test } from "vitest";
import {
  configWithStackLines,
  MINIMAL_CONFIG,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

test("the embedded cluster's address and pod start time can be configured", () => {
  const settings = "connect: embedded, embedded: { listen: '[::1]:6443', podStart: 250ms }";
  const parsed = readConfig(MINIMAL_CONFIG.replace("connect: kubeconfig", settings));
  expect(parsed.ok && parsed.value.config.cluster).toEqual({
    name: "demo",
    connect: "embedded",
    kubeconfig: undefined,
    context: undefined,
    embedded: { listen: { host: "::1", port: 6443 }, podStartMs: 250 },
  });
});

// `secrets` configures how workloads restart when their Secrets or ConfigMaps change.
test("the restart settings can be configured", () => {
  const settings =
    "secrets: { watch: all, window: 1m, imagePullSecrets: true, rollAtOnce: 1, budget: 2, duringRollout: wait, templates: [{ kind: Rollout.argoproj.io, path: spec.template }] }";
  const parsed = readConfig(configWithStackLines(settings));
  expect(parsed.ok && parsed.value.config.stacks[0]?.secrets).toEqual({
    watch: "all",
    windowMs: 60_000,
    imagePullSecrets: true,
    rollAtOnce: 1,
    budget: 2,
    duringRollout: "wait",
    templates: [{ kind: "Rollout.argoproj.io", path: ["spec", "template"] }],
  });
});

test.each([
  ["watch: some", "secrets.watch has an unsupported value -> commits, labelled, all, off"],
  ["window: soon", "secrets.window is not a valid duration"],
  ["rollAtOnce: 0", "secrets.rollAtOnce"],
  ["budget: 0", "secrets.budget"],
  ["duringRollout: hold", "secrets.duringRollout has an unsupported value -> restart, wait"],
  [
    "templates: [{ kind: Boat.sea.example, path: spec.a }, { kind: Boat.sea.example, path: spec.b }]",
    "stacks[0].secrets.templates[1].kind is already used by secrets.templates[0] -> one entry for each kind",
  ],
  ["templates: [{ kind: Boat.sea.example, path: 'spec..x' }]", "is not a valid field path"],
])("%s is rejected", (settings, expected) => {
  expect(summarizeConfig(configWithStackLines(`secrets: { ${settings} }`)).join("\n")).toContain(
    expected,
  );
});
