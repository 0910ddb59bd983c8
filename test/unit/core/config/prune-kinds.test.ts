import { expect, test } from "vitest";
import {
  configWithStackLines,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

function allowedKinds(prune: string): readonly string[] | undefined {
  const parsed = readConfig(configWithStackLines(`prune: ${prune}`));
  return parsed.ok ? parsed.value.config.stacks[0]?.prune.kinds : undefined;
}

test("no protected kind may be pruned by default", () => {
  expect(allowedKinds("{}")).toEqual([]);
});

// `prune.protected` is an alias of `prune.allowKinds`.
test.each(["allowKinds", "protected"])(
  "prune.%s lists the protected kinds that may be pruned",
  (key) => {
    expect(allowedKinds(`{ ${key}: [PersistentVolumeClaim, Namespace] }`)).toEqual([
      "PersistentVolumeClaim",
      "Namespace",
    ]);
  },
);

test.each(["allowKinds", "protected"])("prune.%s rejects an invalid kind", (key) => {
  expect(summarizeConfig(configWithStackLines(`prune: { ${key}: [apps/v1] }`))).toEqual([
    expect.stringContaining(`stacks[0].prune.${key}[0] is not a valid kind`),
  ]);
});

test.each([
  ["[Namespace]", "[PersistentVolumeClaim]"],
  ["[]", "[PersistentVolumeClaim]"],
  ["[Namespace]", "[]"],
])("allowKinds: %s together with protected: %s is an error", (allowKinds, alias) => {
  expect(
    summarizeConfig(
      configWithStackLines(`prune:\n  allowKinds: ${allowKinds}\n  protected: ${alias}`),
    ),
  ).toEqual([
    "7:18 stacks[0].prune.protected cannot be combined with prune.allowKinds, of which it is an alias -> only allowKinds, with every protected kind that Lockstep may delete",
  ]);
});

test.each([
  ["protected: [Namespace]", [expect.stringMatching(/^5:14 .*removes protection.* Namespace;/)]],
  ["protected: []", []],
  ["allowKinds: [Namespace]", []],
])(
  "a warning is given only if the misleading alias prune.protected lists a kind: %s",
  (entry, warnings) => {
    expect(summarizeConfig(configWithStackLines(`prune: { ${entry} }`))).toEqual([
      "ok",
      ...warnings,
    ]);
  },
);
